// Goal: a cluster counts each record once, while it moves to ClickHouse and while ClickHouse is down. Method: real nodes and gateways,
// and ClickHouse.
import { once } from 'node:events'
import { readFile, writeFile } from 'node:fs/promises'
import { connect, type AddressInfo } from 'node:net'
import { join } from 'node:path'
import { pipeline } from 'node:stream'
import { createServer } from 'node:tls'
import { afterEach, expect, test } from 'vitest'
import type { ClickhouseSettings } from '../../clickhouse/settings.ts'
import { startGateway, type RunningGateway } from '#gateway/main.ts'
import { SILENT } from '#shared/base/logger.ts'
import { encodeRecords } from '#shared/records/codec.ts'
import { raftway } from '#test/cli/terminal.ts'
import { call } from '#test/conformance/api-client.ts'
import { anAuthority, aPair } from '#test/control-plane/tls/certificates.ts'
import { SEAL_KEYS } from '#test/nodes/watched-node.ts'
import { Cluster } from '#test/nodes/cluster.ts'
import { ready } from '#test/nodes/node.ts'
import { sharedServer } from '#test/servers/shared-server.ts'
import { accessRecord } from '#test/shared/records/access-record.ts'
import { putRecordedDefinitions } from '../recorded-definitions.ts'
import { ANALYTICS } from '../store/store-options.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { newDatabase, sql, urlOf } from './support.ts'

const dir = temporaryFolder()
const server = sharedServer('clickhouse', ['--dir', dir])
const cluster = new Cluster(() => ({ sealKeys: SEAL_KEYS }))
const gateways: RunningGateway[] = []

afterEach(async () => {
  for (const gateway of gateways.splice(0)) await gateway.stop()
  await cluster.close()
})

const using = (database: ClickhouseSettings, more: object = {}) => ({
  analytics: { ...ANALYTICS, store: urlOf(database), ...more },
})
const run = (at: number, ...argv: readonly string[]) =>
  raftway([...argv, '--control', cluster.url(at)])
const api = (path: string) => ({
  spec: {
    routes: [{ path }, { path: '/legacy' }],
    upstream: { targets: [{ url: 'http://127.0.0.1:1' }] },
  },
})

async function send(at: number, id: string, sentTo = ''): Promise<void> {
  const record = accessRecord({
    time: Date.now() - 1_000,
    requestId: id,
    path: `/pets/${id}`,
    status: 404,
  })
  const headers = { 'raftway-batch': id, 'raftway-batch-sent-to': sentTo }
  const text = Buffer.from(encodeRecords([record]))
  expect(
    (await call(cluster.url(at), 'POST /v1/gateways/gw1/records', { text, headers })).status,
  ).toBe(204)
}

async function requestsAt(at: number): Promise<unknown> {
  const { body } = await call(cluster.url(at), 'GET /v1/analytics')
  return body.missing?.length === 0 ? (body.rows[0]?.requests ?? 0) : body
}

/** Every way to read records must find these, each once. */
async function expectRecords(at: number, ids: readonly string[]): Promise<void> {
  const get = async (path: string) =>
    (await call(cluster.url(at), `GET /v1/analytics/${path}`)).body
  const idsOf = (items: readonly { requestId: string }[]) =>
    items.map(({ requestId }) => requestId).toSorted()
  expect(await requestsAt(at)).toBe(ids.length)
  expect(idsOf((await get('requests')).items)).toEqual(ids)
  const file = join(cluster.dir, 'saved.jsonl')
  expect(await run(at, 'traffic', 'requests', 'save', file)).toMatchObject({
    exit: 0,
    said: `${file} saved`,
  })
  const lines = (await readFile(file, 'utf8')).split('\n').filter((line) => line !== '')
  expect(idsOf(lines.map((line) => JSON.parse(line)))).toEqual(ids)
  const operations = [{ op: 'put', kind: 'Api', name: 'petstore', ...api('/pet') }]
  const impact = await call(cluster.url(at), 'POST /v1/impact', { json: { operations } })
  expect(impact.body).toMatchObject({
    missing: [],
    effects: [{ effect: 'unrouted', requests: ids.length }],
  })
  expect(await get('unused')).toMatchObject({ requests: ids.length, routes: [{ path: '/legacy' }] })
  expect(await get('consumers/ada/keys')).toMatchObject({ items: [{ key: 'main' }], missing: [] })
}

test('every node counts each record once while the cluster moves to ClickHouse', async (context) => {
  const database = newDatabase(server.of(context))
  await cluster.found(3, (node) =>
    node === cluster.nodes[2] ? { analytics: ANALYTICS } : using(database),
  )
  await putRecordedDefinitions(cluster.url(0))
  await call(cluster.url(0), 'PUT /v1/apis/petstore', { json: api('/pets') })
  await cluster.settled()
  // Each batch is sent again to another node, as after a lost response.
  for (const [id, first, second] of [
    ['a', 0, 1],
    ['b', 1, 2],
    ['c', 2, 0],
  ] as const) {
    await send(first, id)
    await send(second, id, `n${first + 1}`)
  }
  await send(2, 'd', 'n1')
  await send(1, 'e', 'n1,n3')
  const ids = ['a', 'b', 'c', 'd', 'e']
  for (const at of [0, 2]) await expectRecords(at, ids)
  const last = cluster.node(2)
  await last.stop()
  expect(await requestsAt(0)).toMatchObject({ missing: ['n3'], rows: [{ requests: 3 }] })
  await ready(await last.start(using(database)))
  const copy = [
    'traffic',
    'requests',
    'copy',
    '--data-dir',
    last.dataDir,
    '--analytics',
    urlOf(database),
  ]
  expect(await raftway(copy)).toMatchObject({ exit: 0, out: '2 records copied; none are left\n' })
  for (const at of [0, 2]) await expectRecords(at, ids)
  await cluster.node(1).stop()
  await expect.poll(() => requestsAt(2)).toBe(5)
  expect(await run(2, 'traffic', 'requests', 'forget', 'ada')).toMatchObject({ exit: 0 })
  expect(await requestsAt(0)).toBe(0)
})

async function gatewayOf(): Promise<{
  ask(): Promise<void>
  status(): Promise<{ to: string; error: unknown }[]>
}> {
  const ports = { http: '127.0.0.1:0', status: '127.0.0.1:0' }
  const options = {
    name: 'gw1',
    controlUrls: [cluster.url(0)],
    dataDir: temporaryFolder(),
    workers: 1,
  }
  const gateway = await startGateway({ ...options, ...ports, sealKeys: SEAL_KEYS }, SILENT)
  gateways.push(gateway)
  return {
    ask: async () => void (await (await fetch(`http://127.0.0.1:${gateway.httpPort}/`)).text()),
    status: async () =>
      (
        (await (await fetch(`http://127.0.0.1:${gateway.statusPort}/status`)).json()) as {
          records: { to: string; error: unknown }[]
        }
      ).records,
  }
}

async function alarms(): Promise<unknown> {
  return (await call(cluster.url(0), 'GET /v1/cluster')).body.members[0].alarms
}

test('a batch that is sent again after ClickHouse was killed counts once', async (context) => {
  await cluster.found(1, using(newDatabase(server.of(context))))
  await putRecordedDefinitions(cluster.url(0))
  await send(0, 'a')
  await server.stop()
  await server.start()
  await expect.poll(() => requestsAt(0)).toBe(1)
  await send(0, 'a')
  expect(await requestsAt(0)).toBe(1)
})

test('while ClickHouse is down, gateways keep their records and queries say why; the alarm clears afterwards', async (context) => {
  const database = newDatabase(server.of(context))
  await cluster.found(1, using(database))
  const gateway = await gatewayOf()
  await expect.poll(() => gateway.status()).toMatchObject([{ to: 'nodes' }])
  await gateway.ask()
  await expect.poll(() => requestsAt(0)).toBe(1)
  await server.stop()
  try {
    for (let count = 0; count < 5; count++) await gateway.ask()
    const reason = `ClickHouse at ${database.url} is unavailable: connect ECONNREFUSED`
    await expect
      .poll(alarms)
      .toMatchObject([{ name: 'analytics', reason: expect.stringContaining(reason) }])
    await expect
      .poll(() => gateway.status())
      .toMatchObject([{ error: expect.stringContaining(reason) }])
    const stats = await run(0, 'traffic', 'stats')
    expect(stats).toMatchObject({ exit: 6, said: expect.stringContaining(reason) })
    expect((await call(cluster.url(0), 'GET /metrics')).text).toContain(
      'raftway_analytics_store_up 0',
    )
  } finally {
    await server.start()
  }
  await expect.poll(() => requestsAt(0)).toBe(6)
  await expect.poll(alarms).toEqual([])
})

test('--analytics-writers gateways bypasses the nodes, and no switch loses or repeats a record', async (context) => {
  const database = newDatabase(server.of(context))
  await cluster.found(1, using(database))
  expect(await requestsAt(0)).toBe(0)
  const { url, username, password } = database
  const table = `${database.database}.raftway_incoming`
  const gateway = await gatewayOf()
  const clickhouse = { url, table, username, password: { secret: 'ch' } }
  const operations = [
    { op: 'put', kind: 'Secret', name: 'ch', spec: { value: password } },
    { op: 'put', kind: 'Sink', name: 'analytics', spec: { clickhouse, batch: { recordsMax: 1 } } },
  ]
  expect(
    await call(cluster.url(0), 'POST /v1/transactions', { json: { operations } }),
  ).toMatchObject({ status: 200 })
  await expect
    .poll(() => gateway.status())
    .toMatchObject([{ to: 'nodes' }, { to: 'sink-analytics' }])
  let sent = 0
  const request = (): Promise<number> => gateway.ask().then(() => ++sent)
  const writerOfNewest = async (): Promise<string> => {
    await request()
    const writer = "if(batch = '', 'gateways', 'nodes')"
    return sql(database, `SELECT ${writer} FROM raftway_records ORDER BY time DESC LIMIT 1`)
  }
  for (const writers of ['gateways', 'nodes']) {
    await request()
    await cluster.node(0).stop()
    await request()
    await ready(await cluster.node(0).start(using(database, { writers })))
    await expect.poll(writerOfNewest, { interval: 500 }).toBe(writers)
    await expect.poll(() => requestsAt(0)).toBe(sent)
  }
  await gateways.pop()?.stop()
  expect(await requestsAt(0)).toBe(sent)
})

test('clickhouses:// verifies the server, and a password is in no alarm and no process list', async (context) => {
  const plain = newDatabase(server.of(context))
  const authority = await anAuthority()
  const pair = await aPair(authority)
  await using proxy = createServer(pair, (socket) => {
    pipeline(socket, connect(Number(new URL(plain.url).port), '127.0.0.1'), socket, () => {})
  })
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  const database = {
    ...plain,
    url: `https://127.0.0.1:${(proxy.address() as AddressInfo).port}`,
    password: 'wrong-password',
  }
  const [ca, password] = [join(cluster.dir, 'ca.pem'), join(cluster.dir, 'password')]
  await writeFile(ca, authority.certificate.toString())
  await writeFile(password, `${plain.password}\n`)
  const restart = async (more: object): Promise<void> => {
    await cluster.node(0).stop()
    await ready(await cluster.node(0).start(using(database, more)))
  }
  await cluster.found(1, using(database))
  await expect.poll(alarms).toMatchObject([{ reason: expect.stringContaining('certificate') }])
  await restart({ ca })
  await expect
    .poll(alarms)
    .toMatchObject([{ reason: expect.stringContaining('Authentication failed') }])
  const children = await readFile(`/proc/${process.pid}/task/${process.pid}/children`, 'utf8')
  const lines = await Promise.all(
    children
      .trim()
      .split(' ')
      .map((pid) => readFile(`/proc/${pid}/cmdline`, 'utf8')),
  )
  expect(lines.join()).toContain('store-process')
  expect(JSON.stringify([await alarms(), lines])).not.toContain(database.password)
  await restart({ ca, password })
  await putRecordedDefinitions(cluster.url(0))
  await send(0, 'a')
  expect(await requestsAt(0)).toBe(1)
  await cluster.close()
})
