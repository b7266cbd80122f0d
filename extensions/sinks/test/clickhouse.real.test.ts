// Goal: ClickHouse has each record once. Method: a real server, queried over HTTP.
// @module-tag smoke
import { afterEach, expect, test, type TestContext } from 'vitest'
import type { ClickhouseDestination } from '../destination-schemas.ts'
import { sharedServer } from '#test/servers/shared-server.ts'
import { startTarget } from '#test/gateway/support/target.ts'
import { batchOf, manyRecords, openTestSink, type TestSender } from './support.ts'

const server = sharedServer('clickhouse')
const closing: (() => Promise<unknown>)[] = []

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

async function open(
  context: TestContext,
  place: Pick<ClickhouseDestination, 'table' | 'createTable'>,
): Promise<TestSender> {
  const { password = '', url = '', user } = server.of(context)
  const clickhouse = { url, username: user, password: { secret: 'ch' }, ...place }
  const sender = await openTestSink({ clickhouse }, { ch: password })
  closing.push(() => sender.close())
  return sender
}

async function query(context: TestContext, sql: string): Promise<string> {
  const { password = '', url = '', user = '' } = server.of(context)
  const headers = { 'x-clickhouse-user': user, 'x-clickhouse-key': password }
  const response = await fetch(url, { method: 'POST', headers, body: sql })
  const text = await response.text()
  expect({ status: response.status, text }).toMatchObject({ status: 200 })
  return text.trim()
}

test('a batch that is sent again adds no rows', async (context) => {
  const sender = await open(context, { table: 'repeated', createTable: true })
  const batch = batchOf({ path: '/a', upstreamMs: null }, { path: '/b\n"', consumer: null })
  await sender.deliver(batch)
  await sender.deliver(batch)
  await sender.deliver(batchOf({ path: '/c' }))
  const columns = 'path, consumer, toString(time), upstreamMs'
  const rows = await query(
    context,
    `SELECT ${columns} FROM repeated ORDER BY path FORMAT JSONCompactEachRow`,
  )
  expect(rows.split('\n').map((row) => JSON.parse(row) as unknown)).toEqual([
    ['/a', 'ada', '2026-12-23 07:01:02.345', null],
    ['/b\n"', null, '2026-12-23 07:01:02.345', 2.5],
    ['/c', 'ada', '2026-12-23 07:01:02.345', 2.5],
  ])
})

test('an insert asks for confirmation only after it is stored', async () => {
  const waits: (string | null)[] = []
  const target = await startTarget((request, response) => {
    const { searchParams } = new URL(request.url ?? '', 'http://clickhouse')
    if (searchParams.get('query')?.startsWith('INSERT'))
      waits.push(searchParams.get('wait_for_async_insert'))
    request.resume().on('end', () => response.end('path\tString\n'))
  })
  closing.push(() => target.close())
  const sender = await openTestSink({ clickhouse: { url: target.url, table: 'access' } })
  closing.push(() => sender.close())
  await sender.deliver(batchOf({ path: '/a' }))
  expect(waits).toEqual(['1'])
})

test('a row that the table cannot hold is found, counted and left out', async (context) => {
  await query(context, 'CREATE TABLE numbers (path UInt8) ENGINE = MergeTree ORDER BY path')
  const sender = await open(context, { table: 'numbers' })
  await sender.deliver(batchOf({ path: '1' }, { path: '2' }, { path: '/x' }, { path: '4' }))
  expect(await query(context, 'SELECT arraySort(groupArray(path)) FROM numbers')).toBe('[1,2,4]')
  expect(sender.refused).toMatchObject([{ records: 1 }])
})

test.for([
  ['enum', "team Enum('a')", 'a', 'b'],
  ['length', 'team FixedString(1)', 'a', 'ab'],
  ['decimal', 'team Decimal(2, 1)', '1', '123'],
  ['constraint', "team String, CONSTRAINT known CHECK team = 'a'", 'a', 'b'],
  ['null', 'team Nullable(String), copy String MATERIALIZED team', 'a', null],
] as const)(
  'a row that ClickHouse rejects with status 500 does not block the others: %s',
  async ([name, columns, good, bad], context) => {
    const table = `strict_${name}`
    await query(context, `CREATE TABLE ${table} (${columns}) ENGINE = MergeTree ORDER BY tuple()`)
    const sender = await open(context, { table })
    await sender.deliver(batchOf({ team: good }, { team: bad }, { team: good }))
    expect(await query(context, `SELECT count() FROM ${table}`)).toBe('2')
    expect(sender.refused).toMatchObject([{ records: 1 }])
  },
)

test('an overloaded table is not blamed on the records', async (context) => {
  const engine = 'MergeTree ORDER BY path SETTINGS parts_to_throw_insert = 1'
  await query(context, `CREATE TABLE busy (path String) ENGINE = ${engine}`)
  const sender = await open(context, { table: 'busy' })
  await sender.deliver(batchOf({}))
  await expect(sender.deliver(manyRecords(3))).rejects.toThrow(/^status 500: .*Too many parts/)
  expect(sender.refused).toEqual([])
})

test('a missing table is not blamed on the records', async (context) => {
  const sender = await open(context, { table: 'later' })
  await expect(sender.deliver(manyRecords(3))).rejects.toThrow(/later/)
  expect(sender.refused).toEqual([])
})

test('createTable adds the columns that a table lacks', async (context) => {
  await query(context, 'CREATE TABLE older (path String) ENGINE = MergeTree ORDER BY path')
  const sender = await open(context, { table: 'older', createTable: true })
  await sender.deliver(batchOf({ path: '/1', team: 'shop' }))
  expect(await query(context, 'SELECT path, team FROM older')).toBe('/1\tshop')
  expect(sender.warning()).toBeNull()
})

test('without createTable, the existing columns are written, with a warning until the others exist', async (context) => {
  await (await open(context, { table: 'fixed', createTable: true })).deliver(batchOf({}))
  await query(context, 'ALTER TABLE fixed DROP COLUMN team')
  const sender = await open(context, { table: 'fixed' })
  await sender.deliver(batchOf({ team: 'a' }))
  expect(sender.warning()).toMatch(/fixed lacks: team\. Add them/)
  await query(context, 'ALTER TABLE fixed ADD COLUMN team Nullable(String)')
  await sender.deliver(batchOf({ team: 'b' }))
  expect(await query(context, 'SELECT count(), groupArray(team) FROM fixed')).toBe("3\t['b']")
  expect(sender.warning()).toBeNull()
})
