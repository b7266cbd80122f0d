// Goal: PostgreSQL has each record once. Method: a real server, queried with its own client.
// @module-tag smoke
import { Client } from 'pg'
import { afterEach, expect, test, type TestContext } from 'vitest'
import type { PostgresDestination } from '../destination-schemas.ts'
import { sharedServer } from '#test/servers/shared-server.ts'
import { batchOf, manyRecords, openTestSink, type TestSender } from './support.ts'

const server = sharedServer('postgres')
const closing: (() => Promise<unknown>)[] = []

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

type Bench = {
  readonly database: Client
  readonly open: (place: Partial<PostgresDestination>) => Promise<TestSender>
  /** One column of the table, in the order of the paths. */
  readonly column: (table: string, name: string) => Promise<readonly unknown[]>
}

async function bench(context: TestContext): Promise<Bench> {
  const { password = '', port, url } = server.of(context)
  const database = new Client({ connectionString: url })
  await database.connect()
  closing.push(() => database.end())
  return {
    database,
    async open(place) {
      const postgres = {
        url: `postgres://postgres@127.0.0.1:${port}/postgres`,
        password: { secret: 'pg' },
        table: 'access',
        tls: false as const,
        ...place,
      }
      const sender = await openTestSink({ postgres }, { pg: password })
      closing.push(() => sender.close())
      return sender
    },
    async column(table, name) {
      const { rows } = await database.query<{ value: unknown }>(
        `SELECT ${name} AS value FROM ${table} ORDER BY path`,
      )
      return rows.map(({ value }) => value)
    },
  }
}

test('a batch that is sent again adds no rows', async (context) => {
  const { column, open } = await bench(context)
  const sender = await open({ table: 'public.repeated', createTable: true })
  const batch = batchOf({ path: '/a', upstreamMs: null }, { path: '/b', requestBytes: 2 ** 40 })
  await sender.deliver(batch)
  await sender.deliver(batch)
  expect(await column('repeated', 'path')).toEqual(['/a', '/b'])
  expect(await column('repeated', 'upstream_ms')).toEqual([null, 2.5])
  expect(await column('repeated', 'request_bytes')).toEqual(['0', String(2 ** 40)])
  expect(await column('repeated', 'time')).toContainEqual(new Date('2026-12-23T07:01:02.345Z'))
})

test('a string with NUL or a lone surrogate does not block delivery', async (context) => {
  const { column, open } = await bench(context)
  const sender = await open({ table: 'texts', createTable: true })
  const texts = ['/1\0', '/2\uD83D', '/3\\u0000', '/4"\\', '/5🐶']
  await sender.deliver(batchOf(...texts.map((path) => ({ path }))))
  expect(await column('texts', 'path')).toEqual(['/1\uFFFD', '/2\uFFFD', ...texts.slice(2)])
  expect(sender.refused).toEqual([])
})

test('rows that violate a constraint of the table are found, counted and left out', async (context) => {
  const { column, database, open } = await bench(context)
  const sender = await open({ table: 'strict', createTable: true })
  await sender.deliver(batchOf({ path: '/0' }))
  await database.query("ALTER TABLE strict ADD CHECK (path <> '/bad')")
  await sender.deliver(batchOf({ path: '/1' }, { path: '/bad' }, { path: '/2' }, { path: '/3' }))
  expect(await column('strict', 'path')).toEqual(['/0', '/1', '/2', '/3'])
  expect(sender.refused).toMatchObject([{ records: 1, reason: expect.stringMatching(/^23514: /) }])
})

test('a missing table and a wrong password are not blamed on the records', async (context) => {
  const { database, open } = await bench(context)
  const sender = await open({ table: 'later' })
  const batch = manyRecords(3)
  await expect(sender.deliver(batch)).rejects.toThrow('"later" does not exist')
  const maker = await open({ table: 'later', createTable: true })
  await maker.deliver(batchOf({}))
  await sender.deliver(batch)
  const { rows } = await database.query('SELECT count(*)::int AS rows FROM later')
  expect(rows).toEqual([{ rows: 4 }])
  const stranger = await open({
    url: `postgres://nobody@127.0.0.1:${server.of(context)['port']}/x`,
  })
  await expect(stranger.deliver(batch)).rejects.toThrow(/password authentication failed/)
})

test('createTable adds the columns that a table lacks, also while the Sink runs', async (context) => {
  const { column, database, open } = await bench(context)
  await database.query("CREATE TABLE older (path text); INSERT INTO older VALUES ('/0')")
  const sender = await open({ table: 'older', createTable: true })
  const batch = batchOf({ path: '/1', providerModel: 'a' })
  await sender.deliver(batch)
  await sender.deliver(batch)
  expect(await column('older', 'provider_model')).toEqual([null, 'a'])
  await database.query('ALTER TABLE older DROP COLUMN team')
  await sender.deliver(batchOf({ path: '/2', team: 'b' }))
  expect(await column('older', 'team')).toEqual([null, null, 'b'])
  expect(sender.warning()).toBeNull()
})

test('without createTable, the existing columns are written, with a warning until the others exist', async (context) => {
  const { column, database, open } = await bench(context)
  await (await open({ table: 'fixed', createTable: true })).deliver(batchOf({ path: '/0' }))
  await database.query('ALTER TABLE fixed DROP COLUMN provider_model')
  const sender = await open({ table: 'fixed' })
  await sender.deliver(batchOf({ path: '/1', providerModel: 'a' }))
  expect(sender.warning()).toMatch(/fixed lacks: provider_model\. Add them/)
  await database.query('ALTER TABLE fixed ADD COLUMN provider_model text')
  await sender.deliver(batchOf({ path: '/2', providerModel: 'b' }))
  expect(await column('fixed', 'provider_model')).toEqual([null, null, 'b'])
  expect(sender.warning()).toBeNull()
})

test('a user who may not alter the table still writes the existing columns', async (context) => {
  const { column, database, open } = await bench(context)
  const { password, port } = server.of(context)
  await (await open({ table: 'owned', createTable: true })).deliver(batchOf({ path: '/0' }))
  await database.query(`ALTER TABLE owned DROP COLUMN team;
    CREATE USER writer PASSWORD '${password}'; GRANT INSERT ON owned TO writer`)
  const url = `postgres://writer@127.0.0.1:${port}/postgres`
  const sender = await open({ url, table: 'owned', createTable: true })
  await sender.deliver(batchOf({ path: '/1' }))
  expect(await column('owned', 'path')).toEqual(['/0', '/1'])
  expect(sender.warning()).toMatch(/lacks: team\. Adding them failed: must be owner/)
})
