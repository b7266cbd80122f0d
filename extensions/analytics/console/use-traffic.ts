import { useMemo } from 'preact/hooks'
import { formatTime } from '#extensions/console/web/components/format.ts'
import { useApi, type ApiError } from '#extensions/console/web/shell/api.ts'
import type { TrafficByName } from '#extensions/console/web/shell/extensions.tsx'
import type { LastUses, Totals, TotalsRow } from '../contracts.ts'
import { describeSample } from '../sample/label.ts'

const NOTICE =
  'Analytics is off. Start the nodes with “--analytics on” to see the traffic of each API.'

const NO_REQUESTS = { requests: 0, errors: 0, p95Ms: 0 }

/** Traffic and errors of the last hour, grouped by a field of access records, and renewed every ten seconds. */
export function useTraffic(
  field: string,
  filter?: string,
): TrafficByName & { readonly rows: readonly TotalsRow[] | null; readonly error: ApiError | null } {
  const filtered = filter === undefined ? '' : `&filter=${encodeURIComponent(filter)}`
  const { data, error } = useApi<Totals>(`v1/analytics?by=${field}${filtered}`, {
    everyMs: 10_000,
  })
  const find = useMemo(() => {
    // Old figures would look current.
    if (data === null || error !== null) return () => null
    const byName = new Map(data.rows.map((row) => [String(row[field]), row] as const))
    const absent = data.more === true || data.missing.length > 0 ? null : NO_REQUESTS
    return (name: string) => byName.get(name) ?? absent
  }, [data, error, field])
  const isOff = error?.code === 'ANALYTICS_OFF' || error?.status === 403
  const notice = describeGaps(data, error)
  const caveat = data?.sampleUntil && describeSample(data.sampleUntil, formatTime)
  return {
    find,
    rows: data?.rows ?? null,
    error,
    isOff,
    caveat,
    ...(notice !== null && { notice }),
  }
}

function describeGaps(data: Totals | null, error: ApiError | null): string | null {
  if (error?.code === 'ANALYTICS_OFF') return NOTICE
  if (error !== null)
    return error.status === 403 ? null : `The traffic is unknown. ${error.message}`
  if (data === null || data.missing.length === 0) return null
  return `The traffic is incomplete: the records of ${data.missing.join(', ')} are missing.`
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
