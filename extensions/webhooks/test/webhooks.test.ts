// @module-tag slow
import type { IncomingMessage, ServerResponse } from 'node:http'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { startGateway, type RunningGateway } from '#gateway/main.ts'
import type { WebhookSpec } from '../spec.ts'
import { SILENT } from '#shared/base/logger.ts'
import { api, targets } from '#test/gateway/support/definitions.ts'
import { textOf } from '#test/gateway/support/openid-provider.ts'
import { startTarget, type TestTarget } from '#test/gateway/support/target.ts'
import { WatchedNode } from '#test/nodes/watched-node.ts'
import { until } from '#test/kit/until.ts'
import { temporaryFolder } from '#test/kit/folders.ts'

type Told = {
  readonly gateway: string
  readonly webhook: string
  readonly events: readonly Readonly<Record<string, unknown>>[]
  readonly dropped: number
}

let node: WatchedNode
let gateway: RunningGateway
let hook: TestTarget
let heard: Told[]
let failures: number
/** Authorization of the last call. */
let shown: string | undefined
const closing: (() => Promise<unknown>)[] = []

beforeEach(async () => {
  heard = []
  failures = 0
  const hear = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const text = await textOf(request)
    failures -= 1
    shown = request.headers.authorization
    if (failures < 0) heard.push(JSON.parse(text) as Told)
    response.writeHead(failures < 0 ? 200 : 500).end()
  }
  hook = await startTarget((request, response) => void hear(request, response))
  node = await WatchedNode.start()
  const directory = temporaryFolder()
  gateway = await startGateway(
    {
      name: 'gw1',
      controlUrls: [node.url],
      http: '127.0.0.1:0',
      status: '127.0.0.1:0',
      dataDir: directory,
      workers: 2,
      drainMs: 1_000,
    },
    SILENT,
  )
  closing.push(
    () => node.close(),
    () => hook.close(),
    () => gateway.stop(),
  )
})

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

/** Resolves when the gateway serves a revision with the Webhook and an API that requires keys. */
async function listen(
  spec: Omit<WebhookSpec, 'url'>,
  target = 'http://127.0.0.1:1',
): Promise<void> {
  const plugins = { 'key-auth': {} }
  const health = { active: { path: '/', interval: '50ms', unhealthyAfter: 1, healthyAfter: 1 } }
  await node.apply(
    { kind: 'Webhook', name: 'on-call', spec: { url: `${hook.url}/events`, ...spec } },
    api('shop', '/shop', targets('http://127.0.0.1:1'), { plugins }),
    api('cart', '/cart', { ...targets(target), health }, { plugins }),
  )
}

async function guess(path: string): Promise<void> {
  const answer = await fetch(`http://127.0.0.1:${gateway.httpPort}${path}`, {
    headers: { 'x-api-key': 'nobody', connection: 'close' },
  })
  expect(answer.status).toBe(401)
  await answer.arrayBuffer()
}

function eventsHeard(): Told['events'] {
  return heard.flatMap(({ events }) => events)
}

/** Events arrive a second late by design, and later when repeated. */
async function heardOf(count: number): Promise<void> {
  const sum = (): number =>
    eventsHeard().reduce((all, event) => all + Number(event['count'] ?? 1), 0)
  await until(`${count} events`, () => sum() === count)
}

test('refused requests of the chosen APIs are reported in one call', async () => {
  await listen({ events: ['auth-failed'], apis: ['shop'] })
  for (const path of ['/shop', '/cart', '/shop', '/shop']) await guess(path)
  await heardOf(3)
  expect(heard[0]).toMatchObject({ gateway: 'gw1', webhook: 'on-call', dropped: 0 })
  expect(eventsHeard()[0]).toMatchObject({
    event: 'auth-failed',
    code: 'API_KEY_INVALID',
    api: 'shop',
    client: '127.0.0.1',
    at: expect.stringMatching(/^20.*Z$/) as string,
  })
  expect(eventsHeard().map((event) => event['api'])).not.toContain('cart')
})

test('a Webhook gets its Secret, and no events are sent if the Secret is not for its host', async () => {
  const secret = { kind: 'Secret', name: 'on-call' } as const
  const spec = { value: 'Bearer s3cret' }
  await node.put({ ...secret, spec })
  await listen({ events: ['auth-failed'], authorization: { secret: 'on-call' } })
  // A node rejects a Webhook whose Secret is for other hosts, but accepts a Secret that becomes stricter.
  await node.apply({ ...secret, spec: { ...spec, hosts: ['hooks.example.com'] } })
  await guess('/shop')
  await node.apply({ ...secret, spec })
  await heardOf(1)
  expect(shown).toBe('Bearer s3cret')
})

test('events that were not accepted are sent again', async () => {
  await listen({ events: ['auth-failed'] })
  failures = 1
  await guess('/shop')
  await heardOf(1)
  expect(failures).toBe(-1)
})

test('a stopping gateway sends its pending events', async () => {
  await listen({ events: ['auth-failed'] })
  await guess('/shop')
  await gateway.stop()
  expect(eventsHeard()).toMatchObject([{ event: 'auth-failed', count: 1 }])
})

test('a target goes down and is back', async () => {
  let status = 200
  const target = await startTarget((_request, response) => response.writeHead(status).end())
  closing.push(() => target.close())
  await listen({ events: ['target-down', 'target-up'] }, target.url)
  status = 503
  await heardOf(1)
  status = 200
  await heardOf(2)
  const about = { upstream: 'Api/cart', target: target.url }
  expect(eventsHeard()).toMatchObject([
    { event: 'target-down', ...about, reason: expect.stringContaining('503') as string },
    { event: 'target-up', ...about, reason: null },
  ])
})
