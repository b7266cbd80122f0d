import { Ban, TriangleAlert } from 'lucide-preact'
import { formatMs, formatShort } from '#extensions/console/web/components/format.ts'
import type { Column } from '#extensions/console/web/components/table.tsx'
import type { Service, Traffic } from '../contracts.ts'

type Row = { readonly traffic: Traffic | null }

/** Columns for the calls of the last minute, to a service or from one caller. */
export const TRAFFIC_COLUMNS: readonly Column<Row>[] = [
  {
    id: 'rate',
    title: 'Calls/s',
    cell: ({ traffic }) => formatShort(traffic?.callsPerSecond ?? 0),
    sort: ({ traffic }) => traffic?.callsPerSecond ?? 0,
    isNumber: true,
  },
  {
    id: 'success',
    title: 'Success',
    cell: ({ traffic }) => traffic && <Success {...traffic} />,
    sort: ({ traffic }) => traffic?.successRate ?? 1,
    isNumber: true,
  },
  {
    id: 'denied',
    title: 'Denied/s',
    cell: ({ traffic }) =>
      traffic === null || traffic.deniedPerSecond === 0 ? null : (
        <span class="warning">
          <Ban /> {formatShort(traffic.deniedPerSecond)}
        </span>
      ),
    sort: ({ traffic }) => traffic?.deniedPerSecond ?? 0,
    isNumber: true,
  },
  ...(['p50', 'p95', 'p99'] as const).map((id): Column<Row> => ({
    id,
    title: id,
    cell({ traffic }) {
      const ms = traffic?.[`${id}Ms`] ?? null
      return ms === null ? null : formatMs(ms)
    },
    sort: ({ traffic }) => traffic?.[`${id}Ms`] ?? 0,
    isNumber: true,
    isWide: true,
  })),
]

function Success({ successRate, failing }: Traffic) {
  if (successRate === null) return null
  // Rounded down, so that only a service without failures shows 100 %.
  return (
    <span class={failing ? 'bad' : ''}>
      {failing ? <TriangleAlert /> : null} {Math.floor(successRate * 1_000) / 10} %
    </span>
  )
}

/** Returns how many replicas of a service are ready. */
export function countReady({ replicas }: Pick<Service, 'replicas'>): number {
  return replicas.filter(({ ready }) => ready).length
}

/** A badge such as `2 of 3 ready`. */
export function Replicas({ replicas }: Pick<Service, 'replicas'>) {
  if (replicas.length === 0) return <span class="badge bad">no replicas</span>
  const ready = countReady({ replicas })
  const tone = ready === 0 ? 'bad' : ready < replicas.length ? 'warning' : 'good'
  return (
    <span class={`badge ${tone}`}>
      {ready} of {replicas.length} ready
    </span>
  )
}
