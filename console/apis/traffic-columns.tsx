import { formatMs, formatShare, formatShort } from '../components/format.ts'
import type { Column } from '../components/table.tsx'
import type { Traffic } from '../shell/extensions.tsx'

/** Columns for the traffic of the last hour, in lists of APIs and of Consumers. */
export const TRAFFIC_COLUMNS: readonly Column<{ readonly traffic: Traffic | null }>[] = [
  {
    id: 'requests',
    title: 'Requests/h',
    cell: ({ traffic }) => (traffic === null ? '0' : formatShort(traffic.requests)),
    sort: ({ traffic }) => traffic?.requests ?? 0,
    isNumber: true,
  },
  {
    id: 'errors',
    title: 'Errors',
    cell: ({ traffic }) =>
      traffic === null || traffic.errors === 0 ? (
        ''
      ) : (
        <span class="bad">{formatShare(traffic.errors, traffic.requests)}</span>
      ),
    sort: ({ traffic }) => (traffic === null ? 0 : traffic.errors / traffic.requests),
    isNumber: true,
  },
  {
    id: 'p95',
    title: 'p95',
    cell: ({ traffic }) => (traffic === null ? '' : formatMs(traffic.p95Ms)),
    sort: ({ traffic }) => traffic?.p95Ms ?? 0,
    isNumber: true,
    isWide: true,
  },
]
