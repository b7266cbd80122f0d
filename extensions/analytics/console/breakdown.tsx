import { useMemo } from 'preact/hooks'
import {
  formatBytes,
  formatMs,
  formatShort,
  formatTime,
} from '#extensions/console/web/components/format.ts'
import { Bar } from '#extensions/console/web/components/bar.tsx'
import { ErrorRate } from '#extensions/console/web/components/error-rate.tsx'
import { Waiting } from '#extensions/console/web/components/notice.tsx'
import { Table, type Column } from '#extensions/console/web/components/table.tsx'
import { useApi } from '#extensions/console/web/shell/api.ts'
import { setFilters } from './filters.tsx'
import { callQuery, fieldLabel, type View } from './view.ts'
import type { RecordFields, Totals, TotalsRow } from '../contracts.ts'
import { describeSample } from '../sample/label.ts'

const GROUPS_MAX = 500
const REFRESH_MS = 5_000

/** The largest groups of a field. Each leads to its own requests. */
export function Breakdown({ view }: { readonly view: View }) {
  const { by, filters } = view
  const path = `v1/analytics?${callQuery(view)}&by=${by}&limit=${GROUPS_MAX}`
  const { data, error } = useApi<Totals>(path, { everyMs: REFRESH_MS })
  const columns = useMemo(
    () => buildColumns(view, (filter) => setFilters([...filters, filter]), data?.rows ?? []),
    [by, filters.join(), data, view.fields],
  )
  return (
    <section class="group">
      <h2>Requests by {fieldLabel(by, view)}</h2>
      {data === null ? (
        <Waiting error={error} />
      ) : (
        <Table
          label={`Requests by ${by}`}
          rows={data.rows}
          columns={columns}
          keyOf={(row) => String(row[by])}
          empty="No requests."
        />
      )}
      {data?.sampleUntil === undefined ? null : (
        <p class="hint">{describeSample(data.sampleUntil, formatTime)}</p>
      )}
      {data?.more === true ? <p class="muted">Only the largest groups are shown.</p> : null}
    </section>
  )
}

function buildColumns(
  view: View,
  filter: (text: string) => void,
  rows: readonly TotalsRow[],
): readonly Column<TotalsRow>[] {
  const { by, fields } = view
  const most = rows.reduce((highest, { requests }) => Math.max(highest, requests), 1)
  return [
    {
      id: 'group',
      title: fieldLabel(by, view),
      cell: (row) => {
        const value = row[by] ?? ''
        return (
          <button type="button" class="plain" onClick={() => filter(`${by}:${value}`)}>
            {value === '' ? '(none)' : value}
          </button>
        )
      },
      sort: (row) => row[by] ?? '',
    },
    {
      id: 'share',
      title: 'Share',
      cell: ({ requests }) => <Bar share={requests / most} />,
      isWide: true,
    },
    {
      id: 'requests',
      title: 'Requests',
      cell: ({ requests }) => formatShort(requests),
      sort: ({ requests }) => requests,
      isNumber: true,
    },
    {
      id: 'errors',
      title: 'Errors',
      cell: ({ errors, requests }) => (errors === 0 ? '' : <ErrorRate {...{ errors, requests }} />),
      sort: ({ errors, requests }) => errors / requests,
      isNumber: true,
    },
    {
      id: 'p95',
      title: 'p95',
      cell: ({ p95Ms }) => formatMs(p95Ms),
      sort: ({ p95Ms }) => p95Ms,
      isNumber: true,
      isWide: true,
    },
    {
      id: 'bytes',
      title: 'Sent',
      cell: ({ responseBytes }) => formatBytes(responseBytes),
      sort: ({ responseBytes }) => responseBytes,
      isNumber: true,
      isWide: true,
    },
    ...fields.totals.filter(({ name }) => rows.some((row) => name in row)).map(totalColumn),
  ]
}

const WHOLE = new Intl.NumberFormat('en', { minimumFractionDigits: 2, maximumFractionDigits: 2 })
const FRACTION = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 })

const FORMATS = {
  count: formatShort,
  millis: formatMs,
  amount: (amount: number) => (amount >= 1 ? WHOLE : FRACTION).format(amount),
}

function totalColumn({
  name,
  title,
  type,
  currency = '',
}: RecordFields['totals'][number]): Column<TotalsRow> {
  return {
    id: name,
    title,
    cell: ({ [name]: value }) =>
      typeof value === 'number' ? `${FORMATS[type](value)} ${currency}`.trim() : '',
    sort: (row) => row[name] ?? 0,
    isNumber: true,
    isWide: type !== 'amount',
    hideIf: 'mostly-empty',
  }
}
