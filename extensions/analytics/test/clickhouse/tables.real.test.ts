// Goal: the tables in ClickHouse follow the options, accept a Sink, and take over the records of DuckDB. Method: a real server.
import { once } from 'node:events'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { createServer as createHttpServer, request } from 'node:http'
import { connect, createServer, type AddressInfo } from 'node:net'
import { join } from 'node:path'
import { pipeline } from 'node:stream'
import { afterEach, expect, onTestFinished, test } from 'vitest'
import { ClickhouseStore } from '../../clickhouse/clickhouse-store.ts'
import { copyRecords } from '../../clickhouse/copy.ts'
import { ROLLUPS } from '../../clickhouse/rollups.ts'
import type { ClickhouseSettings } from '../../clickhouse/settings.ts'
import type { Store, StoreOptions } from '../../store/protocol.ts'
import { RecordStore } from '../../store/record-store.ts'
import type { AccessRecord } from '#shared/records/access-record.ts'
import { encodeRecords } from '#shared/records/codec.ts'
import { raftway } from '#test/cli/terminal.ts'
import { batchOf, openTestSink } from '#extensions/sinks/test/support.ts'
import { sharedServer } from '#test/servers/shared-server.ts'
import { accessRecord } from '#test/shared/records/access-record.ts'
import { storeOptions } from '../store/store-options.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { newDatabase, sql, urlOf } from './support.ts'

const DAY_MS = 86_400_000
const START_MS = Date.now()
const ALL = { fromMs: 0, toMs: Number.MAX_SAFE_INTEGER, filters: [], apis: null }

const dir = temporaryFolder()
const server = sharedServer('clickhouse', ['--dir', join(dir, 'server')])
const closing: { close(): Promise<unknown> }[] = []
let ids = 0

afterEach(async () => {
  for (const each of closing.splice(0)) await each.close()
})

async function open(
  clickhouse: ClickhouseSettings,
  options: Partial<StoreOptions> = {},
): Promise<ClickhouseStore> {
  const own = temporaryFolder()
  const store = await ClickhouseStore.open({ ...storeOptions(own, options), clickhouse })
  closing.push(store)
  await store.maintain()
  return store
}

function add(store: Store, ...records: readonly Partial<AccessRecord>[]): Promise<null> {
  const bytes = encodeRecords(records.map((each) => accessRecord({ time: Date.now(), ...each })))
  return store.add({ id: `b${++ids}`, gateway: 'gw1', isRepeat: false, doubt: null, bytes })
}

/** The number of records, if every rollup has the same. */
async function countOf(database: ClickhouseSettings): Promise<number | string> {
  const sums = ROLLUPS.map(({ name }) => `(SELECT sum(requests) FROM raftway_${name})`)
  const counts = await sql(database, `SELECT (SELECT count() FROM raftway_records), ${sums.join()}`)
  const [first, ...others] = new Set(counts.split('\t'))
  return others.length === 0 ? Number(first) : counts
}

async function sinkOf({ url, database, username, password }: ClickhouseSettings) {
  const clickhouse = {
    url,
    username,
    password: { secret: 'ch' },
    table: `${database}.raftway_incoming`,
  }
  const sink = await openTestSink({ clickhouse }, { ch: password })
  closing.push(sink)
  return sink
}

/** Returns the database behind a proxy that calls `before` for each request. Like nginx, it rejects long URLs: Node allows 16 KiB. */
async function proxied(
  database: ClickhouseSettings,
  before: () => Promise<unknown> = () => Promise.resolve(),
): Promise<ClickhouseSettings> {
  const proxy = createHttpServer((incoming, outgoing) => {
    const { url, method, headers } = incoming
    void before().then(() =>
      incoming.pipe(
        request(`${database.url}${url}`, { method, headers }, (response) =>
          response.pipe(outgoing.writeHead(response.statusCode ?? 502, response.headers)),
        ),
      ),
    )
  })
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => proxy[Symbol.asyncDispose]())
  return { ...database, url: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}` }
}

test('nodes that start at once create the tables, and a later one adds columns and changes the retention', async (context) => {
  const database = newDatabase(server.of(context))
  const stores = await Promise.all([open(database), open(database), open(database)])
  expect(stores.map(({ report }) => report.fault)).toEqual([null, null, null])
  for (const store of stores) await add(store, { time: Date.now() - 10 * DAY_MS })
  // As in the tables of a release without this field.
  await sql(database, 'DROP VIEW raftway_records_view')
  await sql(database, 'ALTER TABLE raftway_incoming DROP COLUMN referer')
  await sql(database, 'ALTER TABLE raftway_records DROP COLUMN referer')
  await sql(
    database,
    'CREATE MATERIALIZED VIEW raftway_records_view TO raftway_records AS SELECT time FROM raftway_incoming',
  )
  const longer = await open(database, { keepMs: 20 * DAY_MS })
  await add(longer, { referer: 'new' })
  const referers = async (store: Store) =>
    (await store.records({ ...ALL, limit: 9, before: null })).map(({ referer }) => referer)
  expect(await referers(longer)).toEqual(['new', null, null, null])
  const shorter = await open(database, { keepMs: 5 * DAY_MS })
  expect(await referers(shorter)).toEqual(['new'])
  await expect
    .poll(async () => {
      for (const name of ['records', ...ROLLUPS.map((each) => each.name)])
        await sql(database, `OPTIMIZE TABLE raftway_${name} FINAL`)
      return countOf(database)
    })
    .toBe(1)
})

test('tables that were dropped are created again', async (context) => {
  const database = newDatabase(server.of(context))
  const store = await open(database)
  await sql(database, `DROP DATABASE ${database.database}`)
  await store.maintain()
  expect(store.report.fault).toContain('does not exist')
  await store.maintain()
  await add(store, {})
  expect([store.report.fault, await countOf(database)]).toEqual([null, 1])
})

test('a Sink loses no record that it kept until the tables were created, or sent in the meantime', async (context) => {
  const database = { ...newDatabase(server.of(context)), writers: 'gateways' }
  const sink = await sinkOf(database)
  let time: string | null = null
  let confirmed = 0
  const deliver = async (): Promise<void> => {
    time ??= new Date().toISOString()
    await sink.deliver(batchOf({ time })).then(
      () => confirmed++,
      () => {},
    )
  }
  await open(await proxied(database, deliver))
  expect(confirmed).toBeGreaterThan(0)
  expect([await countOf(database), sink.refused]).toEqual([confirmed, []])
})

test('queries for thousands of APIs or paths pass a load balancer', async (context) => {
  const store = await open(await proxied(newDatabase(server.of(context))))
  const name = (at: number): string => `${at}`.padStart(63, 'a')
  await add(store, ...Array.from({ length: 2_000 }, (_, at) => ({ api: name(at), path: `/${at}` })))
  const apis = Array.from({ length: 20_000 }, (_, at) => ({ name: name(at + 1), sinceMs: 0 }))
  const own = { ...ALL, apis }
  expect(await store.totals({ ...own, by: [], everyMs: null, groupsMax: 1 })).toMatchObject({
    rows: [{ requests: 1_999 }],
  })
  const { id: paths, rows } = await store.scan({ ...own, type: 'paths' })
  const all = { classes: new Int32Array(rows), recordedApis: [], byClient: false, slotMs: null }
  expect(await store.scan({ ...own, type: 'callers', paths, ...all })).toMatchObject({
    requests: 1_999,
  })
})

// Otherwise they would occupy all connections of a browser, and the console could not show the alarm.
test('queries that wait for a frozen server fail as soon as the check does', async (context) => {
  const database = newDatabase(server.of(context))
  let isFrozen = false
  async function* unlessFrozen(pieces: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const piece of pieces) if (!isFrozen) yield piece
  }
  const proxy = createServer((socket) => {
    const behind = connect(Number(new URL(database.url).port), '127.0.0.1')
    pipeline(socket, unlessFrozen, behind, () => behind.destroy())
    pipeline(behind, socket, () => {})
  })
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  const store = await open({
    ...database,
    url: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`,
  })
  closing.push({ close: () => proxy[Symbol.asyncDispose]() })
  isFrozen = true
  const waiting = store.records({ ...ALL, limit: 1, before: null }).catch((error: unknown) => error)
  await store.maintain()
  isFrozen = false
  expect(await Promise.race([waiting, store.maintain()])).toMatchObject({
    code: 'OVERLOADED',
    message: expect.stringContaining('it does not respond'),
  })
})

test('a replicated engine reaches the server, and its database is left to the operator', async (context) => {
  const database = {
    ...newDatabase(server.of(context)),
    engine: "ReplicatedMergeTree('/t/{table}', 'r1')",
  }
  const store = await open(database)
  expect(store.report.fault).toContain(`Database ${database.database} does not exist`)
  await sql({ ...database, database: 'default' }, `CREATE DATABASE ${database.database}`)
  await store.maintain()
  // This server has no Keeper.
  expect(store.report.fault).toMatch(/ZooKeeper/)
})

test('a forgotten consumer leaves no row, and a deletion that failed is completed without subtracting twice', async (context) => {
  const database = newDatabase(server.of(context))
  const store = await open(database)
  const time = Date.now() - DAY_MS
  await add(store, { time }, { time }, { time, consumer: 'bob' })
  await sql(database, 'RENAME TABLE raftway_routes_15m TO away')
  await expect(store.forget({ consumer: 'ada', untilMs: time + 1 })).rejects.toMatchObject({
    code: 'OVERLOADED',
  })
  await sql(database, 'RENAME TABLE away TO raftway_routes_15m')
  await store.forget({ consumer: 'ada', untilMs: Date.now() })
  expect(await countOf(database)).toBe(1)
  expect(await sql(database, 'SELECT DISTINCT consumer FROM raftway_consumers_15m')).toBe('bob')
})

test('a node that has not seen the deletion of an API hides its records from the next owner', async (context) => {
  const database = newDatabase(server.of(context))
  const first = await open(database)
  const atMs = Date.now() - 1_000
  await add(first, { time: atMs - 1, path: '/old' }, { path: '/new' })
  await first.share({ node: 'n1', deletions: [{ name: 'petstore', atMs }] })
  const joined = await open(database)
  expect(await joined.share({ node: 'n2', deletions: [] })).toEqual(['n1', 'n2'])
  const apis = [{ name: 'petstore', sinceMs: 0 }]
  expect(await joined.records({ ...ALL, apis, limit: 9, before: null })).toMatchObject([
    { path: '/new' },
  ])
})

test('the rules for storing hold for a Sink too, and its repeats count once', async (context) => {
  const database = newDatabase(server.of(context))
  const sink = await sinkOf(database)
  const twice = async (record: Partial<AccessRecord>): Promise<void> => {
    const batch = batchOf({ ...record, time: new Date().toISOString() })
    await sink.deliver(batch)
    await sink.deliver(batch)
  }
  await add(await open(database), { path: '/1' })
  const store = await open(database, { shortensAddresses: true, omits: ['userAgent'] })
  await store.forget({ consumer: 'bob', untilMs: Date.now() + 60_000 })
  await add(store, { path: '/0' })
  await twice({ path: '/2', referer: 'x'.repeat(600) })
  await twice({ path: '/3', client: '2001:db8:1:2::3' })
  await twice({ path: '/4', consumer: 'bob' })
  const columns = "path, batch = '', client, userAgent IS NULL, ifNull(length(referer), 0)"
  const rows = await sql(database, `SELECT ${columns} FROM raftway_records ORDER BY path`)
  expect(rows.replaceAll('\t', ' ').split('\n')).toEqual([
    '/0 0 10.1.2.0 1 0',
    '/1 0 10.1.2.3 0 0',
    '/2 1 10.1.2.0 1 512',
    '/3 1 2001:db8:1:: 1 0',
  ])
  expect(await countOf(database)).toBe(4)
})

test('a copy that was interrupted continues, and a repeated one adds nothing', async (context) => {
  const database = newDatabase(server.of(context))
  await open(database)
  const dataDir = temporaryFolder()
  const local = await RecordStore.open(storeOptions(join(dataDir, 'analytics')))
  const time = Math.floor(Date.now() / DAY_MS - 1) * DAY_MS
  await add(
    local,
    { time: time + 1, path: '/{\n{' },
    { time: time + 1 },
    { time: time + 3_600_000 },
  )
  await local.maintain(Date.now() + DAY_MS)
  await add(local, { time: time + 2 }, {})
  const stored = await local.records({ ...ALL, limit: 9, before: null })
  await local.close()
  for await (const records of copyRecords(join(dataDir, 'analytics'), database)) {
    expect(records).toBe(3)
    break
  }
  // Without the help of tokens, as after a long time.
  await sql(
    database,
    'ALTER TABLE raftway_records MODIFY SETTING non_replicated_deduplication_window = 0',
  )
  const copy = (to: ClickhouseSettings) =>
    raftway(['traffic', 'requests', 'copy', '--data-dir', dataDir], {
      env: { RAFTWAY_ANALYTICS: urlOf(to) },
    })
  expect(await copy(database)).toMatchObject({ exit: 0, out: '2 records copied; none are left\n' })
  expect(await copy(database)).toMatchObject({ exit: 0, out: '0 records copied; none are left\n' })
  expect(await countOf(database)).toBe(5)
  const copied = await (await open(database)).records({ ...ALL, limit: 9, before: null })
  expect(new Set(copied)).toEqual(new Set(stored))
  const early = await copy({ ...database, database: 'other' })
  expect(early).toMatchObject({
    exit: 1,
    said: expect.stringContaining('Restart the node with the same --analytics first'),
  })
})

test('a user who may only insert into one table fills all tables, and reads nothing', async (context) => {
  const database = { ...newDatabase(server.of(context)), writers: 'gateways' }
  const guide = await readFile(
    join(import.meta.dirname, '../../../../docs/guides/clickhouse.md'),
    'utf8',
  )
  const users = ['raftway', 'raftway_gateway'].map((name) => {
    const grants = [...guide.matchAll(new RegExp(`^(GRANT .*) TO ${name};`, 'gm'))].map(
      ([, grant = '']) => `<query>${grant.replace(' raftway.', ` ${database.database}.`)}</query>`,
    )
    return `<${name}><password>${database.password}</password><grants>${grants.join('')}</grants></${name}>`
  })
  const folder = join(dir, 'server', 'config.d')
  await server.stop()
  await mkdir(folder)
  await writeFile(
    join(folder, 'users.xml'),
    `<clickhouse><users>${users.join('')}</users></clickhouse>`,
  )
  await server.start()
  const node = { ...database, username: 'raftway' }
  const gateway = { ...database, username: 'raftway_gateway' }
  const store = await open(node)
  expect(store.report.fault).toBeNull()
  await store.forget({ consumer: 'bob', untilMs: Date.now() })
  await (await sinkOf(gateway)).deliver(batchOf({ time: new Date().toISOString() }))
  await expect(countOf(gateway)).rejects.toThrow('ACCESS_DENIED')
  expect(await countOf(node)).toBe(1)
})

/** Adds a batch with one record, whose path is its id. */
function addNamed(store: Store, id: string, isRepeat = false): Promise<null> {
  const bytes = encodeRecords([accessRecord({ time: START_MS, path: id })])
  return store.add({ id, gateway: id, isRepeat, doubt: null, bytes })
}

test('the batches of many gateways share an insert, and count once when another node gets them again', async (context) => {
  const database = newDatabase(server.of(context))
  const [first, second] = [await open(database), await open(database)]
  const names = Array.from({ length: 40 }, (_, at) => `gw${at}`)
  await Promise.all(names.slice(0, 30).map((name) => addNamed(first, name)))
  await Promise.all(names.slice(20).map((name, at) => addNamed(second, name, at < 5)))
  expect(await countOf(database)).toBe(40)
  expect(await sql(database, 'SELECT uniqExact(insert_token) FROM raftway_records')).toBe('2')
})

test.for(['records', 'routes_15m'])(
  'after %s has rejected an insert, every table counts its batches once',
  async (table, context) => {
    const database = newDatabase(server.of(context))
    const [first, second] = [await open(database), await open(database)]
    await sql(database, `ALTER TABLE raftway_${table} ADD CONSTRAINT never CHECK status = 0`)
    const outcomes = await Promise.allSettled(['a', 'b'].map((name) => addNamed(first, name)))
    expect(outcomes).toMatchObject([{ status: 'rejected' }, { status: 'rejected' }])
    await sql(database, `ALTER TABLE raftway_${table} DROP CONSTRAINT never`)
    await Promise.all([addNamed(first, 'a', true), addNamed(second, 'b', true)])
    await expect.poll(() => first.maintain().then(() => countOf(database))).toBe(2)
  },
)

test('a batch that ClickHouse rejects does not block the others of its insert', async (context) => {
  const database = newDatabase(server.of(context))
  const store = await open(database)
  await sql(database, "ALTER TABLE raftway_records ADD CONSTRAINT good CHECK batch != 'bad'")
  const addBoth = () => Promise.allSettled(['good', 'bad'].map((name) => addNamed(store, name)))
  await addBoth()
  expect(await addBoth()).toMatchObject([{ status: 'fulfilled' }, { status: 'rejected' }])
  expect(await countOf(database)).toBe(1)
})
