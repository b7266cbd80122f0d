import { useMemo } from 'preact/hooks'
import { useApi } from '../shell/api.ts'

/** Requests of one group within the last hour. */
export type Traffic = {
  readonly requests: number
  readonly errors: number
  readonly p50Ms: number
  readonly p95Ms: number
}

export type TrafficRow = Traffic & {
  readonly time?: string
  readonly [field: string]: string | number | null | undefined
}

type Analytics = { readonly rows: readonly TrafficRow[]; readonly missing: readonly string[] }

export type TrafficByName = {
  readonly byName: ReadonlyMap<string, Traffic>
  readonly rows: readonly TrafficRow[] | null
  /** The nodes keep no analytics. */
  readonly isOff: boolean
}

/** Traffic and errors of the last hour, grouped by a field of access records, and renewed every ten seconds. */
export function useTraffic(field: string, filter?: string): TrafficByName {
  const filtered = filter === undefined ? '' : `&filter=${encodeURIComponent(filter)}`
  const { data, error } = useApi<Analytics>(`v1/analytics?by=${field}${filtered}`, {
    everyMs: 10_000,
  })
  const byName = useMemo(
    () => new Map(data?.rows.map((row) => [String(row[field]), row] as const)),
    [data, field],
  )
  const isOff = error?.code === 'ANALYTICS_OFF'
  return { byName, rows: data?.rows ?? null, isOff }
}
