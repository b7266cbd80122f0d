import { Readable } from 'node:stream'
import {
  ClickHouseError,
  ClickHouseLogLevel,
  createClient,
  type ClickHouseClient,
  type ClickHouseSettings,
} from '@clickhouse/client'
import { describeError } from '#shared/base/errors.ts'
import type { SqlValues } from '../store/conditions.ts'
import type { ClickhouseAccess } from './settings.ts'

/** How long an export, a scan or a deletion may take. */
export const LONG_MS_MAX = 10 * 60_000
const QUERY_MS_MAX = 30_000
/** More than the calls that a node queues, so that a health check never waits for a connection. */
const CONNECTIONS_MAX = 128
const REASON_CHARS_MAX = 240

/** The settings that results depend on. A user's profile may have other defaults. */
const SETTINGS: ClickHouseSettings = {
  // Otherwise, an error after the first row would arrive in a response with status 200.
  http_wait_end_of_query: 1,
  output_format_json_quote_64bit_integers: 0,
  output_format_json_named_tuples_as_objects: 0,
  output_format_json_escape_forward_slashes: 0,
  format_csv_null_representation: '',
  date_time_input_format: 'best_effort',
  deduplicate_blocks_in_dependent_materialized_views: 1,
  async_insert: 0,
  max_partitions_per_insert_block: '0',
}

/** `values` are the query parameters. `token` makes an insert count once, however often it is sent. */
type QueryOptions = {
  readonly values?: SqlValues
  readonly token?: string
  readonly timeoutMs?: number
}

/** The HTTP interface of ClickHouse. All methods reject with the server's error or that of the connection: see `describeConnectionError`. */
export class Connection {
  readonly database: string
  readonly #client: ClickHouseClient

  constructor({ url, database, username, password, ca }: ClickhouseAccess) {
    this.database = database
    this.#client = createClient({
      url,
      username,
      password,
      application: 'raftway',
      request_timeout: LONG_MS_MAX,
      max_open_connections: CONNECTIONS_MAX,
      clickhouse_settings: SETTINGS,
      // The APIs of a team may not fit into a URL: ClickHouse accepts 1 MiB, and a load balancer far less.
      use_multipart_params_auto: true,
      log: { level: ClickHouseLogLevel.OFF },
      ...(ca !== null && url.startsWith('https:') && { tls: { ca_cert: Buffer.from(ca) } }),
    })
  }

  /** The full name of one of our tables, as SQL. The prefix keeps us from altering the tables of others. */
  table(name: string): string {
    return `"${this.database}".raftway_${name}`
  }

  /** Runs a statement without a result. */
  async run(query: string, sending: QueryOptions = {}): Promise<void> {
    await this.#client.command({ query, ...buildRequest(sending) })
  }

  /** Returns the rows of a query. `Row` lists the types of its columns. */
  async rows<Row extends readonly unknown[]>(
    query: string,
    sending: QueryOptions = {},
  ): Promise<Row[]> {
    const format = 'JSONCompactEachRow'
    return (await this.#client.query({ query, format, ...buildRequest(sending) })).json<Row>()
  }

  /** Like `rows`, for a result of any size. */
  async *eachRow(query: string, values: SqlValues): AsyncGenerator<unknown[]> {
    const request = buildRequest({ values, timeoutMs: LONG_MS_MAX })
    const result = await this.#client.query({ query, format: 'JSONCompactEachRow', ...request })
    for await (const rows of result.stream()) for (const row of rows) yield row.json<unknown[]>()
  }

  /** Returns the response to a query that ends with a FORMAT clause. The client can only send these parameters in the URL. */
  async stream(query: string, values: SqlValues): Promise<Readable> {
    const request = buildRequest({ values, timeoutMs: LONG_MS_MAX })
    return (await this.#client.exec({ query, ...request })).stream
  }

  /** Inserts JSON lines into one of our tables. */
  async insert(table: string, lines: Iterable<string>, sending: QueryOptions = {}): Promise<void> {
    const query = `INSERT INTO ${this.table(table)} FORMAT JSONEachRow`
    const values = Readable.from(lines, { objectMode: false })
    const { stream } = await this.#client.exec({ query, values, ...buildRequest(sending) })
    await stream.toArray()
  }

  close(): Promise<void> {
    return this.#client.close()
  }
}

/** The client escapes the parameters, which the server reads like fields of a TSV file. */
function buildRequest({ values = {}, token, timeoutMs = QUERY_MS_MAX }: QueryOptions) {
  const clickhouse_settings: ClickHouseSettings = {
    max_execution_time: Math.ceil(timeoutMs / 1_000),
    ...(token !== undefined && { insert_deduplication_token: token }),
  }
  return { query_params: values, abort_signal: AbortSignal.timeout(timeoutMs), clickhouse_settings }
}

/** The name of the server's error, such as `UNKNOWN_TABLE`. Null: the server did not report one. */
export function extractErrorType(error: unknown): string | null {
  return error instanceof ClickHouseError ? (error.type ?? null) : null
}

/** Describes an error of a connection in one line, without a full stop. */
export function describeConnectionError(error: unknown): string {
  // A host name with several addresses fails with an error for each.
  const first: unknown = error instanceof AggregateError ? error.errors[0] : error
  const text = describeError(first).replaceAll(/\s+/g, ' ')
  if (extractErrorType(error) === null && /aborted|timeout/i.test(text))
    return 'it does not respond'
  if (text.includes('is for clickhouse-client')) return 'use the HTTP port, such as 8123'
  return text.slice(0, REASON_CHARS_MAX).replace(/[. ]+$/, '')
}
