import type { OpensearchDestination } from '../destination-schemas.ts'
import { compressed } from './http.ts'
import { SinkClient } from './http-client.ts'
import type { DriverDependencies } from './open-sink.ts'
import { authorizationFor } from './secrets-of-sink.ts'
import { PartialFailure, type SinkDriver, type SinkRecord } from './sink.ts'

/** The fields that we read from a `_bulk` response. The items are in request order. */
type BulkResponse = {
  readonly errors: boolean
  readonly items?: readonly { readonly create?: BulkItem }[]
}

type BulkItem = {
  readonly status: number
  readonly error?: { readonly type?: string; readonly reason?: string }
}

const ONLY = 'errors,items.*.status,items.*.error.type,items.*.error.reason'
/** A document with the same id exists: the batch was sent before. */
const KNOWN = 409

/** An OpenSearch or Elasticsearch index or data stream. Each document has an id, so retries add no duplicates. */
export function openOpensearch(
  place: OpensearchDestination,
  { guard, secrets }: DriverDependencies,
): SinkDriver {
  const { index, tls, url } = place
  const client = new SinkClient(url, tls, guard)
  const bulk = `${url.replace(/\/$/, '')}/_bulk?filter_path=${ONLY}`
  return {
    async send(records: readonly SinkRecord[], signal: AbortSignal): Promise<void> {
      const lines = records.map(({ id, text }) => {
        const time = extractTime(text)
        const day = time.slice(0, 10).replaceAll('-', '.')
        const action = {
          create: { _index: index.replaceAll('{date}', day), _id: id },
        }
        // Data streams and dashboards expect this name.
        return `${JSON.stringify(action)}\n{"@timestamp":"${time}",${text.slice(1)}\n`
      })
      const headers = {
        ...authorizationFor(secrets, url, place),
        'content-type': 'application/x-ndjson',
        'content-encoding': 'gzip',
      }
      const body = await compressed(lines.join(''), 'gzip')
      const response = JSON.parse(
        (await client.post({ url: bulk, headers, body, signal })).text,
      ) as unknown
      checkBulkResponse(response as BulkResponse, records)
    },
    close: () => client.close(),
  }
}

/** `time` is the first field of each record, and no Sink omits it. */
export function extractTime(text: string): string {
  return /^\{"time":"([^"]+)"/.exec(text)?.[1] ?? ''
}

/** Throws if some records were rejected or must be retried. */
function checkBulkResponse(
  { errors, items = [] }: BulkResponse,
  records: readonly SinkRecord[],
): void {
  if (!errors) return
  const left: SinkRecord[] = []
  let refused = 0
  let reason = ''
  for (const [at, record] of records.entries()) {
    const item = items[at]?.create
    const status = item?.status ?? 500
    if (status < 300 || status === KNOWN) continue
    reason ||= `status ${status}: ${item?.error?.type ?? ''}: ${item?.error?.reason ?? ''}`
    if (status === 429 || status >= 500) left.push(record)
    else refused += 1
  }
  if (reason !== '') throw new PartialFailure(reason, { left, refused })
}
