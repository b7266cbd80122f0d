import { useMemo } from 'preact/hooks'
import { useApi } from '../../../console/shell/api.ts'
import type { TrafficByName } from '../../../console/shell/extensions.tsx'
import type { Totals, TotalsRow } from '../contracts.ts'

const NOTICE =
  'This cluster keeps no analytics, so the list shows no traffic. Start nodes with “--analytics on” to see it.'

/** Traffic and errors of the last hour, grouped by a field of access records, and renewed every ten seconds. */
export function useTraffic(
  field: string,
  filter?: string,
): TrafficByName & { readonly rows: readonly TotalsRow[] | null } {
  const filtered = filter === undefined ? '' : `&filter=${encodeURIComponent(filter)}`
  const { data, error } = useApi<Totals>(`v1/analytics?by=${field}${filtered}`, {
    everyMs: 10_000,
  })
  const byName = useMemo(
    () => new Map(data?.rows.map((row) => [String(row[field]), row] as const)),
    [data, field],
  )
  const isOff = error?.code === 'ANALYTICS_OFF'
  return { byName, rows: data?.rows ?? null, isOff, ...(isOff && { notice: NOTICE }) }
}
