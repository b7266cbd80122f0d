import { useMemo } from 'preact/hooks'
import { useApi } from '../../../console/shell/api.ts'
import type { Traffic, TrafficByName } from '../../../console/shell/extensions.tsx'

export type TrafficRow = Traffic & {
  readonly time?: string
  readonly [field: string]: string | number | null | undefined
}

type Analytics = { readonly rows: readonly TrafficRow[]; readonly missing: readonly string[] }

const NOTICE =
  'This cluster keeps no analytics, so the list shows no traffic. Start nodes with “--analytics on” to see it.'

/** Traffic and errors of the last hour, grouped by a field of access records, and renewed every ten seconds. */
export function useTraffic(
  field: string,
  filter?: string,
): TrafficByName & { readonly rows: readonly TrafficRow[] | null } {
  const filtered = filter === undefined ? '' : `&filter=${encodeURIComponent(filter)}`
  const { data, error } = useApi<Analytics>(`v1/analytics?by=${field}${filtered}`, {
    everyMs: 10_000,
  })
  const byName = useMemo(
    () => new Map(data?.rows.map((row) => [String(row[field]), row] as const)),
    [data, field],
  )
  const isOff = error?.code === 'ANALYTICS_OFF'
  return { byName, rows: data?.rows ?? null, isOff, ...(isOff && { notice: NOTICE }) }
}
