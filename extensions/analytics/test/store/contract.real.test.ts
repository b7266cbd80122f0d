// Goal: DuckDB and ClickHouse give the same results for the same records. Method: each store in its process, as a node uses it, compared
// with a plain implementation in this file.
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { DuckDBInstance } from '@duckdb/node-api'
import * as fc from 'fast-check'
import { afterEach, describe, expect, test, type TestContext } from 'vitest'
import { csvRecords } from '#cli/consumers/import/csv.ts'
import { parseFilter } from '../../api/selection.ts'
import { mergeTotals } from '../../store/merge-totals.ts'
import type { StoreOptions } from '../../store/protocol.ts'
import type { Scan } from '../../store/scans.ts'
import { StoreClient } from '../../store/store-client.ts'
import {
  STORED_FIELDS,
  type Filter,
  type RecordsQuery,
  type Selection,
  type TotalsQuery,
} from '../../store/traffic-query.ts'
import { Networks } from '#shared/addresses/networks.ts'
import { Alarms } from '#shared/base/alarms.ts'
import { SILENT } from '#shared/base/logger.ts'
import { runInSlices } from '#shared/process/slices.ts'
import { type AccessRecord } from '#shared/records/access-record.ts'
import { encodeRecords } from '#shared/records/codec.ts'
import { sharedServer } from '#test/servers/shared-server.ts'
import { accessRecord, type WithFields } from '#test/shared/records/access-record.ts'
import { newDatabase } from '../clickhouse/support.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { storeOptions } from './store-options.ts'

const HOUR_MS = 3_600_000
/** A recent midnight in UTC. Records are on both sides of it. */
const START = (Math.floor(Date.now() / (24 * HOUR_MS)) - 2) * 24 * HOUR_MS
const ALL: Selection = { fromMs: 0, toMs: Number.MAX_SAFE_INTEGER, filters: [], apis: null }
const ODD = [
  ...String.raw`a\b \N \ ' " '); -- {v0:String} $v0 % _ a.c (x [ ^$ a|b ü 😀 NULL a,b`.split(' '),
  ...'a\tb;a\nb;a\r;a\0b;a\u2028b; a ;abc'.split(';'),
]

const server = sharedServer('clickhouse')
let dir = ''
let store: StoreClient
let ids = 0

afterEach(async () => {
  if (dir === '') return
  await store.close()
  dir = ''
})

type Given = WithFields<AccessRecord>

/** A batch with an id may be a repeat. */
function add(records: readonly Given[], id?: string): Promise<null> {
  const bytes = encodeRecords(records.map((each) => accessRecord({ time: START, ...each })))
  return store.call('add', {
    id: id ?? `b${++ids}`,
    gateway: 'gw1',
    isRepeat: id !== undefined,
    doubt: null,
    bytes,
  })
}

async function totals(query: Partial<TotalsQuery> = {}) {
  const asked = { ...ALL, by: [], everyMs: null, groupsMax: 1_000, ...query }
  return (await runInSlices(mergeTotals([await store.call('totals', asked)], asked))).rows
}

function records(query: Partial<RecordsQuery> = {}) {
  return store.call('records', { ...ALL, limit: 1_000, before: null, ...query })
}

async function scanned(scan: Scan): Promise<{ id: number; requests: number; rows: unknown[][] }> {
  const { id, requests, rows: count } = await store.call('scan', scan)
  const rows: unknown[][] = []
  while (rows.length < count)
    rows.push(
      ...(JSON.parse(await store.call('readScan', { id, from: rows.length })) as unknown[][]),
    )
  return { id, requests, rows }
}

function filterOf(text: string): Filter {
  const filter = parseFilter(text)
  if (typeof filter === 'string') throw new Error(filter)
  return filter
}

const oneOf = fc.constantFrom
const anyTime = fc.oneof(
  fc.integer({ min: START - 2 * HOUR_MS, max: START + 2 * HOUR_MS }),
  fc.integer({ min: -720, max: 720 }).map((slot) => START + slot * 10_000),
  fc.integer({ min: -8, max: 8 }).map((slot) => START + slot * 900_000),
)
const anyRecord = fc.record({
  time: anyTime,
  api: oneOf('a', 'b', 'c', null),
  consumer: oneOf('ada', 'bob', null),
  status: oneOf(200, 200, 404, 503),
  code: oneOf(null, null, 'UPSTREAM_TIMEOUT'),
  method: oneOf('GET', 'POST'),
  path: oneOf('/v1/Pets', '/v1/pets/7', '/v2', ''),
  client: oneOf('10.1.2.3', '10.200.0.1', '110.1.2.3', '2001:db8::1', '::1', 'unix'),
  requestBytes: fc.nat(2 ** 31 - 1),
  durationMs: fc
    .oneof(oneOf(0, 1_000), fc.nat(100_000), fc.nat(60_000_000))
    .map((us) => us / 1_000),
  upstreamMs: oneOf(null, 2.5),
})
const FILTERS =
  `api:a api: consumer:ada consumer: status:404 status:5xx status:200-404 status:<=200 durationMs:>=50.5 upstreamMs:2.5
  upstreamMs: code:* method:GET path: path:/v1/p* path:*S path:/v2 client:10.0.0.0/8 client:10.0.0.0/9 client:0.0.0.0/0
  client:2001:db8::/32 client:::/0`.split(/\s+/)
const anyQuery = fc.record({
  range: fc.oneof(fc.tuple(anyTime, anyTime), fc.constant([ALL.fromMs, ALL.toMs])),
  filters: fc.array(
    fc.tuple(oneOf('', '!'), oneOf(...FILTERS)).map((parts) => filterOf(parts.join(''))),
    { maxLength: 2 },
  ),
  apis: fc.option(
    fc.uniqueArray(
      fc.record({ name: oneOf('a', 'b'), sinceMs: fc.oneof(fc.constant(0), anyTime) }),
      { selector: ({ name }) => name },
    ),
    { freq: 2 },
  ),
  by: fc.subarray(['api', 'status', 'consumer', 'method', 'path'], { maxLength: 2 }),
  everyMs: oneOf(null, null, 7_000, 10_000, 60_000, 900_000, HOUR_MS, 7 * HOUR_MS, 168 * HOUR_MS),
})

type Row = Readonly<Record<string, string | number | null>>

function holds(filter: Filter, value: string | number | null): boolean {
  if (filter.type === 'equals')
    return filter.value === null ? (value ?? '') === '' : value === filter.value
  if (value === null) return false
  if (filter.type === 'between')
    return Number(value) >= (filter.from ?? 0) && Number(value) <= (filter.to ?? Infinity)
  const text = String(value)
  if (filter.type === 'matches')
    return new RegExp(`^${filter.pattern.replaceAll('*', '.*')}$`, 'i').test(text)
  return (
    text.includes(':') === filter.network.includes(':') &&
    new Networks([filter.network]).hasText(text)
  )
}

function isSelected(record: Row, { fromMs, toMs, filters, apis }: Selection): boolean {
  const time = Number(record['time'])
  const isVisible =
    apis?.some(({ name, sinceMs }) => name === record['api'] && time >= sinceMs) ?? true
  const isMatch = filters.every((each) => holds(each, record[each.field] ?? null) !== each.isNot)
  return time >= fromMs && time < toMs && isVisible && isMatch
}

/** Compares the totals of a query with those that follow from the records. */
async function expectTotals(
  all: readonly Row[],
  query: Omit<TotalsQuery, 'groupsMax'>,
): Promise<void> {
  const { by, everyMs } = query
  const keyOf = (row: Row, timeMs: number): string =>
    JSON.stringify([
      everyMs === null ? 0 : timeMs - (timeMs % everyMs),
      ...by.map((field) => row[field]),
    ])
  const selected = all.filter((record) => isSelected(record, query))
  const groups = Map.groupBy(selected, (record) => keyOf(record, Number(record['time'])))
  const rows = await totals(query)
  const found = new Map(rows.map((row) => [keyOf(row, Date.parse(String(row['time']))), row]))
  expect([...found.keys()].toSorted()).toEqual([...groups.keys()].toSorted())
  for (const [key, group] of groups) {
    const row = found.get(key) ?? {}
    const isError = ({ status, code }: Row) =>
      Number(status) >= 500 || (code !== null && status === 200)
    expect([row['requests'], row['errors'], row['requestBytes'], row['responseBytes']]).toEqual([
      group.length,
      group.filter(isError).length,
      group.reduce((sum, each) => sum + Number(each['requestBytes']), 0),
      512 * group.length,
    ])
    const durations = group
      .map((each) => Math.max(0.001, Number(each['durationMs'])))
      .toSorted((a, b) => a - b)
    for (const percent of [50, 95, 99]) {
      const exact = durations[Math.ceil((percent / 100) * durations.length) - 1] ?? 0
      expect(Math.abs(Number(row[`p${percent}Ms`]) / exact - 1)).toBeLessThan(0.05)
    }
  }
}

describe.for(['DuckDB', 'ClickHouse'])('%s', (name) => {
  async function open(context: TestContext, options: Partial<StoreOptions> = {}): Promise<void> {
    const clickhouse = name === 'ClickHouse' ? newDatabase(server.of(context)) : null
    dir = temporaryFolder()
    const observers = { logger: SILENT, alarms: new Alarms(SILENT, Date.now) }
    store = new StoreClient(storeOptions(dir, { clickhouse, ...options }), observers)
  }

  test('random queries count random records, also after repeats and after a consumer is forgotten', async (context) => {
    await open(context)
    let all: readonly Row[] = fc.sample(anyRecord, 1_500)
    for (const round of [0, 1, 2, 0, 2])
      await add(all.slice(round * 500, (round + 1) * 500), `r${round}`)
    const compare = (numRuns: number) =>
      fc.assert(
        fc.asyncProperty(anyQuery, ({ range, ...rest }) =>
          expectTotals(all, { ...rest, fromMs: Math.min(...range), toMs: Math.max(...range) + 1 }),
        ),
        { numRuns, endOnFailure: true },
      )
    await compare(40)
    for (const text of FILTERS)
      await expectTotals(all, { ...ALL, filters: [filterOf(text)], by: [], everyMs: null })
    for (const untilMs of [START + 1_234, START + 1_234, START - HOUR_MS, START + HOUR_MS + 1])
      await store.call('forget', { consumer: 'ada', untilMs })
    const late = fc.sample(anyRecord, 100)
    await add(late)
    all = [...all, ...late].filter(
      ({ consumer, time }) => consumer !== 'ada' || Number(time) > START + HOUR_MS,
    )
    for (const field of ['api', 'consumer', 'method', 'path'])
      await expectTotals(all, { ...ALL, by: [field], everyMs: HOUR_MS })
    await compare(15)
    expect(await totals()).toMatchObject([{ requests: all.length }])
  })

  test(
    'batches with equal records count separately, and a claimed batch is never accepted',
    { tags: ['smoke'] },
    async (context) => {
      await open(context)
      await add([{}], 'one')
      await add([{}], 'two')
      expect([await store.call('claim', 'one'), await store.call('claim', 'three')]).toEqual([
        true,
        false,
      ])
      await add([{}], 'three')
      expect(await totals()).toMatchObject([{ requests: 2 }])
      expect(await records()).toHaveLength(2)
      const damaged = {
        id: 'x',
        gateway: 'gw1',
        isRepeat: false,
        doubt: null,
        bytes: Buffer.from('x'),
      }
      await expect(store.call('add', damaged)).rejects.toMatchObject({ code: 'INVALID_REQUEST' })
    },
  )

  test('odd texts are stored, found and forgotten as they are', async (context) => {
    await open(context)
    await add(ODD.map((text) => ({ userAgent: text, consumer: text })))
    const agents = async (filter: Filter) =>
      (await records({ filters: [filter] })).map(({ userAgent }) => userAgent)
    for (const text of ODD) {
      expect(await agents(filterOf(`userAgent:${text}`))).toEqual([text])
      const ending = ODD.filter((each) => each.toLowerCase().endsWith(text.toLowerCase()))
      expect(new Set(await agents(filterOf(`userAgent:*${text}`)))).toEqual(new Set(ending))
    }
    expect(await agents(filterOf('userAgent:Ü*'))).toEqual(['ü'])
    expect(await agents(filterOf('userAgent:a*b'))).toHaveLength(
      ODD.filter((text) => /^a.*b$/s.test(text)).length,
    )
    await store.call('forget', { consumer: "');", untilMs: START + 1 })
    const left = (await totals({ by: ['consumer'] })).map(({ consumer }) => consumer)
    expect(new Set(left)).toEqual(new Set(ODD.filter((text) => text !== "');")))
  })

  test('texts are truncated, addresses shortened and fields omitted', async (context) => {
    await open(context, { shortensAddresses: true, omits: ['path', 'userAgent'] })
    await add([
      { time: START + 2, client: '10.1.2.3', referer: 'x'.repeat(600) },
      { time: START + 1, client: '2001:db8:1:2::3', referer: `${'x'.repeat(511)}😀` },
      { client: 'unix' },
    ])
    expect(await records()).toMatchObject([
      { client: '10.1.2.0', path: null, userAgent: null, referer: 'x'.repeat(512) },
      { client: '2001:db8:1::', referer: `${'x'.repeat(511)}\ufffd` },
      { client: 'unix' },
    ])
  })

  test('pages of records are complete, newest first, and do not overlap', async (context) => {
    await open(context)
    const given = [null, 'a', 'b', 'c'].flatMap((requestId) =>
      [0, 1].map((ms) => ({ time: START + ms, requestId })),
    )
    await add(given)
    const first = await records({ limit: 3 })
    expect(first[0]).toEqual({
      ...accessRecord({ time: START + 1, requestId: 'c' }),
      country: null,
    })
    const rest = await records({ before: { timeMs: START + 1, requestId: 'a' } })
    expect(
      [...first, ...rest]
        .map(({ time, requestId }) => `${Number(time) - START}${requestId ?? ''}`)
        .join(),
    ).toBe('1c,1b,1a,1,0c,0b,0a,0')
  })

  test('the largest groups are returned, and a team may have 20,000 APIs', async (context) => {
    await open(context)
    await add(['a', 'b', 'b', null, null, null, 'api-19999'].map((api) => ({ api })))
    const query = { ...ALL, by: ['api'], everyMs: null }
    expect(await totals({ ...query, groupsMax: 2 })).toMatchObject([
      { api: null, requests: 3 },
      { api: 'b' },
    ])
    expect((await store.call('totals', { ...query, groupsMax: 3 })).hasMore).toBe(true)
    expect((await store.call('totals', { ...query, groupsMax: 4 })).hasMore).toBe(false)
    const apis = Array.from({ length: 20_000 }, (_, at) => ({ name: `api-${at}`, sinceMs: 0 }))
    expect(await totals({ apis })).toMatchObject([{ requests: 1 }])
  })

  test('the numbers of plugins are added up where they apply', async (context) => {
    await open(context)
    const call = { api: 'chat', model: 'm', inputTokens: 10, cost: 0.25 }
    await add([
      {},
      { ...call, firstTokenMs: 100 },
      call,
      { ...call, consumer: 'bob', firstTokenMs: 9 },
    ])
    await store.call('forget', { consumer: 'bob', untilMs: START + 1 })
    for (const by of [['api'], ['api', 'path']]) {
      const [chat, other] = await totals({ by })
      expect(chat).toMatchObject({ inputTokens: 20, outputTokens: 0, cost: 0.5 })
      expect(Math.abs(Number(chat?.['firstTokenP50Ms']) - 100)).toBeLessThan(5)
      expect(other).not.toHaveProperty('cost')
    }
  })

  test('exports have all fields, oldest first, and CSV defuses formulas', async (context) => {
    await open(context)
    const given = [
      { time: START + 1_001, userAgent: '=1+1;@x\t-2', cost: 0.5 },
      { userAgent: 'a,"b"\n' },
    ]
    await add([...given, { api: 'other' }])
    const exported = async (format: 'csv' | 'jsonl' | 'parquet'): Promise<string> => {
      const path = join(dir, `export-${format}`)
      await store.call('export', {
        ...ALL,
        filters: [filterOf('api:petstore')],
        format,
        path,
        parts: [],
      })
      return path
    }
    const times = [START, START + 1_001].map((ms) => new Date(ms).toISOString())
    const lines = (await readFile(await exported('jsonl'), 'utf8')).trim().split('\n')
    expect(lines.map((line) => JSON.parse(line) as unknown)).toMatchObject(
      given.toReversed().map((each, at) => ({ ...accessRecord(each), time: times[at] })),
    )
    const [head = [], ...rows] = csvRecords(await readFile(await exported('csv'), 'utf8')).map(
      ({ cells }) => cells,
    )
    expect(head).toEqual(STORED_FIELDS.map((field) => field.name))
    expect(
      rows.map((row) =>
        ['time', 'userAgent', 'code', 'status'].map((field) => row[head.indexOf(field)]),
      ),
    ).toEqual([
      [times[0], 'a,"b"\n', '', '200'],
      [times[1], "'=1+1;'@x\t'-2", '', '200'],
    ])
    const reader = await (await DuckDBInstance.create()).connect()
    const read = await reader.runAndReadAll(
      `SELECT epoch_ms(time)::DOUBLE, "userAgent", code FROM read_parquet('${await exported('parquet')}')`,
    )
    reader.closeSync()
    expect(read.getRows()).toEqual([
      [START, 'a,"b"\n', null],
      [START + 1_001, '=1+1;@x\t-2', null],
    ])
  })

  test('scans find distinct requests, their callers, and the last use of keys', async (context) => {
    await open(context)
    const many = Array.from({ length: 22_000 }, (_, at) => ({ path: `/pets/${at}` }))
    for (let at = 0; at < many.length; at += 5_500) await add(many.slice(at, at + 5_500))
    await add([
      {
        path: '/pets/0',
        time: START + HOUR_MS,
        consumer: 'bob',
        status: 401,
        code: 'KEY_INVALID',
        requestBytes: 9,
      },
      { path: '/lost', api: null, code: 'NOT_FOUND', consumer: null },
      { path: '/bad', api: null, code: 'BAD_REQUEST', consumer: null },
    ])
    const paths = await scanned({ ...ALL, type: 'paths' })
    expect([paths.requests, paths.rows.length]).toEqual([22_002, 22_001])
    expect(paths.rows).toContainEqual([
      1,
      'default',
      null,
      'api.example.com',
      'GET',
      '/lost',
      null,
      null,
    ])
    const classes = Int32Array.from(paths.rows, (row) =>
      row[5] === '/lost' ? -1 : row[5] === '/pets/0' ? 7 : 3,
    )
    const how = {
      paths: paths.id,
      classes,
      recordedApis: ['petstore'],
      byClient: true,
      slotMs: 60_000,
    }
    const callers = await scanned({ ...ALL, ...how, type: 'callers' })
    expect(callers.requests).toBe(22_001)
    expect(
      callers.rows.filter((row) => row[1] === 7).toSorted((a, b) => Number(a[5]) - Number(b[5])),
    ).toEqual([
      [1, 7, 'ada', 'main', 'https', 0, '10.1.2.3', 'gw1', START, START, 0, 0],
      [
        1,
        7,
        'bob',
        'main',
        'https',
        401,
        '10.1.2.3',
        'gw1',
        START + HOUR_MS,
        START + HOUR_MS,
        9,
        9,
      ],
    ])
    await store.call('dropScan', paths.id)
    await store.call('forget', { consumer: 'ada', untilMs: START + 1 })
    expect((await scanned({ ...ALL, type: 'keys' })).rows).toEqual([
      [0, 'bob', 'main', START + HOUR_MS],
    ])
  })
})
