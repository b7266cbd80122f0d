// Goal: both stores of analytics gain the fields of the mesh, and count each call once, also in their rollups. Method: DuckDB, and a
// real ClickHouse server, with tables from a build without the mesh.
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { DuckDBInstance } from '@duckdb/node-api'
import { expect, test } from 'vitest'
import { withoutRepeats } from '#extensions/analytics/api/selection.ts'
import { ClickhouseStore } from '#extensions/analytics/clickhouse/clickhouse-store.ts'
import type { Store } from '#extensions/analytics/store/protocol.ts'
import { RecordStore } from '#extensions/analytics/store/record-store.ts'
import { encodeRecords } from '#shared/records/codec.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { sharedServer } from '#test/servers/shared-server.ts'
import { accessRecord } from '#test/shared/records/access-record.ts'
import { newDatabase, sql } from '#extensions/analytics/test/clickhouse/support.ts'
import { storeOptions } from '#extensions/analytics/test/store/store-options.ts'

const HOUR_MS = 3_600_000
const FIELDS = ['callerService', 'calledService']
const ALL = { fromMs: 0, toMs: Number.MAX_SAFE_INTEGER, filters: [], apis: null }
const COUNTS = {
  api: { payments: 1, null: 1 },
  callerService: { orders: 2 },
  calledService: { payments: 2 },
  replayed: [[1, 'default', 'payments', 'api.example.com', 'GET', '/pets/7', 'service', 'orders']],
}

const server = sharedServer('clickhouse')

function addCalls(store: Store): Promise<null> {
  const call = {
    time: Date.now() - 2 * HOUR_MS,
    callerService: 'orders',
    calledService: 'payments',
  }
  const records = [
    { api: 'payments', hop: 'service' },
    { api: null, route: null, hop: 'forwarded' },
    { api: null, route: null, hop: 'caller', status: 403, code: 'CALLER_NOT_ALLOWED' },
  ].map((each) => accessRecord({ ...call, ...each }))
  const bytes = encodeRecords(records)
  return store.add({ id: 'calls', gateway: 'gw1', isRepeat: false, doubt: null, bytes })
}

async function readCounts(store: Store): Promise<object> {
  const count = async (field: string) => {
    const by = [field]
    const { rows } = await store.totals({
      ...withoutRepeats(ALL, by),
      by,
      everyMs: null,
      groupsMax: 10,
    })
    return Object.fromEntries(rows.map(({ group, requests }) => [group[0], requests]))
  }
  const { id } = await store.scan({ ...ALL, type: 'paths' })
  return {
    api: await count('api'),
    callerService: await count('callerService'),
    calledService: await count('calledService'),
    replayed: JSON.parse(await store.readScan({ id, from: 0 })),
  }
}

test('DuckDB gains the columns, and counts a call once before and after its hour is closed', async (context) => {
  const dir = temporaryFolder()
  await (await RecordStore.open(storeOptions(dir))).close()
  const file = (await readdir(dir)).find((name) => name.endsWith('.duckdb'))
  const database = await DuckDBInstance.create(join(dir, String(file)))
  const connection = await database.connect()
  for (const field of FIELDS) await connection.run(`ALTER TABLE live DROP COLUMN "${field}"`)
  connection.closeSync()
  database.closeSync()

  const store = await RecordStore.open(storeOptions(dir))
  context.onTestFinished(() => store.close())
  await addCalls(store)
  expect(await readCounts(store)).toEqual(COUNTS)
  await store.maintain(Date.now() + HOUR_MS)
  expect(await readCounts(store)).toEqual(COUNTS)
})

test('ClickHouse gains the columns, and its rollups count a call once', async (context) => {
  const clickhouse = newDatabase(server.of(context))
  const open = async (): Promise<ClickhouseStore> => {
    const store = await ClickhouseStore.open({ ...storeOptions(temporaryFolder()), clickhouse })
    context.onTestFinished(() => store.close())
    await store.maintain()
    return store
  }
  await open()
  await sql(clickhouse, 'DROP VIEW raftway_records_view')
  for (const table of ['incoming', 'records'])
    for (const field of FIELDS)
      await sql(clickhouse, `ALTER TABLE raftway_${table} DROP COLUMN ${field}`)

  const store = await open()
  await addCalls(store)
  expect(await readCounts(store)).toEqual(COUNTS)
})
