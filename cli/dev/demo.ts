import { request } from 'node:http'
import { createSelfSigned } from '#shared/net/self-signed.ts'
import { CONFIG } from '#shared/api/config.ts'
import { EXIT } from '#shared/registry/exit-codes.ts'
import { CommandFailure } from '../command/failures.ts'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import type { ControlClient } from '../client/control-client.ts'
import type { DemoPart } from './demo-parts.ts'
import {
  DEMO_APIS,
  DEMO_CONSUMERS,
  DEMO_HOST,
  drawRequest,
  FREE_APIS,
  pick,
} from './demo-traffic.ts'

const DAY_MS = 86_400_000
const REQUEST_EVERY_MS = 150
const WAVE_MS = 40_000
const REQUEST_MS_MAX = 5_000
/** Nothing listens on the port of the discard protocol. */
const DEAD_TARGET = 'http://127.0.0.1:9'

const PLANS = {
  free: {
    description: 'Read-only access to public data',
    access: FREE_APIS.map((api) => ({ api, methods: ['GET'] })),
    limits: [{ name: 'minute', limit: 20, window: '1m' }],
    quotas: [{ name: 'monthly', limit: 10_000, period: 'month' }],
  },
  business: {
    description: 'For partners with a contract',
    quotas: [{ name: 'monthly', limit: 5_000_000, period: 'month' }],
  },
  internal: {
    description: 'Our own services',
    limits: [{ name: 'minute', limit: 6_000, window: '1m' }],
  },
}

/**
 * Writes the sample definitions of `raftway dev --demo`, unless an earlier run did. The last revision breaks the API
 * `payments`, so that there is a failure to find and a change to revert. Throws a failure if a name is taken.
 */
export async function applyDemo(
  client: Pick<ControlClient, 'call'>,
  targetPort: number,
  parts: readonly DemoPart[],
): Promise<void> {
  const { definitions } = await client.call(CONFIG.getConfig)
  const written = new Set(
    definitions.filter(({ labels }) => labels?.['demo'] === 'true').map(formatId),
  )
  const added = parts
    .filter((part) => !part.definitions.some((each) => written.has(formatId(each))))
    .map((part) => ({
      author: 'alice',
      message: part.message,
      operations: part.definitions.map(({ kind, name, spec }) => put(kind, name, spec)),
    }))
  const own = written.size > 0 ? [] : await fetchRevisions(`http://127.0.0.1:${targetPort}`)
  const revisions = own.toSpliced(-1, 0, ...added)
  const ours = new Set(revisions.flatMap(({ operations }) => operations).map(formatId))
  const taken = definitions.map(formatId).filter((id) => ours.has(id))
  if (taken.length > 0) {
    const text = `the demo would replace ${taken.join(', ')}; run it with another --data-dir, or with --reset`
    throw new CommandFailure(EXIT.error, text)
  }
  for (const { author, ...body } of revisions) {
    const headers = { 'Raftway-Author': author }
    await client.call(CONFIG.transact, { body, headers })
  }
}

function formatId({ kind, name }: { readonly kind: string; readonly name: string }): string {
  return `${kind} ${name}`
}

function put(kind: string, name: string, spec: object, labels = {}) {
  return { op: 'put', kind, name, labels: { demo: 'true', ...labels }, spec }
}

async function fetchRevisions(url: string) {
  const upstream = (name: string, target: string) =>
    put('Upstream', name, { targets: [{ url: target }] })
  const options = { name: DEMO_HOST, lifetimeMs: 100 * DAY_MS }
  const { cert: certificate, key } = await createSelfSigned(
    [DEMO_HOST],
    Date.now() - 88 * DAY_MS,
    options,
  )
  return [
    {
      author: 'ci',
      message: 'Add the shop APIs',
      operations: [
        ...DEMO_APIS.map(({ name }) => upstream(name, url)),
        ...DEMO_APIS.map(({ name, team }) => put('Api', name, apiSpec(name), { team })),
        put('Certificate', DEMO_HOST, { certificate, key }),
      ],
    },
    {
      author: 'alice',
      message: 'Add plans and the first customers',
      operations: [
        ...Object.entries(PLANS).map(([name, spec]) => put('Plan', name, spec)),
        ...Object.entries(DEMO_CONSUMERS).map(([name, plan]) =>
          put('Consumer', name, consumerSpec(name, plan)),
        ),
      ],
    },
    {
      author: 'bob',
      message: 'Move payments to the new host',
      operations: [upstream('payments', DEAD_TARGET)],
    },
  ]
}

function apiSpec(name: string): object {
  const health = { path: `/${name}/health`, methods: ['GET'], plugins: { 'key-auth': false } }
  return {
    hosts: [DEMO_HOST],
    routes: [{ path: `/${name}/` }, health],
    upstream: name,
    plugins: {
      'key-auth': {},
      'rate-limit': { limits: [{ name: 'minute', limit: 600, window: '1m' }] },
      cors: { origins: ['https://shop.demo.example.com'] },
    },
  }
}

function consumerSpec(name: string, plan: string): object {
  const secret = deriveKey(name)
  const shown = { prefix: secret.slice(0, 8), lastFour: secret.slice(-4) }
  const key = { name: 'production', hash: hashApiKey(secret), createdAt: new Date().toISOString() }
  return { plans: [plan], credentials: { keys: [{ ...key, ...shown }] } }
}

/** The keys are public, so that a later run knows them too. The demo listens on loopback only. */
function deriveKey(consumer: string): string {
  return `demo-key-of-${consumer}`
}

/** Sends about five requests per second to the gateways on these ports, until the signal aborts. */
export function startDemoTraffic(ports: readonly number[], signal: AbortSignal): void {
  if (ports.length === 0) return
  const timer = setInterval(() => {
    if (Math.random() > 0.75 + Math.sin(Date.now() / WAVE_MS) / 5) return
    const { path, consumer, status, delayMs } = drawRequest()
    const headers = {
      host: DEMO_HOST,
      'user-agent': 'raftway-demo',
      'x-api-key': deriveKey(consumer ?? 'a-former-customer'),
      'sample-status': String(status),
      'sample-delay-ms': String(Math.round(delayMs)),
    }
    const options = { host: '127.0.0.1', port: pick(ports), path, headers, signal }
    const sent = request({ ...options, timeout: REQUEST_MS_MAX }, (response) => response.resume())
    sent.on('timeout', () => sent.destroy())
    // Users are invited to kill the gateways.
    sent.on('error', () => {}).end()
  }, REQUEST_EVERY_MS)
  signal.addEventListener('abort', () => clearInterval(timer))
}
