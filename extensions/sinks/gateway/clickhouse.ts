import type { ClickhouseDestination } from '../destination-schemas.ts'
import { describeError } from '#shared/base/errors.ts'
import { recordFields, type FieldType } from '#shared/records/access-record.ts'
import { compressed } from './http.ts'
import { SinkClient } from './http-client.ts'
import type { DriverDependencies } from './open-sink.ts'
import { authorizationFor } from './secrets-of-sink.ts'
import { idOfAll, RecordsRefused, type SinkDriver, type SinkRecord } from './sink.ts'
import { selectFields, TableColumns } from './table-columns.ts'

/** Errors that a value in a row causes. ClickHouse returns them with status 500, although a retry cannot succeed. */
const ROW_ERROR_CODES: readonly number[] = [
  69, // ARGUMENT_OUT_OF_BOUND
  131, // TOO_LARGE_STRING_SIZE
  349, // CANNOT_INSERT_NULL_IN_ORDINARY_COLUMN
  469, // VIOLATED_CONSTRAINT
  691, // UNKNOWN_ELEMENT_OF_ENUM
]

/** A ClickHouse table, over the HTTP interface. Each part is one insert with a deduplication token, so retries add no duplicates. */
export function openClickhouse(
  place: ClickhouseDestination,
  { guard, secrets }: DriverDependencies,
): SinkDriver {
  const { createTable = false, table, tls, url } = place
  const client = new SinkClient(url, tls, guard)
  const query = async (
    sql: string,
    settings: Readonly<Record<string, string>>,
    text: string,
    signal: AbortSignal,
  ): Promise<string> => {
    const address = new URL(url)
    for (const [name, value] of Object.entries({ ...settings, query: sql })) {
      address.searchParams.set(name, value)
    }
    const login = authorizationFor(secrets, url, place)
    const body = await compressed(text, 'gzip')
    const headers = text === '' ? login : { ...login, 'content-encoding': 'gzip' }
    return (
      await client.post({ url: address.href, headers, body: text === '' ? '' : body, signal })
    ).text
  }
  const read = async (signal: AbortSignal): Promise<readonly string[]> => {
    const describe = () => query(`DESCRIBE TABLE ${table} FORMAT TabSeparated`, {}, '', signal)
    const text = await describe().catch(async (error: unknown) => {
      if (!createTable) throw error
      await query(createTableSql(table), {}, '', signal)
      return describe()
    })
    return text.split('\n').map((line) => line.split('\t', 1).join(''))
  }
  const add = (missing: readonly string[], signal: AbortSignal): Promise<string> => {
    const changes = missing.map((name) => `ADD COLUMN IF NOT EXISTS ${COLUMNS.get(name)}`)
    return query(`ALTER TABLE ${table} ${changes.join(', ')}`, {}, '', signal)
  }
  const columns = new TableColumns({ name: table, read, add: createTable ? add : null })
  return {
    get warning() {
      return columns.warning
    },
    async send(records: readonly SinkRecord[], signal: AbortSignal): Promise<void> {
      await columns.prepare(selectFields(records), signal).catch((error: unknown) => {
        // Whatever the status, the records are not at fault.
        throw new Error(describeError(error), { cause: error })
      })
      const settings = {
        insert_deduplication_token: idOfAll(records),
        date_time_input_format: 'best_effort',
        // A user's profile may turn this off. ClickHouse would then confirm records that it can still lose.
        wait_for_async_insert: '1',
        // The table may omit fields.
        input_format_skip_unknown_fields: '1',
      }
      const lines = records.map(({ text }) => `${text}\n`).join('')
      await query(`INSERT INTO ${table} FORMAT JSONEachRow`, settings, lines, signal).catch(
        rethrowInsertError,
      )
    },
    close: () => client.close(),
  }
}

function rethrowInsertError(error: unknown): never {
  const reason = describeError(error)
  const code = Number(/^status 500: Code: (\d+)/.exec(reason)?.[1])
  throw ROW_ERROR_CODES.includes(code) ? new RecordsRefused(reason) : error
}

const TYPES: Readonly<Record<FieldType, string>> = {
  time: "DateTime64(3, 'UTC')",
  text: 'String',
  count: 'UInt64',
  amount: 'Float64',
  millis: 'Float64',
}

/** SQL column definitions by name. */
const COLUMNS: ReadonlyMap<string, string> = new Map(
  recordFields().map(({ name, type, unset, cardinality = 'low' }) => {
    const plain = unset === null ? `Nullable(${TYPES[type]})` : TYPES[type]
    const hasDictionary = type === 'text' && cardinality === 'low'
    return [name, `"${name}" ${hasDictionary ? `LowCardinality(${plain})` : plain}`]
  }),
)

/** Without the setting, ClickHouse ignores tokens in a table that has no replicas. */
function createTableSql(table: string): string {
  return (
    `CREATE TABLE IF NOT EXISTS ${table} (${[...COLUMNS.values()].join(', ')}) ENGINE = MergeTree ` +
    'PARTITION BY toYYYYMM(time) ORDER BY time SETTINGS non_replicated_deduplication_window = 1000'
  )
}
