// Goal: wrong clocks, full disks, damage and upgrades neither destroy nor falsify records. Method: a real store, whose
// files the test alters, and whose maintenance gets the readings of both clocks as arguments.
// @module-tag slow
import { mkdir, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { DuckDBInstance } from '@duckdb/node-api'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { computeChecksum } from '../../store/sources.ts'
import type { StoreOptions } from '../../store/protocol.ts'
import { RecordStore } from '../../store/record-store.ts'
import type { AccessRecord } from '#shared/records/access-record.ts'
import { encodeRecords } from '#shared/records/codec.ts'
import { SmallDisk } from '#test/processes/chaos/small-disk.ts'
import { accessRecord, type WithFields } from '#test/shared/records/access-record.ts'
import { needs } from '#test/skips/needs.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { storeOptions } from './store-options.ts'

const MINUTE = 60_000
const HOUR = 60 * MINUTE
const DAY = 24 * HOUR
const ALL = { fromMs: 0, toMs: Number.MAX_SAFE_INTEGER, filters: [], apis: null }

let dir: string
let store: RecordStore
let warnings: string[]
let ids = 0

beforeEach(async () => {
  dir = temporaryFolder()
  warnings = []
  await open()
})
afterEach(async () => {
  await store.close()
})

async function open(options: Partial<StoreOptions> = {}): Promise<void> {
  const all = storeOptions(dir, { keepMs: 30 * DAY, ...options })
  store = await RecordStore.open(all, (warning) => void warnings.push(warning))
}

async function reopen(options: Partial<StoreOptions> = {}): Promise<void> {
  await store.close()
  await open(options)
}

/** Runs SQL on the files of the store while it is closed. */
async function alter(sql: string): Promise<void> {
  await store.close()
  const instance = await DuckDBInstance.create(join(dir, 'live.duckdb'))
  const connection = await instance.connect()
  await connection.run(sql)
  connection.closeSync()
  instance.closeSync()
  await open()
}

function add(...records: readonly WithFields<AccessRecord>[]): Promise<null> {
  const bytes = encodeRecords(records.map((each) => accessRecord({ time: Date.now(), ...each })))
  return store.add({ id: `b${++ids}`, gateway: 'gw1', isRepeat: false, doubt: null, bytes })
}

/** Runs maintenance as if `elapsedMs` had passed, with a clock that is `aheadMs` ahead. */
function maintain(elapsedMs: number, aheadMs = 0): Promise<void> {
  return store.maintain(Date.now() + elapsedMs + aheadMs, performance.now() + elapsedMs)
}

/** Adds records, and closes their hour. */
async function addFile(...records: readonly WithFields<AccessRecord>[]): Promise<void> {
  await add(...records)
  await maintain(0, HOUR)
}

async function paths(): Promise<readonly unknown[]> {
  const found = await store.records({ ...ALL, limit: 100, before: null })
  return found.map(({ path }) => String(path)).toSorted()
}

async function parquetFiles(): Promise<readonly string[]> {
  return (await readdir(dir)).filter((name) => name.includes('.parquet')).toSorted()
}

test('a clock that jumps ahead expires records only if it stays there', async () => {
  await addFile({ path: '/a' })
  for (const minutes of [2, 3, 50]) await maintain(minutes * MINUTE, 40 * DAY)
  expect(await paths()).toEqual(['/a'])
  expect(warnings).toEqual([expect.stringContaining('expires 1 records')])
  await maintain(51 * MINUTE)
  await maintain(61 * MINUTE, 40 * DAY)
  expect(await paths()).toEqual(['/a'])
  await maintain(122 * MINUTE, 40 * DAY)
  expect(await paths()).toEqual([])
})

test('a record from the future does not keep its file from expiring', async () => {
  await addFile({}, {}, { time: Date.now() + 4_000 * DAY })
  await maintain(29 * DAY)
  expect(await paths()).toHaveLength(3)
  await maintain(31 * DAY)
  expect(await paths()).toEqual([])
})

test('a consumer who was forgotten while the clock was ahead is recorded again', async () => {
  await store.forget({ consumer: 'ada', untilMs: Date.now() + 40 * DAY })
  await maintain(0)
  await add({ consumer: 'ada', path: '/new' })
  expect(await paths()).toEqual(['/new'])
})

test('a full disk deletes records only if it lasts and deleting helps', needs('root'), async () => {
  const disk = await SmallDisk.mount(join(dir, 'small'), 32)
  const freeBytesMin = 8_192
  try {
    await reopen({ dir: disk.path })
    for (const path of ['/1', '/2', '/3']) await addFile({ path })
    await reopen({ dir: disk.path, freeBytesMin: 2 ** 22 })
    await disk.fill(2 ** 20)
    for (const minutes of [0, 10]) await maintain(minutes * MINUTE)
    await expect(add({})).rejects.toMatchObject({ code: 'OVERLOADED' })
    expect(await paths()).toEqual(['/1', '/2', '/3'])
    expect(store.report.fault).toMatch(/^The disk is full/)
    await reopen({ dir: disk.path, freeBytesMin })
    for (const minutes of [0, 10]) {
      await disk.empty()
      await maintain(minutes * MINUTE)
      expect(store.report.fault).toBeNull()
      await disk.fill(freeBytesMin - 1)
      await maintain(minutes * MINUTE)
    }
    expect(await paths()).toEqual(['/1', '/2', '/3'])
    await maintain(16 * MINUTE)
    expect(await paths()).toContain('/3')
    expect(warnings).toEqual([expect.stringMatching(/^The oldest \d records were deleted.*disk/)])
  } finally {
    await reopen()
    await disk.unmount()
  }
})

test('a flipped bit in a closed file is noticed, also after the file was read', async () => {
  await add(...Array.from({ length: 50 }, (_, at) => ({ path: `/${at}`, responseBytes: at * at })))
  await maintain(0, HOUR)
  await addFile({ path: '/kept' })
  expect(await paths()).toHaveLength(51)
  const path = join(dir, 'records-1.parquet')
  const bytes = await readFile(path)
  // DuckDB ignores the name of the program that wrote the file, so only a checksum notices this.
  const at = bytes.lastIndexOf('DuckDB')
  bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at)
  await writeFile(path, bytes)
  expect(await paths()).toEqual(['/kept'])
  expect(await parquetFiles()).toEqual(['records-1.parquet.damaged', 'records-2.parquet'])
  expect(warnings).toEqual([expect.stringMatching(/50 records from .* checksum/)])
  await reopen()
  expect(store.report.damagedFiles).toBe(1)
  await rm(`${path}.damaged`)
  await writeFile(join(dir, 'records-2.parquet'), 'x', { flag: 'a' })
  // No query reads this one.
  await maintain(0)
  expect(await parquetFiles()).toEqual(['records-2.parquet.damaged'])
  await maintain(31 * DAY)
  expect([await parquetFiles(), store.report.damagedFiles]).toEqual([[], 0])
})

test('an hour that cannot be closed leaves no files, and retention still runs', async () => {
  await addFile({ path: '/old', time: Date.now() - 29 * DAY })
  // The Parquet file is complete before its row is refused.
  await alter('CREATE UNIQUE INDEX one_file ON files (has_totals)')
  await add({ path: '/new' })
  for (const _attempt of [1, 2]) await maintain(0, HOUR).catch(() => {})
  expect(await parquetFiles()).toEqual(['records-1.parquet'])
  expect(store.report.fault).toMatch(/^The current hour cannot be written/)
  await maintain(2 * DAY)
  await maintain(2 * DAY)
  expect(await paths()).toEqual(['/new'])
  expect(await parquetFiles()).toHaveLength(1)
  expect(store.report.fault).toBeNull()
})

test('tables and files that another release wrote with other columns keep working', async () => {
  await addFile({ path: '/1', consumer: 'ada' }, { consumer: 'eve' })
  await add({ path: '/2' })
  const [file, older] = [join(dir, 'records-1.parquet'), join(dir, 'older')]
  await alter(
    `COPY (SELECT * EXCLUDE (team, cost, "group"), 1 AS later FROM '${file}') TO '${older}' (FORMAT parquet)`,
  )
  await mkdir(join(dir, 'parts'))
  await writeFile(join(dir, 'parts', 'n2'), await readFile(older))
  await rename(older, file)
  await alter(`ALTER TABLE live DROP COLUMN team; ALTER TABLE doubtful DROP COLUMN team;
    ALTER TABLE live DROP COLUMN "group"; DROP TABLE totals_900000_group_api_status_grpcStatus_outcome_code_hop;
    ALTER TABLE live ADD COLUMN later INTEGER; ALTER TABLE files ADD COLUMN later INTEGER;
    UPDATE files SET checksum = ${await computeChecksum(file)},
      columns = (SELECT string_agg(column_name, ',') FROM (DESCRIBE SELECT * FROM '${file}'))`)
  await addFile({ path: '/3', team: 'shop' })
  const { rows } = await store.totals({ ...ALL, by: ['team'], everyMs: null, groupsMax: 10 })
  expect(Object.fromEntries(rows.map(({ group, requests }) => [group, requests]))).toEqual({
    '': 3,
    shop: 1,
  })
  const byGroup = await store.totals({ ...ALL, by: ['group'], everyMs: null, groupsMax: 10 })
  expect(byGroup.rows.map(({ group, requests }) => [...group, requests])).toEqual([
    ['', 3],
    ['default', 1],
  ])
  await store.forget({ consumer: 'eve', untilMs: Date.now() })
  expect(await paths()).toEqual(['/1', '/2', '/3'])
  const path = join(dir, 'all')
  await store.export({ ...ALL, format: 'jsonl', path, parts: [join(dir, 'parts', 'n2')] })
  expect((await readFile(path, 'utf8')).match(/"cost":0/g)).toHaveLength(5)
  expect([warnings, store.report.fault]).toEqual([[], null])
})
