import { useMemo } from 'preact/hooks'
import { useApi, type ApiError } from '#console/shell/api.ts'
import type { TrafficByName } from '#console/shell/extensions.tsx'
import type { LastUses, Totals, TotalsRow } from '../contracts.ts'

const NOTICE =
  'Analytics is off. Start the nodes with “--analytics on” to see the traffic of each API.'

/** Traffic and errors of the last hour, grouped by a field of access records, and renewed every ten seconds. */
export function useTraffic(
  field: string,
  filter?: string,
): TrafficByName & { readonly rows: readonly TotalsRow[] | null; readonly error: ApiError | null } {
  const filtered = filter === undefined ? '' : `&filter=${encodeURIComponent(filter)}`
  const { data, error } = useApi<Totals>(`v1/analytics?by=${field}${filtered}`, {
    everyMs: 10_000,
  })
  const byName = useMemo(
    () => new Map(data?.rows.map((row) => [String(row[field]), row] as const)),
    [data, field],
  )
  const isOff = error?.code === 'ANALYTICS_OFF'
  return { byName, rows: data?.rows ?? null, error, isOff, ...(isOff && { notice: NOTICE }) }
}

/** When each key of a Consumer was last used. Null while that is unknown, or if the records of a node are missing. */
export function useKeyUses(consumer: string): ReadonlyMap<string, string> | null {
  const { data } = useApi<LastUses>(`v1/analytics/consumers/${encodeURIComponent(consumer)}/keys`)
  if (data === null || data.missing.length > 0) return null
  return new Map(data.items.map(({ key, lastUsedAt }) => [key, lastUsedAt]))
}

/** Whether the cluster stores no records. */
export function useIsOff(): boolean {
  return useApi('v1/analytics?from=-1s').error?.code === 'ANALYTICS_OFF'
}
