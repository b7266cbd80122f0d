import { Download, Pause, Play } from 'lucide-preact'
import { useEffect, useState } from 'preact/hooks'
import { Confirm } from '#extensions/console/web/components/dialog.tsx'
import { SelectField } from '#extensions/console/web/components/field.tsx'
import { formatMs, formatTime } from '#extensions/console/web/components/format.ts'
import { useAction } from '#extensions/console/web/components/hooks.ts'
import { Problem, Waiting } from '#extensions/console/web/components/notice.tsx'
import { Table, type Column } from '#extensions/console/web/components/table.tsx'
import { call, download, useApi } from '#extensions/console/web/shell/api.ts'
import type { PageProps } from '#extensions/console/web/shell/extensions.tsx'
import { go, href, setQuery, useRoute } from '#extensions/console/web/shell/router.ts'
import type { RecordFields } from '../contracts.ts'
import { SAMPLE_GATEWAY } from '../sample/label.ts'
import { AnalyticsOff, Missing } from './charts.tsx'
import { Filters } from './filters.tsx'
import { RequestView, StatusBadge } from './request-view.tsx'
import { useIsOff } from './use-traffic.ts'
import { callQuery, parseView, type ListedRecord, type RecordPage, type View } from './view.ts'

const PAGE_ITEMS = 50
const LIVE_MS = 1_000

/** `#/requests`: single requests, newest first. `#/requests/ID`: what happened to one. */
export function RequestsPage({ path: [id], query }: PageProps) {
  const isOff = useIsOff()
  if (id !== undefined) return <RequestView key={id} id={id} time={query['at'] ?? null} />
  return (
    <>
      <div class="title">
        <h1 tabIndex={-1}>Requests</h1>
        {isOff ? null : <FindById />}
      </div>
      <Requests filters={[]} />
    </>
  )
}

/** The requests to one API. */
export function ApiRequests({ name }: { readonly name: string }) {
  return <Requests filters={[`api:${name}`]} />
}

function FindById() {
  const [id, setId] = useState('')
  const find = (event: Event): void => {
    event.preventDefault()
    go(['requests', id.trim()])
  }
  return (
    <form class="filters" onSubmit={find}>
      <input
        type="search"
        aria-label="Request ID"
        placeholder="Request ID (X-Request-Id)"
        required
        value={id}
        onInput={({ currentTarget }) => setId(currentTarget.value)}
      />
      <button type="submit">Find</button>
    </form>
  )
}

/** `filters` apply in addition to those in the URL. */
function Requests({ filters }: Pick<View, 'filters'>) {
  const { query } = useRoute()
  const shown = parseView(query, useApi<RecordFields>('v1/analytics/fields').data)
  const selection = callQuery({ ...shown, filters: [...filters, ...shown.filters] })
  const isLive = query['live'] === 'on' && shown.to === ''
  const [isExporting, setExporting] = useState(false)
  if (useIsOff()) return <AnalyticsOff />
  return (
    <>
      <div class="title">
        <Filters view={shown} />
        <div class="actions">
          <button
            type="button"
            aria-pressed={isLive}
            onClick={() => setQuery(isLive ? { live: null } : { live: 'on', from: null, to: null })}
          >
            {isLive ? <Pause /> : <Play />} Live tail
          </button>
          <button type="button" onClick={() => setExporting(true)}>
            <Download /> Export
          </button>
        </div>
      </div>
      <RequestTable selection={selection} isLive={isLive} />
      {isExporting ? <Export selection={selection} onClose={() => setExporting(false)} /> : null}
    </>
  )
}

function RequestTable({
  selection,
  isLive,
}: {
  readonly selection: string
  readonly isLive: boolean
}) {
  const path = `v1/analytics/requests?${selection}&limit=${PAGE_ITEMS}`
  const { data, error } = useApi<RecordPage>(path, isLive ? { everyMs: LIVE_MS } : {})
  const [older, setOlder] = useState<Pick<RecordPage, 'items' | 'cursor'> | null>(null)
  useEffect(() => setOlder(null), [data])
  const cursor = (older ?? data)?.cursor ?? null
  const { run: loadOlder, error: problem } = useAction(async () => {
    const next = await call<RecordPage>(`GET ${path}&cursor=${encodeURIComponent(cursor ?? '')}`)
    setOlder({ items: [...(older?.items ?? []), ...next.items], cursor: next.cursor })
  })
  if (data === null) return <Waiting error={error} />
  return (
    <>
      <Missing nodes={data.missing} />
      <Table
        label="Requests"
        rows={[...data.items, ...(older?.items ?? [])]}
        columns={COLUMNS}
        hasTallRows
        keyOf={({ time, requestId, api, gateway }) => `${time} ${requestId} ${api} ${gateway}`}
        empty="No requests match this period and these filters."
      />
      {(problem ?? error) === null ? null : <Problem error={problem ?? error} />}
      {cursor === null || isLive ? null : (
        <div class="actions">
          <button type="button" onClick={loadOlder}>
            Load older requests
          </button>
        </div>
      )}
    </>
  )
}

const COLUMNS: readonly Column<ListedRecord>[] = [
  {
    id: 'time',
    title: 'Time',
    cell: ({ time, gateway }) => (
      <>
        {gateway === SAMPLE_GATEWAY ? <span class="badge warning">sample</span> : null}{' '}
        {shortTime(time)}
      </>
    ),
  },
  {
    id: 'status',
    title: 'Status',
    cell: (record) => (
      <>
        <StatusBadge record={record} />{' '}
        {record['wouldRefuse'] && !record['code'] ? (
          <span class="badge">would refuse: {record['wouldRefuse']}</span>
        ) : null}
      </>
    ),
    sort: ({ status }) => Number(status),
  },
  {
    id: 'request',
    title: 'Request',
    cell: ({ method, path, stream, requestId, time, reason, code }) => (
      <div class="request">
        <a href={href(['requests', String(requestId)], { at: time })}>
          {stream ?? `${method ?? ''} ${path}`}
        </a>
        {(reason ?? code) && <p class="hint">{reason ?? code}</p>}
      </div>
    ),
    isText: true,
  },
  ...Object.entries({ Caller: 'callerService', Service: 'calledService' }).map(
    ([title, field]): Column<ListedRecord> => ({
      id: title,
      title,
      cell: (record) => record[field] ?? undefined,
      isWide: true,
      hideIf: 'empty',
    }),
  ),
  { id: 'api', title: 'API', cell: ({ api }) => api, isWide: true },
  { id: 'consumer', title: 'Consumer', cell: ({ consumer }) => consumer, isWide: true },
  {
    id: 'duration',
    title: 'Duration',
    cell: ({ durationMs }) => formatMs(Number(durationMs)),
    sort: ({ durationMs }) => Number(durationMs),
    isNumber: true,
    isWide: true,
  },
]

/** The time alone, if it was today. */
function shortTime(time: string): string {
  const date = new Date(time)
  const isToday = date.toDateString() === new Date().toDateString()
  return isToday ? date.toLocaleTimeString('en-GB') : formatTime(time)
}

const FORMATS = [
  { value: 'csv', title: 'CSV' },
  { value: 'jsonl', title: 'JSON Lines' },
  { value: 'parquet', title: 'Parquet' },
]

function Export({
  selection,
  onClose,
}: {
  readonly selection: string
  readonly onClose: () => void
}) {
  const [format, setFormat] = useState('csv')
  const save = () =>
    download(`v1/analytics/export?${selection}&format=${format}`, `requests.${format}`)
  return (
    <Confirm title="Export requests" action="Download" onConfirm={save} onClose={onClose}>
      <p>
        The file contains every request that matches the period and the filters, with all fields.
      </p>
      <SelectField label="Format" value={format} onInput={setFormat} choices={FORMATS} />
    </Confirm>
  )
}
