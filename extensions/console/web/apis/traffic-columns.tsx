import { ErrorRate } from '../components/error-rate.tsx'
import { formatMs, formatShort } from '../components/format.ts'
import { Unknown } from '../components/notice.tsx'
import type { Column } from '../components/table.tsx'
import type { Traffic } from '../shell/extensions.tsx'

/** Columns for the traffic of the last hour, in lists of APIs, routes and Consumers. Null: it is unknown. */
export const TRAFFIC_COLUMNS: readonly Column<{ readonly traffic: Traffic | null }>[] = [
  {
    id: 'requests',
    title: 'Requests/h',
    cell: ({ traffic }) => (traffic === null ? <Unknown /> : formatShort(traffic.requests)),
    sort: ({ traffic }) => traffic?.requests ?? 0,
    isNumber: true,
  },
  {
    id: 'errors',
    title: 'Errors',
    cell: ({ traffic }) =>
      traffic === null || traffic.errors === 0 ? '' : <ErrorRate {...traffic} />,
    sort: ({ traffic }) => (traffic === null ? 0 : traffic.errors / (traffic.requests || 1)),
    isNumber: true,
  },
  {
    id: 'p95',
    title: 'p95',
    cell: ({ traffic }) =>
      traffic === null || traffic.requests === 0 ? '' : formatMs(traffic.p95Ms),
    sort: ({ traffic }) => traffic?.p95Ms ?? 0,
    isNumber: true,
    isWide: true,
  },
]
