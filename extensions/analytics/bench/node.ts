import { readFileSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { DuckDBInstance, type DuckDBConnection } from '@duckdb/node-api'
import { CLOSED_FILE_SQL } from '../store/archive.ts'
import { StoreClient } from '../store/store-client.ts'
import { RecordStore } from '../store/record-store.ts'
import { RECORD_COLUMNS } from '../store/record-table.ts'
import { computeChecksum } from '../store/sources.ts'
import { rollUp } from '../store/rollup.ts'
import type { TotalsQuery } from '../store/traffic-query.ts'
import { Alarms } from '#shared/base/alarms.ts'
import { SILENT } from '#shared/base/logger.ts'
import { encodeRecords } from '#shared/records/codec.ts'
import { storeOptions } from '../test/store/store-options.ts'
import { accessRecord } from '#test/shared/records/access-record.ts'
import { printFigure } from '#test/bench/figures.ts'
import { temporaryFolder } from '#test/kit/folders.ts'

/** Records in the store that queries are measured with. */
export const RECORDS = Number(process.env['BENCH_RECORDS'] ?? 10_000_000)
const BATCHES = 200
const BATCH_RECORDS = 2_000
/** The store closes a file at 100,000 records. */
const FILES = Math.ceil(RECORDS / 100_000)
const DAY_MS = 24 * 3_600_000
const TICKS_A_SECOND = 100

/**
 * Prints what a record costs a node, and what the queries of the console cost with many records. The time is processor
 * time of the store's process. The node itself only passes bytes on.
 */
export async function benchNode(): Promise<void> {
  const dir = temporaryFolder()
  try {
    await benchIngestion(join(dir, 'ingestion'))
    await benchQueries(join(dir, 'queries'))
  } finally {
    await rm(dir, { recursive: true })
  }
}

const OBSERVERS = { logger: SILENT, alarms: new Alarms(SILENT, Date.now) }

async function benchIngestion(dir: string): Promise<void> {
  const store = new StoreClient(storeOptions(dir), OBSERVERS)
  const batches = Array.from({ length: 10 }, (_, at) => madeBatch(at))
  const add = (at: number): Promise<null> =>
    store.call('add', {
      id: `b${at}`,
      bytes: batches[at % batches.length] ?? new Uint8Array(0),
      gateway: 'gw1',
      isRepeat: false,
      doubt: null,
    })
  for (let at = 0; at < 20; at++) await add(at)
  const before = cpuMs(store)
  const own = process.cpuUsage()
  for (let at = 20; at < 20 + BATCHES; at++) await add(at)
  const { user, system } = process.cpuUsage(own)
  const records = BATCHES * BATCH_RECORDS
  printFigure({
    bench: 'analytics',
    figure: 'one record stored, µs of processor time',
    store: ((cpuMs(store) - before) * 1_000) / records,
    node: (user + system) / records,
    storeMiB: peakMiB(store),
  })
  await store.close()
}

function madeBatch(seed: number): Uint8Array {
  const now = Date.now()
  const records = Array.from({ length: BATCH_RECORDS }, (_, at) => {
    const n = seed * BATCH_RECORDS + at
    return accessRecord({
      time: now + at,
      requestId: crypto.randomUUID(),
      client: `10.${n % 7}.${n % 251}.${n % 13}`,
      consumer: n % 3 === 0 ? null : `shop-${n % 50}`,
      path: `/v1/things/${n % 10_000}`,
      api: `api${n % 20}`,
      route: `api${n % 20}/${n % 3}`,
      durationMs: Math.exp(Math.random() * 6),
      responseBytes: n % 5_000,
    })
  })
  return encodeRecords(records)
}

/** Queries as the pages of the console send them. */
const QUERIES: Readonly<Record<string, Partial<TotalsQuery>>> = {
  'total of a day': {},
  'status by quarter of an hour': { by: ['status'], everyMs: 900_000 },
  'by Api': { by: ['api'], groupsMax: 500 },
  'by consumer': { by: ['consumer'], groupsMax: 500 },
  'by path': { by: ['path'], groupsMax: 500 },
  'consumers of an Api': {
    by: ['consumer'],
    groupsMax: 500,
    filters: [{ field: 'api', isNot: false, type: 'equals', value: 'api3' }],
  },
  'routes of an Api by quarter of an hour': {
    by: ['route'],
    everyMs: 900_000,
    filters: [{ field: 'api', isNot: false, type: 'equals', value: 'api3' }],
  },
  'by address': { by: ['client'], groupsMax: 500 },
  'by host': { by: ['host'], groupsMax: 500 },
}

async function benchQueries(dir: string): Promise<void> {
  const endMs = Math.floor(Date.now() / DAY_MS) * DAY_MS
  await fill(dir, endMs - DAY_MS)
  const store = new StoreClient(storeOptions(dir), OBSERVERS)
  const day = { fromMs: endMs - DAY_MS + 1, toMs: endMs, filters: [], apis: null }
  for (const [name, query] of Object.entries(QUERIES)) {
    const asked: TotalsQuery = { ...day, by: [], everyMs: null, groupsMax: 5_000, ...query }
    await measured(store, name, () => store.call('totals', asked))
  }
  const failed = [{ field: 'status', isNot: false, type: 'between', from: 500, to: 599 }] as const
  await measured(store, 'the last 100 requests', () =>
    store.call('records', { ...day, limit: 100, before: null }),
  )
  await measured(store, 'the last 100 failed requests', () =>
    store.call('records', { ...day, filters: failed, limit: 100, before: null }),
  )
  await store.close()
}

async function measured(
  store: StoreClient,
  name: string,
  work: () => Promise<unknown>,
): Promise<void> {
  await work()
  const before = cpuMs(store)
  await work()
  const seconds = (cpuMs(store) - before) / 1_000
  printFigure({
    bench: 'analytics',
    records: RECORDS,
    query: name,
    seconds,
    storeMiB: peakMiB(store),
  })
}

/** Generates the files of a busy day in SQL. Sending that many records would take minutes. */
export async function fill(dir: string, fromMs: number, pathsPerApi = 100): Promise<void> {
  await (await RecordStore.open(storeOptions(dir))).close()
  const instance = await DuckDBInstance.create(join(dir, 'live.duckdb'), {
    preserve_insertion_order: 'false',
  })
  const connection = await instance.connect()
  for (let file = 1; file <= FILES; file++)
    await fillFile(connection, { dir, file, fromMs, pathsPerApi })
  connection.closeSync()
  instance.closeSync()
}

async function fillFile(
  connection: DuckDBConnection,
  {
    dir,
    file,
    fromMs,
    pathsPerApi,
  }: { dir: string; file: number; fromMs: number; pathsPerApi: number },
): Promise<void> {
  const count = RECORDS / FILES
  const startMs = fromMs + ((file - 1) * DAY_MS) / FILES
  const path = join(dir, `records-${file}.parquet`)
  await connection.run(`COPY (
    SELECT live.* REPLACE (
      (${startMs} + i * ${DAY_MS / FILES} // ${count})::BIGINT AS "time",
      'gw' || i % 3 AS gateway, md5(i::VARCHAR) AS "requestId", 'GET' AS method,
      '10.1.' || hash(i) % 100 || '.' || i % 251 AS client,
      'shop-' || floor(pow(random(), 3) * 500)::INTEGER AS consumer,
      '/api' || hash(i) % 200 || '/things/' || hash(i + ${file * count + 1}) % ${pathsPerApi} AS path,
      'default' AS "group", 'api.example.com' AS host, 'https' AS scheme, 'key-1' AS credential,
      if(i % 50 = 0, 502, 200) AS status, if(i % 50 = 0, 'UPSTREAM_UNREACHABLE', NULL) AS code,
      'api' || hash(i) % 200 AS api, 'api' || hash(i) % 200 || '/' || i % 3 AS route,
      i % 100 AS "requestBytes", i % 5000 AS "responseBytes",
      exp(random() * 6) AS "durationMs", floor(random() * 75)::INTEGER AS bucket)
    FROM range(${count}) AS rows(i) LEFT JOIN live ON FALSE
  ) TO '${path}' (${CLOSED_FILE_SQL})`)
  const records = `read_parquet('${path}')`
  await connection.run(`INSERT INTO files (id, from_ms, to_ms, records, bytes, has_totals, checksum, columns)
    SELECT nextval('file_ids'), min("time"), max("time"), count(*), 1, FALSE,
      ${await computeChecksum(path)}, '${Object.keys(RECORD_COLUMNS).join()}' FROM ${records}`)
  await rollUp(connection, { file, records: count, source: records })
}

function cpuMs({ pid }: StoreClient): number {
  const [, rest = ''] = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')
  const fields = rest.split(' ')
  return ((Number(fields[11]) + Number(fields[12])) * 1_000) / TICKS_A_SECOND
}

function peakMiB({ pid }: StoreClient): number {
  const [, kib] = /VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8')) ?? []
  return Math.round(Number(kib) / 1_024)
}
