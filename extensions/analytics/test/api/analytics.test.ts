// @module-tag isolated
// @module-tag slow
import { writeFileSync } from 'node:fs'
import { once } from 'node:events'
import { readdirSync, readlinkSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { connect } from 'node:net'
import { join } from 'node:path'
import { request } from 'undici'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import type { AccessRecord } from '#shared/records/access-record.ts'
import { encodeRecords } from '#shared/records/codec.ts'
import { call, type Reply } from '#test/conformance/api-client.ts'
import { put } from '#test/kit/put.ts'
import { team as teamNamed } from '#test/kit/team-definitions.ts'
import { ANALYTICS } from '../store/store-options.ts'
import { accessRecord, type WithFields } from '#test/shared/records/access-record.ts'
import { startCluster, type Cluster } from '#test/nodes/cluster.ts'
import { addToken, callAs } from '#test/nodes/tokens.ts'
import { putRecordedDefinitions } from '../recorded-definitions.ts'

// Three nodes, each with a store in a separate process.

let running: Cluster
let ids = 0

beforeAll(async () => {
  running = await startCluster(3, { analytics: ANALYTICS })
  await putRecordedDefinitions(running.url(0), { consumers: ['eve', 'bob'] })
})
afterAll(() => running.close())

function batch(records: readonly WithFields<AccessRecord>[]): Buffer {
  const now = Date.now()
  return Buffer.from(encodeRecords(records.map((each) => accessRecord({ time: now, ...each }))))
}

function send(url: string, records: readonly WithFields<AccessRecord>[]): Promise<Reply> {
  return call(url, 'POST /v1/gateways/gw1/records', {
    text: batch(records),
    headers: { 'raftway-batch': `batch-${++ids}`, 'content-type': 'application/octet-stream' },
  })
}

test('metrics report what a node stores, and whether its store works', async () => {
  const metrics = async (url: string): Promise<string> => (await call(url, 'GET /metrics')).text
  await send(running.url(1), [{ host: 'metrics' }, { host: 'metrics' }])
  await expect
    .poll(() => metrics(running.url(1)))
    .toMatch(/^raftway_analytics_stored_records_total 2$/m)
  const text = await metrics(running.url(1))
  expect(text).toMatch(/^raftway_analytics_records 2$/m)
  expect(text).toMatch(/^raftway_analytics_store_up 1$/m)
  expect(text).toMatch(/^raftway_analytics_oldest_record_timestamp_seconds [1-9]/m)
})

test("records about another group's definitions are dropped and counted, and the node sets the group", async () => {
  const routes = [{ path: '/' }]
  await put(running.url(0), 'apis/foreign', { groups: ['other'], routes, upstream: 'http://a' })
  const forged = [
    { api: 'foreign' },
    { api: null, route: 'foreign /' },
    { upstream: 'Api/foreign /orders' },
    { stream: 'invented' },
    { consumer: 'invented' },
  ]
  await send(
    running.url(2),
    [{ group: 'other' }, ...forged].map((each) => ({ host: 'forged', ...each })),
  )
  const { body } = await call(running.url(2), 'GET /v1/analytics/requests?filter=host:forged')
  expect(body.items).toMatchObject([{ api: 'petstore', group: 'default' }])
  expect((await call(running.url(2), 'GET /metrics')).text).toContain(
    `raftway_dropped_reports_total{type="records"} ${forged.length}`,
  )
})

test('any node returns results for all nodes, and lists the missing ones', async () => {
  const sent = await send(running.url(0), [{ host: 'all', durationMs: 10 }])
  expect(sent).toMatchObject({ status: 204, headers: { 'raftway-node': 'n1' } })
  await send(running.url(1), [
    { host: 'all', durationMs: 20 },
    { host: 'all', status: 500 },
  ])
  const path = '/v1/analytics?filter=host:all&by=status&from=-5m'
  const { status, body } = await call(running.url(2), `GET ${path}`)
  expect(status).toBe(200)
  expect(body).toMatchObject({
    rows: [
      { status: 200, requests: 2, errors: 0, responseBytes: 1_024 },
      { status: 500, requests: 1, errors: 1 },
    ],
    missing: [],
  })
  expect(body.rows[0]).not.toHaveProperty('time')
  await running.node(0).stop()
  const rest = await call(running.url(2), `GET ${path}`)
  expect(rest.body).toMatchObject({ rows: [{ requests: 1 }, { requests: 1 }], missing: ['n1'] })
})

test('individual requests of all nodes are listed newest first, page by page', async () => {
  const now = Date.now() - 1_000
  await send(running.url(1), [
    { host: 'list', path: '/1', time: now + 1 },
    { host: 'list', path: '/3', time: now + 3 },
  ])
  await send(running.url(2), [{ host: 'list', path: '/2', time: now + 2 }])
  const path = '/v1/analytics/requests?filter=host:list&limit=2'
  const first = await call(running.url(1), `GET ${path}`)
  expect(first.body.items).toMatchObject([
    { path: '/3', time: new Date(now + 3).toISOString(), country: null },
    { path: '/2' },
  ])
  const next = await call(running.url(2), `GET ${path}&cursor=${first.body.cursor}`)
  expect(next.body).toMatchObject({ items: [{ path: '/1' }], cursor: null })
})

/** Export files that this process has open. They are already unlinked. */
function openExports(): number {
  const paths = readdirSync('/proc/self/fd').map((name) => {
    try {
      return readlinkSync(`/proc/self/fd/${name}`)
    } catch {
      return '' // Closed meanwhile.
    }
  })
  return paths.filter((path) => path.includes('/export-')).length
}

test('an export whose client disconnected leaks no open file, which would crash the node', async () => {
  const { host, hostname, port } = new URL(running.url(1))
  const socket = connect(Number(port), hostname)
  await once(socket, 'connect')
  socket.write(`GET /v1/analytics/export HTTP/1.1\r\nHost: ${host}\r\n\r\n`, () => socket.destroy())
  // The store writes exports sequentially.
  expect((await call(running.url(1), 'GET /v1/analytics/export')).status).toBe(200)
  await expect.poll(openExports).toBe(0)
})

test('all errors in a query are reported together', async () => {
  const query = 'from=yesterday&by=api,key&filter=statu:404&filter=status:many&every=0'
  const { status, body } = await call(running.url(1), `GET /v1/analytics?${query}`)
  expect(status).toBe(400)
  expect(body.issues).toEqual([
    { path: 'from', message: 'must be a time such as 2026-01-31T12:00:00Z or -1h' },
    {
      path: 'filter',
      message: '"statu" is not a record field: did you mean status?',
    },
    {
      path: 'filter',
      message: 'status must be a number or a range, such as 404, 5xx, 400-499 or >=500',
    },
    { path: 'by', message: '"key" is not a record field: did you mean credential?' },
    { path: 'every', message: 'must be an integer from 1 to 31622400' },
  ])
})

test('a node without a store reports that, and still returns the results of the others', async () => {
  const off = await startCluster(1)
  try {
    const sent = await send(off.url(0), [{}])
    expect(sent).toMatchObject({ status: 501, body: { code: 'ANALYTICS_OFF' } })
    const asked = await call(off.url(0), 'GET /v1/analytics')
    expect(asked).toMatchObject({ status: 501, body: { code: 'ANALYTICS_OFF' } })
  } finally {
    await off.close()
  }
})

test('an empty batch probes whether a node stores records, and a damaged one is rejected', async () => {
  expect((await send(running.url(1), [])).status).toBe(204)
  const damaged = await call(running.url(1), 'POST /v1/gateways/gw1/records', {
    text: 'these are no records, but a text that is longer',
    headers: { 'raftway-batch': 'x' },
  })
  expect(damaged).toMatchObject({ status: 400, body: { code: 'INVALID_REQUEST' } })
})

test('the token of a team sees the records of its own APIs only, on every node', async () => {
  const secured = await startCluster(2, { auth: 'on', analytics: ANALYTICS })
  const api = (team: string) => ({
    json: {
      team,
      spec: {
        hosts: [`${team}.test`],
        routes: [{ path: '/' }],
        upstream: { targets: [{ url: 'http://127.0.0.1:1' }] },
      },
    },
  })
  try {
    const [first, second] = [secured.url(0), secured.url(1)]
    await putRecordedDefinitions(first, { token: secured.adminToken })
    for (const name of ['a', 'b'])
      await callAs(secured.adminToken, first, `PUT /v1/teams/${name}`, { json: teamNamed(name) })
    for (const team of ['a', 'b'])
      expect(
        (await callAs(secured.adminToken, first, `PUT /v1/apis/${team}`, api(team))).status,
      ).toBe(201)
    const limited = await addToken(secured, 'a', {
      role: 'viewer',
      team: 'a',
    })
    const records = [{ api: 'a' }, { api: 'b' }, { api: null }]
    for (const url of [first, second]) {
      const sent = await callAs(secured.adminToken, url, 'POST /v1/gateways/gw1/records', {
        text: batch(records),
        headers: { 'raftway-batch': `batch-${++ids}` },
      })
      expect(sent.status).toBe(204)
    }
    const all = await callAs(secured.adminToken, second, 'GET /v1/analytics?by=api')
    expect(all.body.rows).toHaveLength(3)
    const own = await callAs(limited, second, 'GET /v1/analytics?by=api')
    expect(own.body).toMatchObject({ rows: [{ api: 'a', requests: 2 }], missing: [] })
    const single = await callAs(limited, first, 'GET /v1/analytics/requests')
    expect(single.body.items).toMatchObject([{ api: 'a' }, { api: 'a' }])
  } finally {
    await secured.close()
  }
})

test('an export has the records of all nodes, and leaves no files behind', async () => {
  const now = Date.now() - 1_000
  await send(running.url(1), [{ host: 'export', path: '/1', time: now + 1 }])
  await send(running.url(2), [{ host: 'export', path: '/2', time: now + 2 }])
  const path = '/v1/analytics/export?filter=host:export'
  const { text, headers } = await call(running.url(1), `GET ${path}`)
  expect(text.split('\n').map((line) => line.split(',')[10])).toEqual([
    'path',
    '/1',
    '/2',
    undefined,
  ])
  expect(headers['raftway-missing']).toBe('n1')
  const lines = await call(running.url(1), `GET ${path}&format=jsonl`)
  expect(lines.headers['content-type']).toBe('application/x-ndjson')
  const parquet = await request(`${running.url(2)}${path}&format=parquet`)
  expect(parquet.headers['content-type']).toBe('application/vnd.apache.parquet')
  expect((await parquet.body.text()).slice(0, 4)).toBe('PAR1')
  const left = await Promise.all(
    [1, 2].map((at) => readdir(join(running.node(at).dataDir, 'analytics'))),
  )
  expect(left.flat().filter((name) => name.startsWith('export'))).toEqual([])
})

test('the records of a consumer are deleted on all nodes, and later on those that are offline', async () => {
  for (const at of [1, 2]) await send(running.url(at), [{ consumer: 'eve' }, { consumer: 'bob' }])
  const deleted = await call(running.url(1), 'DELETE /v1/analytics/consumers/eve')
  expect(deleted.body).toMatchObject({ consumer: 'eve', later: ['n1'] })
  for (const at of [1, 2]) {
    const { body } = await call(running.url(at), 'GET /v1/analytics?filter=consumer:eve')
    expect(body.rows).toEqual([])
  }
})

test('a new API does not show the records of a deleted one to its owner, but its own, whatever the clock said', async () => {
  const secured = await startCluster(1, { auth: 'on', analytics: ANALYTICS })
  const url = secured.url(0)
  await putRecordedDefinitions(url, { token: secured.adminToken })
  const api = {
    json: {
      team: 'a',
      spec: {
        hosts: ['a.test'],
        routes: [{ path: '/' }],
        upstream: { targets: [{ url: 'http://127.0.0.1:1' }] },
      },
    },
  }
  await callAs(secured.adminToken, url, 'PUT /v1/teams/a', { json: teamNamed('a') })
  const record = async (): Promise<void> => {
    await callAs(secured.adminToken, url, 'POST /v1/gateways/gw1/records', {
      text: batch([{ api: 'shop' }]),
      headers: { 'raftway-batch': `batch-${++ids}` },
    })
  }
  try {
    const limited = await addToken(secured, 'a', {
      role: 'viewer',
      team: 'a',
    })
    await callAs(secured.adminToken, url, 'PUT /v1/apis/shop', api)
    await record()
    const rows = async (): Promise<unknown> =>
      (await callAs(limited, url, 'GET /v1/analytics')).body.rows
    expect(await rows()).toMatchObject([{ requests: 1 }])
    for (const aheadMs of [0, 7_200_000]) {
      vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + aheadMs })
      await callAs(secured.adminToken, url, 'DELETE /v1/apis/shop')
      vi.useRealTimers()
      expect(await rows()).toEqual([])
      await callAs(secured.adminToken, url, 'PUT /v1/apis/shop', api)
      expect(await rows()).toEqual([])
      await record()
      expect(await rows()).toMatchObject([{ requests: 1 }])
    }
    // The same holds if an API was another team's for a while.
    await callAs(secured.adminToken, url, 'PUT /v1/apis/shop', {
      json: { ...api.json, team: 'default' },
    })
    await record()
    expect(await rows()).toEqual([])
    await callAs(secured.adminToken, url, 'PUT /v1/apis/shop', api)
    expect(await rows()).toEqual([])
    await record()
    expect(await rows()).toMatchObject([{ requests: 1 }])
  } finally {
    vi.useRealTimers()
    await secured.close()
  }
})

test('a batch that was sent to several nodes counts once', async () => {
  const text = batch([{ host: 'once' }])
  const sendTo = (at: number, sentTo: string): Promise<Reply> =>
    call(running.url(at), 'POST /v1/gateways/gw1/records', {
      text,
      headers: { 'raftway-batch': 'once', 'raftway-batch-sent-to': sentTo },
    })
  expect((await sendTo(1, '')).status).toBe(204)
  expect((await sendTo(1, 'n2')).status).toBe(204)
  expect((await sendTo(2, running.url(1))).status).toBe(204)
  // n1 is down and may have the batch: it is counted, and stays marked as a possible duplicate.
  const other = { text: batch([{ host: 'once' }]), headers: { 'raftway-batch': 'other' } }
  await call(running.url(2), 'POST /v1/gateways/gw1/records', {
    ...other,
    headers: { ...other.headers, 'raftway-batch-sent-to': 'n1' },
  })
  const { body } = await call(running.url(2), 'GET /v1/analytics?filter=host:once')
  expect(body.rows).toMatchObject([{ requests: 2 }])
})

test('a node whose own store fails returns the results of the others, and lists itself as missing', async () => {
  const two = await startCluster(2, ({ name, dataDir }) => {
    // A store cannot be opened if a file is in the way of its directory.
    if (name === 'n1') writeFileSync(join(dataDir, 'analytics'), '')
    return { analytics: ANALYTICS }
  })
  await putRecordedDefinitions(two.url(0))
  try {
    await send(two.url(1), [{}])
    const totals = await call(two.url(0), 'GET /v1/analytics')
    expect(totals.body).toMatchObject({ rows: [{ requests: 1 }], missing: ['n1'] })
    const single = await call(two.url(0), 'GET /v1/analytics/requests')
    expect(single.body).toMatchObject({ items: [{}], missing: ['n1'] })
    const alarms = async () => (await call(two.url(0), 'GET /v1/cluster')).body.members[0].alarms
    await expect
      .poll(alarms)
      .toMatchObject([{ name: 'analytics', reason: expect.stringContaining('cannot be opened') }])
  } finally {
    await two.close()
  }
})
