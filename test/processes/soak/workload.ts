// The definitions, requests and changes of the soak test. Keys, paths and scripts keep changing, so every cache fills and evicts.
import { createHmac } from 'node:crypto'
import { once } from 'node:events'
import { createServer, type Server } from 'node:http'
import { request } from 'undici'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import { freePort } from '../../free-port.ts'
import { call, type Json } from '../processes.ts'

const CONSUMERS = 50
const SCRIPTS = 4
const SIGNING_KEY = 'the signing key of the soak test, long enough for HS256'
const JSON_TYPE = { 'content-type': 'application/json' }
const PAGE = JSON.stringify({
  items: Array.from({ length: 400 }, (_, id) => ({ id, name: 'item' })),
})

type Request = {
  readonly path?: string
  readonly headers?: Record<string, string>
  readonly body?: string
}

/** An API, and its request with a given number. */
type Scenario = { readonly plugins: Json; readonly request: (at: number) => Request }

const SCENARIOS: Readonly<Record<string, Scenario>> = {
  plain: { plugins: {}, request: () => ({}) },
  upload: { plugins: {}, request: (at) => ({ body: 'x'.repeat((at * 7_919) % 200_000) }) },
  keys: {
    plugins: {
      'key-auth': {},
      'rate-limit': { limits: [{ name: 'per-minute', limit: 1_000_000, window: '1m' }] },
    },
    request: (at) => ({ headers: { 'x-api-key': apiKey(at % CONSUMERS) } }),
  },
  tokens: {
    plugins: { jwt: { keys: [{ secret: 'signing' }] } },
    request: (at) => ({ headers: { authorization: `Bearer ${signToken(at % 1_000)}` } }),
  },
  cached: {
    plugins: { cache: { defaultTtl: '5s' } },
    request: (at) => ({ path: `page-${at % 200}` }),
  },
  compressed: {
    plugins: { compress: {}, cors: { origins: ['https://*.example.com'] } },
    request: (at) => ({
      headers: {
        'accept-encoding': ['gzip', 'br', 'zstd'][at % 3] ?? '',
        origin: `https://site-${at}.example.com`,
      },
    }),
  },
  validated: {
    plugins: { validate: { body: { type: 'object', required: ['items'] } } },
    request: () => ({ headers: JSON_TYPE, body: PAGE }),
  },
  graphql: {
    plugins: { graphql: {} },
    request: (at) => ({
      headers: JSON_TYPE,
      body: JSON.stringify({ query: `query Items${at % 500} { items { id name } }` }),
    }),
  },
  ...Object.fromEntries(
    Array.from({ length: SCRIPTS }, (_, at) => [
      `script-${at}`,
      { plugins: scriptPlugins(at), request: () => ({}) },
    ]),
  ),
}
const NAMES = Object.keys(SCENARIOS)

/** Starts the target of all APIs. */
export async function startTarget(): Promise<{ readonly server: Server; readonly url: string }> {
  const server = createServer((incoming, response) => {
    incoming.resume().on('end', () => response.writeHead(200, JSON_TYPE).end(PAGE))
  })
  const port = await freePort()
  await once(server.listen(port, '127.0.0.1'), 'listening')
  return { server, url: `http://127.0.0.1:${port}` }
}

/** Writes the first definitions, and waits until the gateways serve them. */
export async function define(node: string, target: string): Promise<void> {
  await put(node, 'secrets/signing', { value: SIGNING_KEY })
  for (let at = 0; at < CONSUMERS; at++) await putConsumer(node, at)
  for (const [name, { plugins }] of Object.entries(SCENARIOS))
    await put(node, `apis/${name}?wait=applied`, apiSpec(name, target, plugins))
}

/** Sends the request with a given number. Throws unless it succeeds. */
export async function sendRequest(gateway: string, at: number): Promise<void> {
  const name = NAMES[at % NAMES.length] ?? ''
  const round = Math.floor(at / NAMES.length)
  const { path = `item-${at}`, headers = {}, body = null } = SCENARIOS[name]?.request(round) ?? {}
  const method = body === null ? 'GET' : 'POST'
  // One request in ten closes its connection.
  const reset = round % 10 === 0
  const response = await request(`${gateway}/${name}/${path}`, { method, headers, body, reset })
  await response.body.dump()
  if (response.statusCode !== 200) throw new Error(`${name}: status ${response.statusCode}`)
}

/** Makes the change with a given number, after a large dry run: a script, a Consumer, or an API with plugins. Throws if it is refused. */
export async function makeChange(node: string, target: string, at: number): Promise<void> {
  const large = { script: { source: `// ${'x'.repeat(30_000)}` } }
  await put(node, 'apis/proposed?dryRun=true', apiSpec('proposed', target, large))
  const round = Math.floor(at / 3)
  if (at % 3 === 0) return putConsumer(node, round)
  const name =
    (at % 3 === 1 ? `script-${round % SCRIPTS}` : NAMES[round % (NAMES.length - SCRIPTS)]) ?? ''
  const plugins = at % 3 === 1 ? scriptPlugins(at) : SCENARIOS[name]?.plugins
  const headers = { response: { set: { 'X-Change': String(at) } } }
  return put(node, `apis/${name}`, apiSpec(name, target, { ...plugins, headers }))
}

function scriptPlugins(version: number): Json {
  const source = `function requestHead(request) { request.headers.set('X-Version', '${version}') }
function responseBody(response) { response.body = response.body.replace('item', 'v${version}') }`
  return { script: { source } }
}

function apiSpec(name: string, url: string, plugins: Json): Json {
  return { routes: [{ path: `/${name}/` }], upstream: { targets: [{ url }] }, plugins }
}

function putConsumer(node: string, at: number): Promise<void> {
  const keys = [at % CONSUMERS, CONSUMERS + at].map((number) => ({
    name: `key-${number}`,
    hash: hashApiKey(apiKey(number)),
  }))
  return put(node, `consumers/consumer-${at % CONSUMERS}`, { credentials: { keys } })
}

async function put(node: string, path: string, spec: Json): Promise<void> {
  const { status, body } = await call(`${node}/v1/${path}`, 'PUT', { spec })
  if (status >= 300) throw new Error(`PUT ${path}: ${JSON.stringify(body)}`)
}

function apiKey(number: number): string {
  return `key-of-the-soak-test-${number}`
}

function signToken(user: number): string {
  const claims = { sub: `user-${user}`, exp: (Math.floor(Date.now() / 60_000) + 2) * 60 }
  const signed = [{ alg: 'HS256' }, claims]
    .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
    .join('.')
  return `${signed}.${createHmac('sha256', SIGNING_KEY).update(signed).digest('base64url')}`
}
