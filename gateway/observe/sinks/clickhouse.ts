import type { ClickhousePlace } from '../../../shared/definitions/sinks/places.ts'
import {
  RECORD_FIELDS,
  type FieldKind,
  type RecordField,
} from '../../../shared/records/access-record.ts'
import { compressed } from './http.ts'
import { SinkClient } from './http-client.ts'
import type { PlaceParts } from './open-sink.ts'
import { authorizationFor } from './secrets-of-sink.ts'
import { idOfAll, type SinkPlace, type SinkRecord } from './sink.ts'

/** A table of ClickHouse, over its HTTP interface. Each part is one insert with a token, so a repeat adds nothing. */
export function openClickhouse(place: ClickhousePlace, { guard, secrets }: PlaceParts): SinkPlace {
  const { createTable = false, table, tls, url } = place
  const client = new SinkClient(url, tls, guard)
  let isReady = !createTable
  const query = async (
    sql: string,
    settings: Readonly<Record<string, string>>,
    text: string,
    signal: AbortSignal,
  ): Promise<void> => {
    const address = new URL(url)
    for (const [name, value] of Object.entries({ ...settings, query: sql })) {
      address.searchParams.set(name, value)
    }
    const login = authorizationFor(secrets, url, place)
    const body = await compressed(text, 'gzip')
    const headers = text === '' ? login : { ...login, 'content-encoding': 'gzip' }
    await client.post({ url: address.href, headers, body: text === '' ? '' : body, signal })
  }
  return {
    async send(records: readonly SinkRecord[], signal: AbortSignal): Promise<void> {
      if (!isReady) {
        await query(tableOf(table), {}, '', signal)
        isReady = true
      }
      const settings = {
        insert_deduplication_token: idOfAll(records),
        date_time_input_format: 'best_effort',
        // The table may leave fields out.
        input_format_skip_unknown_fields: '1',
      }
      const lines = records.map(({ text }) => `${text}\n`).join('')
      await query(`INSERT INTO ${table} FORMAT JSONEachRow`, settings, lines, signal)
    },
    close: () => client.close(),
  }
}

const TYPES: Readonly<Record<FieldKind, string>> = {
  time: "DateTime64(3, 'UTC')",
  text: 'LowCardinality(String)',
  'text?': 'LowCardinality(Nullable(String))',
  'id?': 'Nullable(String)',
  whole: 'UInt64',
  amount: 'Float64',
  millis: 'Float64',
  'millis?': 'Nullable(Float64)',
}

/** These have too many different values for a dictionary. */
const MANY_VALUES: readonly string[] = ['client', 'path', 'query', 'referer']

/** Without the setting, ClickHouse ignores tokens in a table that has no replicas. */
function tableOf(table: string): string {
  const columns = (Object.entries(RECORD_FIELDS) as [RecordField, FieldKind][]).map(
    ([name, kind]) => {
      const type = TYPES[kind]
      return `${name} ${MANY_VALUES.includes(name) ? type.replace(/^LowCardinality\((.*)\)$/, '$1') : type}`
    },
  )
  return (
    `CREATE TABLE IF NOT EXISTS ${table} (${columns.join(', ')}) ENGINE = MergeTree ` +
    'PARTITION BY toYYYYMM(time) ORDER BY time SETTINGS non_replicated_deduplication_window = 1000'
  )
}
