// @module-tag slow
import { readdir, readFile, rm, utimes, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { csvRecords } from '#cli/consumers/import/csv.ts'
import { RecordStore } from '../../store/record-store.ts'
import { parseFilter } from '../../api/selection.ts'
import { mergeTotals } from '../../store/merge-totals.ts'
import type { TotalsQuery } from '../../store/traffic-query.ts'
import type { AccessRecord } from '#shared/records/access-record.ts'
import { runInSlices } from '#shared/process/slices.ts'
import { encodeRecords } from '#shared/records/codec.ts'
import { temporaryFolder } from '#test/kit/folders.ts'
import { countryDatabase } from '#test/kit/country-database.ts'
import { storeOptions } from './store-options.ts'
import { accessRecord, type WithFields } from '#test/shared/records/access-record.ts'

const NOON = Date.UTC(2026, 0, 31, 12)
const ALL: TotalsQuery = {
  fromMs: 0,
  toMs: Number.MAX_SAFE_INTEGER,
  filters: [],
  apis: null,
  by: [],
  everyMs: null,
  groupsMax: 100,
}

let dir: string
let store: RecordStore
let ids = 0

beforeEach(async () => {
  dir = temporaryFolder()
  store = await RecordStore.open(storeOptions(dir))
})
afterEach(async () => {
  await store.close()
})

function add(records: readonly WithFields<AccessRecord>[], id = `b${++ids}`, isRepeat = false) {
  const bytes = encodeRecords(records.map(accessRecord))
  return store.add({ id, gateway: 'gw1', isRepeat, doubt: null, bytes })
}

async function totals(query: Partial<TotalsQuery> = {}) {
  const asked = { ...ALL, ...query }
  return (await runInSlices(mergeTotals([await store.totals(asked)], asked))).rows
}

async function count(filter: string) {
  const parsed = parseFilter(filter)
  if (typeof parsed === 'string') throw new Error(parsed)
  const [row] = await totals({ filters: [parsed] })
  return row?.['requests'] ?? 0
}

test('records are counted by group and time slot, with percentiles', async () => {
  await add([
    ...Array.from({ length: 98 }, (_, at) => ({ time: NOON + at, durationMs: 10 })),
    { time: NOON + 60_000, durationMs: 500, status: 502, code: 'UPSTREAM_UNREACHABLE' },
    { time: NOON + 60_001, durationMs: 1_000, code: 'UPSTREAM_TIMEOUT', requestBytes: 7 },
  ])
  const [all] = await totals()
  expect(all).toMatchObject({ requests: 100, errors: 2, requestBytes: 7, responseBytes: 51_200 })
  expect(Number(all?.['p50Ms']) / 10).toBeCloseTo(1, 1)
  expect(Number(all?.['p99Ms']) / 500).toBeCloseTo(1, 1)
  expect(await totals({ everyMs: 60_000, by: ['status'] })).toMatchObject([
    { time: '2026-01-31T12:00:00.000Z', status: 200, requests: 98 },
    { time: '2026-01-31T12:01:00.000Z', status: 200, requests: 1, errors: 1 },
    { time: '2026-01-31T12:01:00.000Z', status: 502, requests: 1, errors: 1 },
  ])
})

test('only the largest groups are shown, in all their time slots', async () => {
  await add([
    { api: 'a' },
    { api: 'b' },
    { api: 'b', time: NOON + 60_000 },
    { api: null },
    { api: null },
    { api: null },
  ])
  const query = { ...ALL, by: ['api'] as const, groupsMax: 2 }
  const part = await store.totals(query)
  expect(part.hasMore).toBe(true)
  expect((await runInSlices(mergeTotals([part, part], query))).rows).toMatchObject([
    { api: null, requests: 6 },
    { api: 'b', requests: 4 },
  ])
  expect(await totals({ by: ['api'], groupsMax: 2, everyMs: 60_000 })).toHaveLength(3)
})

test('filters select by value, pattern, range and network', async () => {
  await add([
    { client: '10.1.2.3', path: '/v1/pets', durationMs: 5, consumer: 'ada' },
    { client: '10.200.2.3', path: '/v1/pets/7', durationMs: 50, consumer: null },
    { client: '2001:db8::7', path: '/v2/100%', durationMs: 500, userAgent: 'Mozilla/5.0' },
  ])
  expect(await count('path:/v1/pets')).toBe(1)
  expect(await count('!path:/v1/pets')).toBe(2)
  expect(await count('consumer:')).toBe(1)
  expect(await count('!consumer:ada')).toBe(1)
  expect(await count('path:/v1/*')).toBe(2)
  expect(await count('path:*0%')).toBe(1)
  expect(await count('path:/v_/*')).toBe(0)
  expect(await count('userAgent:*mozilla*')).toBe(1)
  expect(await count('durationMs:>=50')).toBe(2)
  expect(await count('client:10.0.0.0/8')).toBe(2)
  expect(await count('client:10.128.0.0/9')).toBe(1)
  expect(await count('client:2001:db8::/32')).toBe(1)
  expect(await count('client:0.0.0.0/0')).toBe(2)
})

test('a caller who may see some APIs sees their records only, from their beginning on', async () => {
  await add([{ api: 'a' }, { api: 'a', time: NOON + 10 }, { api: 'b' }, { api: null }])
  const apis = [{ name: 'a', sinceMs: 0 }]
  expect(await totals({ by: ['api'], apis })).toMatchObject([{ api: 'a', requests: 2 }])
  expect(await totals({ apis: [{ name: 'a', sinceMs: NOON + 5 }] })).toMatchObject([
    { requests: 1 },
  ])
  expect(await totals({ apis: [] })).toEqual([])
})

test('individual records are listed newest first, page by page', async () => {
  await add([
    { path: '/1', requestId: 'a' },
    { path: '/2', requestId: 'b' },
    { path: '/3', requestId: 'c', time: NOON + 1 },
  ])
  const first = await store.records({ ...ALL, limit: 2, before: null })
  expect(first.map(({ path }) => path)).toEqual(['/3', '/2'])
  expect(first[0]).toEqual({
    ...accessRecord({ path: '/3', requestId: 'c', time: NOON + 1 }),
    country: null,
  })
  const rest = await store.records({
    ...ALL,
    limit: 2,
    before: { timeMs: NOON, requestId: 'b' },
  })
  expect(rest.map(({ path }) => path)).toEqual(['/1'])
})

test('a repeated batch counts once, also after a restart', async () => {
  await Promise.all([add([{}], 'same'), add([{}], 'same'), add([{}, {}], 'other')])
  await store.close()
  store = await RecordStore.open(storeOptions(dir))
  await add([{}], 'same', true)
  expect(await totals()).toMatchObject([{ requests: 3 }])
})

test('a pattern with many stars takes no longer than others', async () => {
  await add([{ path: `/${'a'.repeat(500)}` }])
  expect(await count(`path:/${'*a'.repeat(20)}*b`)).toBe(0)
  expect(await count(`path:/${'*a'.repeat(20)}`)).toBe(1)
  expect(await count('path:/(a+)+*')).toBe(0)
})

test('requests with long texts stop neither queries, nor exports, nor the end of an hour', async () => {
  const long = (at: number): string => `${at}/`.padEnd(2_000, 'x')
  for (let from = 0; from < 8_000; from += 800) {
    const records = Array.from({ length: 800 }, (_, at) => {
      const text = long(from + at)
      return { path: text, query: text, referer: text, userAgent: text }
    })
    await add(records)
  }
  const look = async (): Promise<void> => {
    const shown = await store.records({ ...ALL, limit: 1_000, before: null })
    expect(shown).toHaveLength(1_000)
    expect(String(shown[0]?.path)).toHaveLength(512)
    await store.export({ ...ALL, format: 'csv', path: join(dir, 'all'), parts: [] })
  }
  await look()
  await store.maintain(Date.now() + HOUR)
  await look()
})

test('a batch that the store cannot accept does not block others', async () => {
  const wild = add([{ status: 2 ** 40 }])
  const good = add([{}])
  await expect(wild).rejects.toThrow('out of int32 range')
  await good
  expect(await totals()).toMatchObject([{ requests: 1 }])
})

test('a gateway can submit records only under its own name', async () => {
  await add([{ gateway: 'gw2' }])
  expect(await totals({ by: ['gateway'] })).toMatchObject([{ gateway: 'gw1', requests: 1 }])
})

test('a damaged batch is refused, and the others are stored', async () => {
  const damaged = store.add({
    id: 'x',
    gateway: 'gw1',
    isRepeat: false,
    doubt: null,
    bytes: Buffer.from('no records'),
  })
  const good = add([{}])
  await expect(damaged).rejects.toMatchObject({ code: 'INVALID_REQUEST' })
  await good
  expect(await totals()).toMatchObject([{ requests: 1 }])
})

const HOUR = 3_600_000

test('a full hour becomes a file, and counts once with the live table', async () => {
  await add([
    { api: 'a', consumer: 'ada' },
    { api: 'b', durationMs: 100 },
  ])
  await add([{ api: 'a', time: NOON + 5, requestId: 'z' }], 'same')
  await store.maintain(Date.now() + HOUR)
  expect(await readdir(dir)).toContain('records-1.parquet')
  await add([{ api: 'a', time: NOON + HOUR }])
  await add([{}], 'same', true)
  const expected = [
    { api: 'a', requests: 3 },
    { api: 'b', requests: 1 },
  ]
  // By a rollup, by the records, and by both.
  expect(await totals({ by: ['api'] })).toMatchObject(expected)
  expect(await totals({ by: ['api'], fromMs: NOON, toMs: NOON + 2 * HOUR })).toMatchObject(expected)
  expect(await totals({ by: ['api', 'path'] })).toMatchObject(expected)
  expect(await totals({ fromMs: NOON + 1 })).toMatchObject([{ requests: 2 }])
  expect(await totals({ by: ['consumer'], everyMs: HOUR })).toHaveLength(2)
  const newest = await store.records({ ...ALL, limit: 2, before: null })
  expect(newest.map(({ time }) => time)).toEqual([NOON + HOUR, NOON + 5])
  await store.close()
  store = await RecordStore.open(storeOptions(dir))
  expect(await totals({ by: ['api'] })).toMatchObject(expected)
})

test('the queries of the console return the same results as a plain count of the records', async () => {
  const records = Array.from({ length: 3_000 }, (_, n) =>
    accessRecord({
      time: NOON + n * 2_000,
      api: `api${n % 3}`,
      consumer: n % 4 === 0 ? null : `shop-${n % 7}`,
      path: `/things/${n % 40}`,
      client: `10.0.0.${n % 30}`,
      status: n % 10 === 0 ? 502 : 200,
      code: n % 10 === 0 ? 'UPSTREAM_UNREACHABLE' : null,
      durationMs: 1 + ((n * 37) % 900),
      responseBytes: n,
    }),
  )
  await add(records.slice(0, 2_000))
  await store.maintain(Date.now() + HOUR)
  await add(records.slice(2_000))
  const range = { fromMs: NOON - 1, toMs: NOON + 2 * HOUR }
  const inRange = records.filter(({ time }) => time < range.toMs)
  for (const by of ['status', 'code', 'api', 'consumer', 'path', 'client'] as const) {
    for (const everyMs of [null, 900_000, HOUR]) {
      const slotOf = (time: number): string =>
        everyMs === null ? '' : new Date(Math.floor(time / everyMs) * everyMs).toISOString()
      const expected = Map.groupBy(inRange, (each) => `${slotOf(each.time)} ${each[by]}`)
      const rows = await totals({ ...range, by: [by], everyMs })
      expect(rows).toHaveLength(expected.size)
      for (const row of rows) {
        const own = expected.get(`${row['time'] ?? ''} ${row[by]}`) ?? []
        const durations = own.map(({ durationMs }) => durationMs).toSorted((x, y) => x - y)
        const p95 = durations[Math.ceil(0.95 * durations.length) - 1] ?? 0
        const errors = own.filter(({ status }) => status >= 500).length
        const responseBytes = own.reduce((sum, each) => sum + each.responseBytes, 0)
        expect(row).toMatchObject({ requests: own.length, errors, responseBytes })
        expect(Math.abs(Number(row['p95Ms']) / p95 - 1)).toBeLessThan(0.05)
      }
    }
  }
})

test('a crash between a file and its table neither loses nor doubles records', async () => {
  await add([{}, {}])
  await store.close()
  // Leftovers of a crash: a file that is not registered yet, and an incomplete one.
  await writeFile(join(dir, 'records-1.parquet'), 'half')
  await writeFile(join(dir, 'records-2.parquet.part'), 'half')
  store = await RecordStore.open(storeOptions(dir))
  expect((await readdir(dir)).filter((name) => name.includes('parquet'))).toEqual([])
  expect(await totals()).toMatchObject([{ requests: 2 }])
})

test('old records are deleted by age and by size', async () => {
  for (const at of [1, 2, 3]) {
    await add([{ time: NOON + at * HOUR }])
    await store.maintain(Date.now() + at * HOUR)
  }
  await store.close()
  const keepMs = Date.now() - (NOON + 1.5 * HOUR)
  store = await RecordStore.open(storeOptions(dir, { keepMs }))
  await store.maintain(Date.now())
  expect(await totals()).toMatchObject([{ requests: 2 }])
  const { bytes } = store.report
  await store.close()
  store = await RecordStore.open(storeOptions(dir, { bytesMax: bytes - 1 }))
  await store.maintain(Date.now())
  expect(await totals()).toMatchObject([{ requests: 1 }])
})

test('the records of a forgotten consumer are deleted everywhere, including late ones', async () => {
  await add([{ consumer: 'ada' }, { consumer: 'bob' }, { consumer: null }])
  await store.maintain(Date.now() + HOUR)
  await add([{ consumer: 'ada' }, { consumer: 'bob' }])
  await store.forget({ consumer: 'ada', untilMs: NOON + 10 })
  await add([{ consumer: 'ada' }, { consumer: 'ada', time: NOON + 20 }])
  expect(await totals({ by: ['consumer'] })).toMatchObject([
    { consumer: 'bob', requests: 2 },
    { consumer: 'ada', requests: 1 },
    { consumer: null, requests: 1 },
  ])
  expect(await totals({ by: ['consumer', 'path'] })).toHaveLength(3)
})

test('caller input is never part of an SQL statement', async () => {
  const names = ['a$2b', "it's", 'zero\0', '$1']
  await add(names.map((consumer) => ({ consumer })))
  await store.maintain(Date.now() + HOUR)
  const path = join(dir, 'all')
  for (const consumer of names) {
    const filters = [{ field: 'consumer', isNot: false, type: 'equals', value: consumer }] as const
    await store.export({ ...ALL, filters, format: 'jsonl', path, parts: [] })
    expect(JSON.parse(await readFile(path, 'utf8'))).toMatchObject({ consumer })
    await store.forget({ consumer, untilMs: NOON + 10 })
  }
  expect(await totals()).toEqual([])
})

test('addresses are shortened and fields left out before anything is stored', async () => {
  await store.close()
  const options = { shortensAddresses: true, omits: ['userAgent', 'path'] as const }
  store = await RecordStore.open(storeOptions(dir, options))
  await add([{ client: '10.1.2.3' }, { client: '2001:db8:1:2::3', time: NOON + 1 }])
  expect(await store.records({ ...ALL, limit: 2, before: null })).toMatchObject([
    { client: '2001:db8:1::', userAgent: null, path: null },
    { client: '10.1.2.0', userAgent: null, path: null },
  ])
})

test('records get the country of the client, from a database that is read again when it changes', async () => {
  const countriesFile = join(dir, 'countries.mmdb')
  const write = async (database: Buffer, atSeconds: number): Promise<void> => {
    await writeFile(countriesFile, database)
    await utimes(countriesFile, atSeconds, atSeconds)
  }
  await store.close()
  await write(countryDatabase({ '10.1.0.0/16': 'DE', '2001:db8::/32': 'FR' }), 1)
  store = await RecordStore.open(storeOptions(dir, { countriesFile, shortensAddresses: true }))
  const clients = ['10.1.2.3', '10.2.2.3', '2001:db8::7'].map((client) => ({ client }))
  await add(clients)
  const byCountry = async () => {
    const rows = await totals({ by: ['country'] })
    return Object.fromEntries(rows.map(({ country, requests }) => [String(country), requests]))
  }
  expect(await byCountry()).toEqual({ DE: 1, FR: 1, null: 1 })
  // An IPv6 address with the same leading bits as an IPv4 address in this database.
  await write(countryDatabase({ '10.0.0.0/8': 'AT', '32.0.0.0/8': 'US' }, 4), 2)
  await store.maintain(Date.now())
  await add(clients)
  expect(await byCountry()).toEqual({ DE: 1, FR: 1, AT: 2, null: 2 })
  expect(await count('country:AT')).toBe(2)
})

test('records are exported, with the parts of other nodes, the oldest first', async () => {
  await add([{ time: NOON + 7, path: "/it's" }])
  await store.maintain(Date.now() + HOUR)
  await add([{ time: NOON + 1, path: '/b,"c"' }, { path: '/not' }])
  const part = join(dir, 'part')
  const filters = [parseFilter('path:/not')].filter((each) => typeof each !== 'string')
  await store.export({ ...ALL, filters, format: 'partial', path: part, parts: [] })
  const selection = { ...ALL, filters: filters.map((each) => ({ ...each, isNot: true })) }
  const exported = async (format: 'csv' | 'jsonl' | 'parquet'): Promise<string> => {
    const path = join(dir, format)
    await store.export({ ...selection, format, path, parts: [part] })
    return readFile(path, 'utf8')
  }
  const lines = (await exported('jsonl')).trim().split('\n')
  expect(lines.map((line) => JSON.parse(line))).toMatchObject([
    { time: '2026-01-31T12:00:00.000Z', path: '/not', status: 200, code: null },
    { time: '2026-01-31T12:00:00.001Z', path: '/b,"c"' },
    { time: '2026-01-31T12:00:00.007Z', path: "/it's" },
  ])
  expect(await exported('csv')).toMatch(/^time,gateway,requestId.*\n2026-01-31T12:00:00.000Z,gw1,/)
  expect((await exported('parquet')).slice(0, 4)).toBe('PAR1')
})

test('CSV has no cell that a spreadsheet would run as a formula', async () => {
  const texts = ['=1+1', '+1', '-1', '@SUM(1)', 'a\t=1', ' =1', 'a;=1', 'a\n=1']
  await add(
    texts.map((text, at) => ({ time: NOON + at, userAgent: text, referer: text, query: 'a=-1' })),
  )
  const path = join(dir, 'csv')
  await store.export({ ...ALL, format: 'csv', path, parts: [] })
  const [head = [], ...rows] = [...csvRecords(await readFile(path, 'utf8'))].map(
    ({ cells }) => cells,
  )
  const column = (name: string) => rows.map((row) => row[head.indexOf(name)])
  const escaped = ["'=1+1", "'+1", "'-1", "'@SUM(1)", "a\t'=1", "' =1", "a;'=1", "a\n'=1"]
  expect([column('userAgent'), column('referer')]).toEqual([escaped, escaped])
  expect(new Set(column('query'))).toEqual(new Set(['a=-1']))
})

test('a batch that another node may have is counted until that node confirms it', async () => {
  const doubt = { gateway: 'gw1', nodes: ['n2'] }
  for (const id of ['here', 'there'])
    await store.add({
      id,
      gateway: 'gw1',
      isRepeat: false,
      doubt,
      bytes: encodeRecords([accessRecord({})]),
    })
  expect(await totals()).toMatchObject([{ requests: 2 }])
  await store.close()
  store = await RecordStore.open(storeOptions(dir))
  expect(await store.doubts()).toEqual([
    { id: 'here', ...doubt },
    { id: 'there', ...doubt },
  ])
  await store.settle({ id: 'here', keeps: true })
  await store.settle({ id: 'there', keeps: false })
  expect(await totals()).toMatchObject([{ requests: 1 }])
  expect(await store.doubts()).toEqual([])
})

test('a node that reports a batch as missing never accepts it afterwards', async () => {
  await add([{}], 'a')
  expect(await store.claim('a')).toBe(true)
  expect(await store.claim('b')).toBe(false)
  await add([{}], 'b')
  expect(await totals()).toMatchObject([{ requests: 1 }])
})

test('a node that reports a batch as missing keeps doing so, even after it has discarded one', async () => {
  // The first response may be lost. A yes would delete the only copy.
  for (const _attempt of [1, 2]) expect(await store.claim('never-here')).toBe(false)
  const doubt = { gateway: 'gw1', nodes: ['n2'] }
  const bytes = encodeRecords([accessRecord({})])
  await store.add({ id: 'elsewhere', gateway: 'gw1', isRepeat: false, doubt, bytes })
  expect(await store.claim('elsewhere')).toBe(true)
  await store.settle({ id: 'elsewhere', keeps: false })
  await store.close()
  store = await RecordStore.open(storeOptions(dir))
  expect(await store.claim('elsewhere')).toBe(false)
  expect(await store.claim('never-here')).toBe(false)
  await store.add({ id: 'elsewhere', gateway: 'gw1', isRepeat: true, doubt: null, bytes })
  expect(await totals()).toEqual([])
})

test.each([
  ['missing', (path: string) => rm(path)],
  ['empty', (path: string) => writeFile(path, '')],
  ['cut off', async (path: string) => writeFile(path, (await readFile(path)).subarray(0, 900))],
  [
    'overwritten in the middle',
    async (path: string) => writeFile(path, (await readFile(path)).fill(0xff, 100, 1_500)),
  ],
])('a closed file that is %s loses only its own records', async (_, damage) => {
  await add([{ time: NOON, path: '/lost' }])
  await store.maintain(Date.now() + HOUR)
  await add([{ time: NOON, path: '/kept' }])
  await store.maintain(Date.now() + 2 * HOUR)
  const [name = ''] = (await readdir(dir)).filter((each) => each.endsWith('.parquet')).toSorted()
  await damage(join(dir, name))
  expect(await listed()).toEqual(['/kept'])
  await store.forget({ consumer: 'nobody', untilMs: NOON })
  expect(await count('path:/kept')).toBe(1)
  expect(store.report).toMatchObject({ records: 1, deletedEarly: 1 })
})

test('closed files are counted again after an operator moves a damaged database away', async () => {
  await add([{ time: NOON, path: '/closed' }])
  await store.maintain(Date.now() + HOUR)
  await store.close()
  for (const name of await readdir(dir)) if (name.startsWith('live')) await rm(join(dir, name))
  store = await RecordStore.open(storeOptions(dir))
  expect([await listed(), await count('path:/closed')]).toEqual([['/closed'], 1])
  await add([{ time: NOON, path: '/new' }])
  await store.maintain(Date.now() + HOUR)
  expect(new Set(await listed())).toEqual(new Set(['/closed', '/new']))
})

async function listed(): Promise<readonly unknown[]> {
  const { fromMs, toMs, filters, apis } = ALL
  const found = await store.records({ fromMs, toMs, filters, apis, limit: 10, before: null })
  return found.map(({ path }) => path)
}

test('tokens, cost and the time to the first token are summed up from open and closed records', async () => {
  const call = { model: 'small', team: 'search', inputTokens: 30, outputTokens: 12, cost: 0.1 }
  await add([{ ...call, firstTokenMs: 200 }, { ...call, team: 'shop' }, {}])
  await store.maintain(Date.now() + HOUR)
  await add([{ ...call, firstTokenMs: 200 }, { ...call, firstTokenMs: 900 }, { api: 'other' }])
  const rows = await totals({ by: ['team'] })
  expect(rows).toMatchObject([
    { team: 'search', requests: 3, inputTokens: 90, outputTokens: 36, cost: 0.3 },
    { team: null, requests: 2 },
    { team: 'shop', inputTokens: 30, firstTokenP50Ms: null },
  ])
  expect(Number(rows[0]?.['firstTokenP50Ms']) / 200).toBeCloseTo(1, 1)
  expect(Number(rows[0]?.['firstTokenP95Ms']) / 900).toBeCloseTo(1, 1)
  expect(rows[1]).not.toHaveProperty('cost')
  // These are read from rollups.
  expect(await totals({ everyMs: 60_000 })).toMatchObject([{ requests: 6, cost: 0.4 }])
  expect(await totals({ by: ['api'] })).toMatchObject([{ inputTokens: 120 }, { api: 'other' }])
  expect(await count('firstTokenMs:>=500')).toBe(1)
})
