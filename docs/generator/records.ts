import { RECORD_FIELDS } from '../../shared/records/access-record.ts'
import { code, page, table } from './markdown.ts'

/** The fields in the order in which gateways write them. */
export function recordsPage(): string {
  const rows = RECORD_FIELDS.filter(({ name }) => name !== 'stream').map(
    ({ name, description }) => [code(name), description],
  )
  return page(
    '# Access records',
    'A gateway writes one JSON object per line. Every record has all fields, in this order. [Metrics, logs and traces](../guides/observe.md#access-records) explains how to enable them.',
    table(['field', 'description'], rows),
    'Records for [analytics](../guides/observe.md#records-for-analytics) have one more field, `stream`. It names the Stream of a finished TCP connection, and is null for a request. Such a record has the protocol `TCP`, the status 0, and the Stream with its port as `route`.',
    'A template for `--access-log-format` accepts each of them as `{name}`. It also accepts `{clfTime}`, `{requestLine}` and `{header.NAME}`.',
  )
}
