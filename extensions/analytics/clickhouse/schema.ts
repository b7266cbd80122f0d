import { hash } from 'node:crypto'
import type { RecordField } from '#shared/records/access-record.ts'
import type { StoreOptions } from '../store/protocol.ts'
import { STORED_FIELDS, TEXT_CHARS_MAX, TOTAL_FIELDS } from '../store/traffic-query.ts'
import { TIME_MS_SQL } from './conditions.ts'
import { extractErrorType, type Connection } from './connection.ts'
import { COUNT_COLUMNS_SQL, ROLLUPS, rollUpSql } from './rollups.ts'
import type { ClickhouseSettings } from './settings.ts'

// Nodes and Sinks insert into `incoming`, which stores nothing. One view decides what reaches `records`, so the same rules hold for
// both. Further views feed the rollups from there.

/** A longer TTL would overflow DateTime, and delete everything. */
const KEEP_MS_MAX = 30 * 365 * 86_400_000
/** Inserts that each table remembers. The target of a view needs its own window, or it counts a repeat. */
const WINDOW_INSERTS = 50_000
const TABLE_SETTINGS = `SETTINGS allow_nullable_key = 1, ttl_only_drop_parts = 1, materialize_ttl_recalculate_only = 1,
  non_replicated_deduplication_window = ${WINDOW_INSERTS}, replicated_deduplication_window = ${WINDOW_INSERTS},
  replicated_deduplication_window_seconds = 604800`

const TYPES = {
  time: "DateTime64(3, 'UTC')",
  count: 'Int64',
  amount: 'Float64',
  millis: 'Float64',
} as const

/** The options that shape the tables. */
export type SchemaOptions = Pick<StoreOptions, 'keepMs' | 'omits' | 'shortensAddresses'> & {
  readonly clickhouse: ClickhouseSettings
}

/**
 * A fact that all nodes share, in the table `marks`. By kind, its name and time are:
 * `schema`: a fingerprint of the tables, and when they were changed. `total`: a plugin's field that the rollups add up or depend on.
 * `node`: a node that uses this store.
 * `deleted`: an API, and when it was deleted. `forgotten`: a consumer, and until when its records are dropped.
 * `subtracted`: the same, once the rollups no longer count them.
 */
export type Mark = readonly [
  kind: 'schema' | 'total' | 'node' | 'deleted' | 'forgotten' | 'subtracted',
  name: string,
  timeMs: number,
]

/** Returns the marks of some kinds, oldest first. `name` selects those with one name. */
export function readMarks(
  connection: Connection,
  kinds: readonly Mark[0][],
  { name = '', ...sending }: { readonly name?: string; readonly timeoutMs?: number } = {},
): Promise<readonly Mark[]> {
  const sql = `SELECT DISTINCT kind, name, time_ms FROM ${connection.table('marks')}
    WHERE kind IN splitByChar(',', {kinds:String}) AND ({name:String} = '' OR name = {name:String}) ORDER BY time_ms`
  const values = { kinds: kinds.join(), name }
  return connection.rows<Mark>(sql, { values, ...sending })
}

/** Adds marks. Equal ones count once. */
export async function writeMarks(connection: Connection, marks: readonly Mark[]): Promise<void> {
  const lines = marks.map(([kind, name, time_ms]) => `${JSON.stringify({ kind, name, time_ms })}\n`)
  if (lines.length > 0) await connection.insert('marks', lines)
}

/**
 * Creates the database and the tables, and adapts them to the options and to the fields of this release. Every step can be repeated,
 * so several nodes may run this at once, and a failed run can be retried. The node that starts last decides the options.
 */
export async function prepareTables(connection: Connection, options: SchemaOptions): Promise<void> {
  const { engine } = options.clickhouse
  const createMarks = `CREATE TABLE IF NOT EXISTS ${connection.table('marks')} (kind String, name String, time_ms Int64)
    ENGINE = ${engine.replace('MergeTree', 'ReplacingMergeTree')} ORDER BY (kind, name, time_ms)`
  await connection.run(createMarks).catch(async (error: unknown) => {
    // Only the operator knows which servers a replicated database spans.
    if (extractErrorType(error) !== 'UNKNOWN_DATABASE' || engine.startsWith('Replicated'))
      throw error
    await connection.run(`CREATE DATABASE IF NOT EXISTS "${connection.database}"`)
    await connection.run(createMarks)
  })
  const marks = await readMarks(connection, ['schema', 'total'])
  const totals = TOTAL_FIELDS.map(({ name }): Mark => ['total', name, 0])
  const isNew = ([kind, name]: Mark) => !marks.some((mark) => mark[0] === kind && mark[1] === name)
  const { creations, changes, newTotals } = buildStatements(connection, options)
  const fingerprint = hash('sha256', [...changes, ...newTotals].join())
  const isChanged = marks.findLast(([kind]) => kind === 'schema')?.[1] !== fingerprint
  // A node that lacks a plugin must not remove its totals from the views.
  const alterations = [...(isChanged ? changes : []), ...(totals.some(isNew) ? newTotals : [])]
  for (const statement of creations) await connection.run(statement)
  for (const statement of alterations)
    if (!(await isCurrentView(connection, statement))) await connection.run(statement)
  // The clocks of nodes may differ.
  const [[nowMs] = [0]] = await connection.rows<[number]>('SELECT toUnixTimestamp64Milli(now64())')
  const added = totals.filter(isNew)
  if (isChanged) added.push(['schema', fingerprint, nowMs])
  await writeMarks(connection, added)
  await connection.run(
    `ALTER TABLE ${connection.table('incoming')} DROP COLUMN IF EXISTS not_ready`,
  )
}

/** Adds a hash to the query of a view, because ClickHouse stores the query in another spelling. */
function withHash(select: string): string {
  return `WITH '${hash('sha256', select)}' AS query_hash ${select}`
}

/**
 * Whether a statement would only set the query that a view already has. That is not harmless: after MODIFY QUERY, ClickHouse 26.11
 * does not recognize repeated inserts across its next restart (findings/clickhouse-modified-view-duplicates.sh).
 */
async function isCurrentView(connection: Connection, statement: string): Promise<boolean> {
  const queryHash = /'(\w+)' AS query_hash/.exec(statement)?.[1]
  if (queryHash === undefined) return false
  const sql = `SELECT 1 FROM system.tables WHERE database = {database:String} AND position(as_select, {queryHash:String}) > 0`
  const values = { database: connection.database, queryHash }
  return (await connection.rows(sql, { values })).length > 0
}

function buildStatements(connection: Connection, options: SchemaOptions) {
  const { engine } = options.clickhouse
  const [incoming, records] = [connection.table('incoming'), connection.table('records')]
  const ttl = (slotMs: number): string =>
    `TTL toDateTime("time") + ${Math.ceil((Math.min(options.keepMs, KEEP_MS_MAX) + slotMs) / 1_000)}`
  // A Sink leaves the last two empty.
  const origins = ['batch', 'insert_token'].map((name) => `${name} LowCardinality(String)`)
  const columns = [...STORED_FIELDS.map(columnSql), ...origins]
  const added = columns.map((column) => `ADD COLUMN IF NOT EXISTS ${column}`).join()
  // With the rights of their definer, the views need none of the user who inserts.
  const view = (table: string, select: string): string =>
    `CREATE MATERIALIZED VIEW IF NOT EXISTS ${table}_view TO ${table} DEFINER = CURRENT_USER SQL SECURITY DEFINER AS ${select}`
  const rollups = ROLLUPS.map((rollup) => ({
    ...rollup,
    table: connection.table(rollup.name),
    select: withHash(rollUpSql(rollup, records, 1)),
  }))
  const stored = withHash(storedSql(connection, options))
  const creations = [
    `CREATE TABLE IF NOT EXISTS ${records} (${columns.join()},
      INDEX by_batch batch TYPE bloom_filter, INDEX by_consumer consumer TYPE bloom_filter)
      ENGINE = ${engine} PARTITION BY toDate("time") ORDER BY "time" ${ttl(0)} ${TABLE_SETTINGS}`,
    `ALTER TABLE ${records} ${added}`,
    ...rollups.flatMap(({ table, keys, slotMs, select }) => [
      `CREATE TABLE IF NOT EXISTS ${table} (
        ${keys
          .flatMap((key) => STORED_FIELDS.filter(({ name }) => name === key))
          .map(columnSql)
          .join()}, ${COUNT_COLUMNS_SQL})
        ENGINE = ${engine.replace('MergeTree', 'SummingMergeTree')} PARTITION BY toDate("time")
        ORDER BY (${keys.join()}) ${ttl(slotMs)} ${TABLE_SETTINGS}, index_granularity = 1024`,
      view(table, select),
    ]),
    // Until its view exists, the table would confirm inserts and discard them. `not_ready` makes them fail instead.
    `CREATE TABLE IF NOT EXISTS ${incoming} (${columns.join()},
      not_ready UInt8 MATERIALIZED throwIf("time" = "time", 'A node is still creating the tables')) ENGINE = Null`,
    `ALTER TABLE ${incoming} ${added}`,
    view(records, stored),
  ]
  const changes = [
    `ALTER TABLE ${records}_view MODIFY QUERY ${stored}`,
    `ALTER TABLE ${records} MODIFY ${ttl(0)}`,
    ...rollups.map(({ table, slotMs }) => `ALTER TABLE ${table} MODIFY ${ttl(slotMs)}`),
  ]
  const newTotals = rollups.map(
    ({ table, select }) => `ALTER TABLE ${table}_view MODIFY QUERY ${select}`,
  )
  return { creations, changes, newTotals }
}

/** Every text can be null, because `--analytics-omit` and `without` of a Sink leave out required fields too. */
function columnSql({ name, type, unset, plugin, cardinality }: RecordField): string {
  if (type !== 'text')
    return `"${name}" ${unset === null ? `Nullable(${TYPES[type]})` : TYPES[type]}`
  const hasFewValues = (cardinality ?? (plugin === null ? 'low' : 'high')) === 'low'
  return `"${name}" ${hasFewValues ? 'LowCardinality(Nullable(String))' : 'Nullable(String)'}`
}

/**
 * What is stored of the incoming rows: all but those of forgotten consumers. `*` passes on the columns that
 * only other nodes know.
 */
function storedSql(connection: Connection, { omits, shortensAddresses }: SchemaOptions): string {
  const network = 'toString(IPv4CIDRToRange(assumeNotNull(toIPv4OrNull(client)), 24).1)'
  const shortened = `multiIf(toIPv4OrNull(client) IS NOT NULL, ${network},
    toIPv6OrNull(client) IS NOT NULL, toString(IPv6CIDRToRange(assumeNotNull(toIPv6OrNull(client)), 48).1), client)`
  const texts = STORED_FIELDS.filter(({ type }) => type === 'text').map(({ name }) => {
    if (omits.includes(name)) return `CAST(NULL, 'Nullable(String)') AS "${name}"`
    const value = name === 'client' && shortensAddresses ? shortened : `"${name}"`
    return `substringUTF8(${value}, 1, ${TEXT_CHARS_MAX}) AS "${name}"`
  })
  const marks = connection.table('marks')
  return `SELECT * REPLACE (${texts.join()}) FROM (
    SELECT incoming.* FROM ${connection.table('incoming')} AS incoming LEFT JOIN (
      SELECT name AS forgotten_name, max(time_ms) AS until_ms FROM ${marks} WHERE kind = 'forgotten' GROUP BY name
    ) AS forgotten ON consumer = forgotten_name
    WHERE ${TIME_MS_SQL} >= ifNull(until_ms, 0))`
}
