import { Socket } from 'node:net'
import { Client, DatabaseError } from 'pg'
import type { PostgresDestination } from '../destination-schemas.ts'
import { describeError } from '#shared/base/errors.ts'
import { recordFields, type FieldType } from '#shared/records/access-record.ts'
import { guardSocket } from './guarded-socket.ts'
import { SINK_CONNECT_MS_MAX, SINK_RESPONSE_MS_MAX, createTlsSource } from './http-client.ts'
import type { DriverDependencies } from './open-sink.ts'
import { secretFor } from './secrets-of-sink.ts'
import { RecordsRefused, type SinkDriver, type SinkRecord } from './sink.ts'
import { selectFields, TableColumns } from './table-columns.ts'

const PORT = 5432
const NO_PASSWORD = 'the server requires a password: specify a Secret in `password`'

const TYPES: Readonly<Record<FieldType, string>> = {
  time: 'timestamptz',
  text: 'text',
  count: 'bigint',
  amount: 'double precision',
  millis: 'double precision',
}

/** The field and the type of each column, by name. */
const COLUMNS: ReadonlyMap<string, { readonly field: string; readonly type: string }> = new Map([
  ['id', { field: 'id', type: 'text' }],
  ...recordFields().map(
    ({ name, type }) => [toColumnName(name), { field: name, type: TYPES[type] }] as const,
  ),
])

const COLUMNS_SQL =
  'SELECT attname FROM pg_attribute WHERE attrelid = to_regclass($1) AND attnum > 0 AND NOT attisdropped'
/** While ALTER TABLE waits for a long query, it blocks all other users of the table. */
const LOCK_SQL = "SET LOCAL lock_timeout = '2s'"

/** A PostgreSQL table. Each row has an id, so retries add no duplicates. */
export function openPostgres(
  place: PostgresDestination,
  dependencies: DriverDependencies,
): SinkDriver {
  const { createTable = false, table } = place
  let client: Client | null = null
  const drop = async (): Promise<void> => {
    const old = client
    client = null
    await old?.end().catch(() => {})
  }
  const connected = async (): Promise<Client> =>
    (client ??= await connect(place, dependencies, () => (client = null)))
  const columns = new TableColumns({
    name: table,
    read: async () => readColumns(await connected(), place),
    add: createTable ? async (missing) => (await connected()).query(addTo(table, missing)) : null,
  })
  return {
    get warning() {
      return columns.warning
    },
    async send(records: readonly SinkRecord[], signal: AbortSignal): Promise<void> {
      const onAbort = (): void => void drop()
      signal.addEventListener('abort', onAbort)
      try {
        const found = await columns.prepare(
          ['id', ...selectFields(records).map(toColumnName)],
          signal,
        )
        if (found.length === 0)
          throw new Error(`the table ${table} has none of the columns of records`)
        const rows = records.map(({ id, text }) => `{"id":"${id}",${storable(text).slice(1)}`)
        await (await connected()).query(insertInto(table, found), [`[${rows.join(',')}]`])
      } catch (error) {
        if (error instanceof DatabaseError && isOfRecords(error.code ?? '')) {
          throw new RecordsRefused(`${error.code}: ${error.message}`)
        }
        await drop()
        throw error
      } finally {
        signal.removeEventListener('abort', onAbort)
      }
    },
    close: drop,
  }
}

async function connect(
  { password, tls, url }: PostgresDestination,
  { gateway, guard, secrets }: DriverDependencies,
  onEnd: () => void,
): Promise<Client> {
  const { hostname, pathname, port, username } = new URL(url)
  const host = hostname.replace(/^\[(.*)\]$/, '$1')
  const place = { host, port: Number(port || PORT) }
  const scheme = tls === false ? 'http' : 'https'
  const text =
    password === undefined
      ? null
      : secretFor(secrets, password, `${scheme}://${hostname}:${place.port}`)
  const socket = new Socket()
  const client = new Client({
    ...place,
    user: decodeURIComponent(username),
    database: decodeURIComponent(pathname.slice(1)),
    // Passing a function stops the library from sending the gateway's PGPASSWORD or ~/.pgpass to a server specified in a definition.
    password: () => text ?? Promise.reject(new Error(NO_PASSWORD)),
    ssl: tls === false ? false : { ...createTlsSource(host, tls, guard).get() },
    application_name: `raftway ${gateway}`,
    connectionTimeoutMillis: SINK_CONNECT_MS_MAX,
    query_timeout: SINK_RESPONSE_MS_MAX,
    statement_timeout: SINK_RESPONSE_MS_MAX,
    stream: () => {
      process.nextTick(() => guardSocket(socket, guard, place))
      return socket
    },
  })
  // Also fires when the server closes the connection between two batches.
  client.on('error', onEnd)
  await client.connect().catch((error: unknown) => {
    // The server may still be waiting for a password.
    socket.destroy()
    throw error
  })
  return client
}

/** SQLSTATE classes: data exceptions, constraint violations, and program limits, such as a value too long for an index. */
function isOfRecords(code: string): boolean {
  return /^(22|23|54)/.test(code)
}

/** PostgreSQL cannot store NUL or lone surrogates, and would reject the whole batch. */
function storable(text: string): string {
  if (!/\\u(0000|d[89a-f])/i.test(text)) return text
  return JSON.stringify(JSON.parse(text), (_name, value: unknown) =>
    typeof value === 'string' ? value.toWellFormed().replaceAll('\0', '\uFFFD') : value,
  )
}

/** `requestId` → `request_id`, which needs no quotes in queries. */
function toColumnName(field: string): string {
  return field.replaceAll(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`)
}

/** Returns the names of the columns. Creates the table first if it is missing and the Sink may do so. */
async function readColumns(
  client: Client,
  { createTable = false, table }: PostgresDestination,
): Promise<readonly string[]> {
  const { rows } = await client.query<{ attname: string }>(COLUMNS_SQL, [table])
  if (rows.length > 0) return rows.map(({ attname }) => attname)
  if (!createTable)
    throw new Error(`the table "${table}" does not exist: create it, or set \`createTable: true\``)
  const rules: Readonly<Record<string, string>> = { id: ' PRIMARY KEY', time: ' NOT NULL' }
  const columns = [...COLUMNS].map(([name, { type }]) => `"${name}" ${type}${rules[name] ?? ''}`)
  await client
    .query(`CREATE TABLE IF NOT EXISTS ${table} (${columns.join(', ')})`)
    .catch((error: unknown) => {
      // If two gateways create it concurrently, one violates a catalog constraint. The records are not at fault.
      throw new Error(describeError(error), { cause: error })
    })
  return [...COLUMNS.keys()]
}

function addTo(table: string, missing: readonly string[]): string {
  const changes = missing.map(
    (name) =>
      `ADD COLUMN IF NOT EXISTS "${name}" ${COLUMNS.get(name)?.type}${name === 'id' ? ' UNIQUE' : ''}`,
  )
  return `${LOCK_SQL}; ALTER TABLE ${table} ${changes.join(', ')}`
}

function insertInto(table: string, names: readonly string[]): string {
  const columns = names.flatMap((name) => COLUMNS.get(name) ?? [])
  const values = columns.map(({ field }) => `"${field}"`)
  const types = columns.map(({ field, type }) => `"${field}" ${type}`)
  return (
    `INSERT INTO ${table} ("${names.join('", "')}") SELECT ${values.join(', ')} ` +
    `FROM json_to_recordset($1::json) AS sent (${types.join(', ')}) ON CONFLICT DO NOTHING`
  )
}
