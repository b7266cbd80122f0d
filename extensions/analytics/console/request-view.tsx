import { formatStatus } from '../format-status.ts'
import { useState } from 'preact/hooks'
import type { RouteExplanation } from '#shared/api/config.ts'
import '#extensions/console/web/apis/apis.css'
import { Decision } from '#extensions/console/web/apis/decision.tsx'
import { formatTime } from '#extensions/console/web/components/format.ts'
import { Notice, Waiting } from '#extensions/console/web/components/notice.tsx'
import { upstreamHref } from '#extensions/console/web/definitions/targets.ts'
import { useApi } from '#extensions/console/web/shell/api.ts'
import { href } from '#extensions/console/web/shell/router.ts'
import { isCallerHop } from '#shared/records/hop.ts'
import type { RecordFields } from '../contracts.ts'
import { SAMPLE_GATEWAY } from '../sample/label.ts'
import { filteredHref } from './link.ts'
import { listFields, whatHappened, type ShownField } from './request-text.ts'
import type { ListedRecord, RecordPage } from './view.ts'

const RETRY_MS = 2_000

/** What happened to one request. Clients can reuse an ID, so `time` selects one of its records. */
export function RequestView({ id, time }: { readonly id: string; readonly time: string | null }) {
  const { records, error } = useRecords(id, time)
  const [first] = records ?? []
  return (
    <>
      <nav aria-label="Breadcrumb" class="place">
        <a href={href(['requests'])}>Requests</a>
      </nav>
      <h1 tabIndex={-1}>
        {first?.['path'] ? `${first['method'] ?? ''} ${first['path']}` : `Request ${id}`}
      </h1>
      {records === null ? <Waiting error={error} /> : null}
      {records?.length === 0 ? (
        <Notice type="info">
          No record has this request ID. A record arrives a few seconds after its request has ended.
        </Notice>
      ) : null}
      {records?.map((record, at) => (
        <Record key={at} record={record} />
      ))}
    </>
  )
}

/** Most requests in question are recent, and a search of all records takes much longer. Internal APIs add records with the same ID. */
function useRecords(id: string, time: string | null) {
  const atMs = Date.parse(time ?? '')
  const range = Number.isNaN(atMs)
    ? 'from=-1h'
    : `from=${new Date(atMs).toISOString()}&to=${new Date(atMs + 1).toISOString()}`
  const path = `v1/analytics/requests?limit=10&filter=${encodeURIComponent(`requestId:${id}`)}`
  const [isFound, setFound] = useState(false)
  const near = useApi<RecordPage>(`${path}&${range}`, isFound ? {} : { everyMs: RETRY_MS })
  // In a filter, `*` matches any text.
  const exact = (page: RecordPage | null) =>
    page?.items.filter(({ requestId }) => requestId === id) ?? null
  const far = useApi<RecordPage>(exact(near.data)?.length === 0 ? `${path}&from=1970-01-01` : null)
  const records = exact(near.data)?.length === 0 ? exact(far.data) : exact(near.data)
  if (!isFound && records !== null && records.length > 0) setFound(true)
  return { records, error: near.error ?? far.error }
}

const TONES: Readonly<Record<string, string>> = { ok: 'good', refused: 'warning', failed: 'bad' }

/** The status of a response, in the colour of its outcome. */
export function StatusBadge({ record }: { readonly record: ListedRecord }) {
  return (
    <span class={`badge ${TONES[String(record['outcome'])] ?? ''}`}>{formatStatus(record)}</span>
  )
}

function Record({ record }: { readonly record: ListedRecord }) {
  const [isExplained, setExplained] = useState(false)
  const totals = useApi<RecordFields>('v1/analytics/fields').data?.totals ?? []
  const isSample = record['gateway'] === SAMPLE_GATEWAY
  return (
    <>
      {isSample ? (
        <Notice type="info">
          This record is part of the demo's generated sample history. No such request was sent.
        </Notice>
      ) : null}
      <p class="panel outcome">
        <StatusBadge record={record} /> {whatHappened(record)}
      </p>
      <div class="records">
        {listFields(record, totals).map(([section, fields]) => (
          <section key={section} class="panel">
            <h2>{section}</h2>
            <dl class="record">
              {fields.map((field) => (
                <div key={field.name}>
                  <dt>{field.title}</dt>
                  <dd>
                    <Value {...field} />
                  </dd>
                </div>
              ))}
            </dl>
          </section>
        ))}
      </div>
      {isExplained ? (
        <Explanation record={record} />
      ) : record['host'] && record['path'] && !isSample ? (
        <div class="actions">
          <button type="button" onClick={() => setExplained(true)}>
            Explain the routing
          </button>
        </div>
      ) : null}
    </>
  )
}

const PAGES: Readonly<Record<string, string>> = {
  api: 'apis',
  consumer: 'consumers',
  gateway: 'gateways',
  revision: 'history',
  rollout: 'history',
}
const FILTERS = ['client', 'code', 'target', 'route', 'host']

function Value({ name, text }: ShownField) {
  const page = PAGES[name]
  if (page !== undefined && text !== SAMPLE_GATEWAY) return <a href={href([page, text])}>{text}</a>
  if (name === 'upstream') return <a href={upstreamHref(text)}>{text.replace(/^\w+\//, '')}</a>
  if (FILTERS.includes(name))
    return (
      <a href={filteredHref('requests', [`${name}:${text}`])} title="Show requests with this value">
        {text}
      </a>
    )
  return <>{name === 'time' ? formatTime(text) : text}</>
}

function Explanation({ record }: { readonly record: ListedRecord }) {
  const { callerService, calledService: called } = record
  const caller = typeof callerService === 'string' ? callerService : undefined
  if (!isCallerHop(record['hop'])) return <Routing record={record} caller={caller} />
  if (record['api']) return <Routing record={record} caller={undefined} />
  return <p class="muted">This is an outgoing call. The gateways of {called} route it.</p>
}

type RoutingProps = { readonly record: ListedRecord; readonly caller: string | undefined }

/** The routing decision under the config that served the request. */
function Routing({ record, caller }: RoutingProps) {
  const { method, scheme, host, path, group, revision, rollout } = record
  const given = Object.entries({
    url: `${scheme}://${host}${path}`,
    method,
    group,
    caller,
    hops: 'first',
    revision,
    rollout,
  })
  const query = new URLSearchParams(
    given.flatMap(([name, value]) => (value ? [[name, String(value)]] : [])),
  )
  const { data, error } = useApi<RouteExplanation>(`v1/explain?${query.toString()}`)
  return (
    <section class="group">
      <h2>Routing at revision {revision}</h2>
      <p class="muted">
        Headers and query values are not recorded, so routes that depend on them may match
        differently here.
      </p>
      {data === null ? <Waiting error={error} /> : <Decision explained={data} />}
    </section>
  )
}
