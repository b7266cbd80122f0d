import { useMemo } from 'preact/hooks'
import {
  formatBytes,
  formatMs,
  formatShare,
  formatShort,
} from '../../../console/components/format.ts'
import { Waiting } from '../../../console/components/notice.tsx'
import { Table, type Column } from '../../../console/components/table.tsx'
import { useApi } from '../../../console/shell/api.ts'
import { setQuery } from '../../../console/shell/router.ts'
import { setFilters } from './filters.tsx'
import { callQuery, FIELDS, type View } from './view.ts'
import type { Totals, TotalsRow } from '../contracts.ts'

const GROUPS_MAX = 500
const REFRESH_MS = 5_000

/** The largest groups of a field. Each leads to its own requests. */
export function Breakdown({ view }: { readonly view: View }) {
  const { by, filters } = view
  const path = `v1/analytics?${callQuery(view)}&by=${by}&limit=${GROUPS_MAX}`
  const { data, error } = useApi<Totals>(path, { everyMs: REFRESH_MS })
  const columns = useMemo(
    () => columnsOf(by, (filter) => setFilters([...filters, filter]), data?.rows ?? []),
    [by, filters.join(), data],
  )
  return (
    <section class="group">
      <div class="filters">
        <h2>By</h2>
        <select
          aria-label="Group by"
          class="by"
          value={by}
          onChange={({ currentTarget }) => setQuery({ by: currentTarget.value })}
        >
          {FIELDS.map(({ id, title }) => (
            <option key={id} value={id}>
              {title}
            </option>
          ))}
        </select>
      </div>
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
      {data?.more === true ? <p class="muted">Only the largest groups are shown.</p> : null}
    </section>
  )
}

function columnsOf(
  by: string,
  filter: (text: string) => void,
  rows: readonly TotalsRow[],
): readonly Column<TotalsRow>[] {
  const most = rows.reduce((highest, { requests }) => Math.max(highest, requests), 1)
  return [
    {
      id: 'group',
      title: FIELDS.find(({ id }) => id === by)?.title ?? by,
      cell: (row) => {
        const value = row[by] ?? ''
        return (
          <button type="button" class="plain" onClick={() => filter(`${by}:${value}`)}>
            {value === '' ? 'unknown' : value}
          </button>
        )
      },
      sort: (row) => row[by] ?? '',
    },
    {
      id: 'share',
      title: '',
      cell: ({ requests }) => (
        <span class="bar" aria-hidden="true">
          <span style={{ width: `${(100 * requests) / most}%` }} />
        </span>
      ),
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
      cell: ({ errors, requests }) =>
        errors === 0 ? '' : <span class="bad">{formatShare(errors, requests)}</span>,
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
    ...(rows.some(({ inputTokens }) => inputTokens !== undefined) ? MODEL_COLUMNS : []),
  ]
}

const MODEL_COLUMNS: readonly Column<TotalsRow>[] = (
  [
    ['inputTokens', 'Tokens in', formatShort],
    ['outputTokens', 'Tokens out', formatShort],
    ['firstTokenP50Ms', 'First token', formatMs],
    ['cost', 'Cost', (cost: number) => cost.toFixed(cost >= 1 ? 2 : 6)],
  ] as const
).map(([id, title, format]) => ({
  id,
  title,
  cell: ({ [id]: value }) => (typeof value === 'number' ? format(value) : ''),
  sort: (row) => row[id] ?? 0,
  isNumber: true,
  isWide: id !== 'cost',
}))
