import { Socket } from 'node:net'
import { Client, DatabaseError } from 'pg'
import type { PostgresPlace } from '../../../shared/definitions/sinks/places.ts'
import { SINK_CONNECT_MS_MAX, SINK_RESPONSE_MS_MAX } from '../../../shared/limits/limits.ts'
import {
  RECORD_FIELDS,
  type FieldKind,
  type RecordField,
} from '../../../shared/records/access-record.ts'
import { guardSocket } from './guarded-socket.ts'
import { tlsSourceOf } from './http-client.ts'
import type { PlaceParts } from './open-sink.ts'
import { secretFor } from './secrets-of-sink.ts'
import { RecordsRefused, type SinkPlace, type SinkRecord } from './sink.ts'

const PORT = 5432
const NO_PASSWORD = 'the server asks for a password: name a Secret in `password`'

const TYPES: Readonly<Record<FieldKind, string>> = {
  time: 'timestamptz NOT NULL',
  text: 'text',
  'text?': 'text',
  'id?': 'text',
  whole: 'bigint',
  amount: 'double precision',
  millis: 'double precision',
  'millis?': 'double precision',
}

const FIELDS = Object.entries(RECORD_FIELDS) as [RecordField, FieldKind][]

/** A table of PostgreSQL. Each row has an id, so a repeat adds nothing. */
export function openPostgres(place: PostgresPlace, parts: PlaceParts): SinkPlace {
  const { createTable = false, table } = place
  const insert = insertInto(table)
  let client: Client | null = null
  let isReady = !createTable
  const drop = async (): Promise<void> => {
    const old = client
    client = null
    await old?.end().catch(() => {})
  }
  return {
    async send(records: readonly SinkRecord[], signal: AbortSignal): Promise<void> {
      const onAbort = (): void => void drop()
      signal.addEventListener('abort', onAbort)
      try {
        client ??= await connect(place, parts, () => (client = null))
        if (!isReady) await client.query(tableOf(table))
        isReady = true
        const rows = records.map(({ id, text }) => `{"id":"${id}",${storable(text).slice(1)}`)
        await client.query(insert, [`[${rows.join(',')}]`])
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
  { password, tls, url }: PostgresPlace,
  { gateway, guard, secrets }: PlaceParts,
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
    // A function keeps the library from sending PGPASSWORD or ~/.pgpass of the gateway to a server that a definition names.
    password: () => text ?? Promise.reject(new Error(NO_PASSWORD)),
    ssl: tls === false ? false : { ...tlsSourceOf(host, tls).get() },
    application_name: `raftway ${gateway}`,
    connectionTimeoutMillis: SINK_CONNECT_MS_MAX,
    query_timeout: SINK_RESPONSE_MS_MAX,
    statement_timeout: SINK_RESPONSE_MS_MAX,
    stream: () => {
      process.nextTick(() => guardSocket(socket, guard, place))
      return socket
    },
  })
  // Also when the server ends the connection between two batches.
  client.on('error', onEnd)
  await client.connect().catch((error: unknown) => {
    // The server may still be waiting for a password.
    socket.destroy()
    throw error
  })
  return client
}

/** Classes of SQLSTATE: data exceptions, violated constraints, and program limits, such as a text too long for an index. */
function isOfRecords(code: string): boolean {
  return /^(22|23|54)/.test(code)
}

/** PostgreSQL stores no NUL and no half of a surrogate pair, and would refuse the whole batch. */
function storable(text: string): string {
  if (!/\\u(0000|d[89a-f])/i.test(text)) return text
  return JSON.stringify(JSON.parse(text), (_name, value: unknown) =>
    typeof value === 'string' ? value.toWellFormed().replaceAll('\0', '\uFFFD') : value,
  )
}

/** `requestId` → `request_id`, which needs no quotes in queries. */
function columnOf(field: RecordField): string {
  return field.replaceAll(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`)
}

function tableOf(table: string): string {
  const columns = FIELDS.map(([name, kind]) => `${columnOf(name)} ${TYPES[kind]}`)
  return `CREATE TABLE IF NOT EXISTS ${table} (id text PRIMARY KEY, ${columns.join(', ')})`
}

function insertInto(table: string): string {
  const columns = FIELDS.map(([name]) => columnOf(name)).join(', ')
  const values = FIELDS.map(([name]) => `"${name}"`).join(', ')
  const types = FIELDS.map(([name, kind]) => `"${name}" ${TYPES[kind].replace(' NOT NULL', '')}`)
  return (
    `INSERT INTO ${table} (id, ${columns}) SELECT id, ${values} ` +
    `FROM json_to_recordset($1::json) AS sent (id text, ${types.join(', ')}) ON CONFLICT DO NOTHING`
  )
}
