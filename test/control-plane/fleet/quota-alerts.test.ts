// Goal: each threshold is reported once a period. Method: a real API of a node without consensus, and a real HTTP
// server.
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { readSealKeys } from '#shared/definitions/secrets/seal.ts'
import { SILENT } from '#shared/logger.ts'
import { call } from '../../conformance/api-client.ts'
import { startCluster, type Cluster } from '../../nodes/cluster.ts'
import { putGuardedApi } from '../../nodes/support.ts'
import { until } from '../../kit/until.ts'
import { put } from '../../kit/put.ts'

let running: Cluster
let hook: Server
let heard: { readonly percent: number; readonly used: number; readonly key: string | null }[]
/** The bodies that Webhooks received, and their Authorization headers. */
let told: { readonly shown: string | undefined; readonly body: unknown }[]
let failures: number

beforeEach(async () => {
  heard = []
  told = []
  failures = 0
  hook = createServer((request, response) => {
    let text = ''
    request.on('data', (piece: Buffer) => {
      text += piece.toString()
    })
    request.on('end', () => {
      if (failures > 0) {
        failures -= 1
        response.writeHead(500).end()
        return
      }
      if (request.url === '/hook') heard.push(JSON.parse(text))
      else told.push({ shown: request.headers.authorization, body: JSON.parse(text) })
      response.end()
    })
  })
  hook.listen(0, '127.0.0.1')
  await once(hook, 'listening')
  const read = readSealKeys(randomBytes(32).toString('hex'))
  running = await startCluster(1, { sealKeys: read.ok ? read.keys : [] })
  const alerts = { percents: [50, 100], url: hookUrl('/hook') }
  const quotas = [{ name: 'calls', limit: 10, period: 'day', alerts }]
  await call(running.url(0), 'PUT /v1/plans/gold', { json: { spec: { quotas } } })
  await call(running.url(0), 'PUT /v1/consumers/ada', { json: { spec: { plans: ['gold'] } } })
  await putGuardedApi(running.url(0))
})

afterEach(async () => {
  await running.close()
  hook.closeAllConnections()
  hook.close()
})

function hookUrl(path: string): string {
  const { port } = hook.address() as AddressInfo
  return `http://127.0.0.1:${port}${path}`
}

async function use(
  sequence: number,
  used: number,
  startMs = 86_400_000,
  quota = 'calls',
): Promise<void> {
  const counts = [{ consumer: 'ada', quota, used, startMs, periodMs: 86_400_000 }]
  const json = { source: 'gateway-1', sequence, counts }
  const { status } = await call(running.url(0), 'POST /v1/gateways/gw/usage', { json })
  expect(status).toBe(200)
}

test('each threshold is reported when it is reached, and again in the next period', async () => {
  await use(1, 4)
  await use(2, 1)
  await until(() => heard.length === 1)
  await use(3, 1)
  await use(4, 10)
  await until(() => heard.length === 2)
  await use(5, 5, 2 * 86_400_000)
  await until(() => heard.length === 3)
  expect(heard).toMatchObject([
    { event: 'quota', consumer: 'ada', quota: 'calls', key: null, percent: 50, used: 5, limit: 10 },
    { percent: 100, used: 16, periodStartedAt: '1970-01-02T00:00:00.000Z' },
    { percent: 50, used: 5, periodEndsAt: '1970-01-04T00:00:00.000Z' },
  ])
})

test('an alert of a shared quota names the Consumer that reached the threshold', async () => {
  const alerts = { percents: [50], url: hookUrl('/hook') }
  const by = { label: 'org' }
  await put(running.url(0), 'plans/gold', {
    quotas: [{ name: 'calls', limit: 10, period: 'day', by, alerts }],
  })
  await put(running.url(0), 'consumers/ada', { plans: ['gold'] }, { labels: { org: 'acme' } })
  await use(1, 5, 86_400_000, 'calls:org=acme')
  await until(() => heard.length === 1)
  expect(heard).toMatchObject([{ consumer: 'ada', quota: 'calls', key: null, group: 'org=acme' }])
})

test('two thresholds that are reached at once are both reported', async () => {
  await use(1, 10)
  await until(() => heard.length === 2)
  expect(heard.map(({ percent }) => percent).toSorted((a, b) => a - b)).toEqual([50, 100])
})

test('an alert is repeated until the receiver accepts it', async () => {
  failures = 1
  await use(1, 5)
  await until(() => heard.length === 1)
  expect(failures).toBe(0)
})

test('Webhooks for quota events get alerts in batches, with their Secret, even if the quota has no url', async () => {
  const authorization = { secret: 'hook' }
  await put(running.url(0), 'secrets/hook', { value: 'Bearer s3cret' })
  await put(running.url(0), 'webhooks/billing', {
    url: hookUrl('/all'),
    events: ['quota'],
    authorization,
  })
  await put(running.url(0), 'webhooks/on-call', { url: hookUrl('/none'), events: ['over-quota'] })
  const lacking = { secret: 'gone' }
  await put(running.url(0), 'webhooks/closed', {
    url: hookUrl('/x'),
    events: ['quota'],
    authorization: lacking,
  })
  // Written before the Secret was limited to a host.
  const bound = { secret: 'bound' }
  await put(running.url(0), 'webhooks/elsewhere', {
    url: hookUrl('/y'),
    events: ['quota'],
    authorization: bound,
  })
  await put(running.url(0), 'secrets/bound', {
    value: 'Bearer s3cret',
    hosts: ['hooks.example.com'],
  })
  const alerts = { percents: [50, 100] }
  await put(running.url(0), 'plans/gold', {
    quotas: [{ name: 'calls', limit: 10, period: 'day', alerts }],
  })
  await use(1, 10)
  await until(() => told.length > 0)
  const about = { event: 'quota', consumer: 'ada', quota: 'calls', used: 10, limit: 10 }
  const at = expect.stringMatching(/^20.*Z$/) as string
  const events = [50, 100].map((percent) => expect.objectContaining({ ...about, percent, at }))
  expect(told).toEqual([
    { shown: 'Bearer s3cret', body: { webhook: 'billing', events, dropped: 0 } },
  ])
  expect(heard).toEqual([])
})

test('no alert is sent to ports of the node itself or to denied addresses', async () => {
  await running.close()
  const denials: object[] = []
  running = await startCluster(1, {
    logger: { ...SILENT, warn: (about) => denials.push(about) },
    denyTargets: ['10.9.9.9'],
  })
  const api = running.url(0).replace('127.0.0.1', 'localhost')
  const { peer } = running.node(0)
  const urls = [`${api}/v1/cluster/leader`, `http://${peer}/`, 'https://10.9.9.9/']
  for (const [at, url] of urls.entries())
    await put(running.url(0), `webhooks/w${at}`, { url, events: ['quota'] })
  const alerts = { percents: [50] }
  await put(running.url(0), 'plans/gold', {
    quotas: [{ name: 'calls', limit: 10, period: 'day', alerts }],
  })
  await put(running.url(0), 'consumers/ada', { plans: ['gold'] })
  await putGuardedApi(running.url(0))
  await use(1, 5)
  await until(() => denials.length === 3)
  expect(denials).toEqual(
    expect.arrayContaining([
      {
        target: new URL(api).host,
        reason: expect.stringMatching(/^localhost resolves to .* is the API of this node$/),
      },
      { target: peer, reason: `${peer} is the peer port of this node` },
      { target: '10.9.9.9:443', reason: expect.stringContaining('--deny-targets') },
    ]),
  )
  expect(heard).toEqual([])
})
