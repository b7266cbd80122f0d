import { formatCount, formatSentence, formatShare } from '#console/components/format.ts'
import { useApi } from '#console/shell/api.ts'
import type { Problem } from '#console/shell/extensions.tsx'
import type { Totals, TotalsRow } from '../contracts.ts'
import { filteredHref } from './link.ts'

const PATH = 'v1/analytics?from=-5m&filter=!api:'
const REFRESH = { everyMs: 5_000 }

/** When an API is listed. Some rejections are normal for a protected API, so they count only if there is little else. */
const RULES = [
  {
    severity: 'bad',
    verb: 'fails',
    outcome: 'failed',
    requestsMin: 3,
    shareMin: 0.05,
  },
  {
    severity: 'warning',
    verb: 'rejects',
    outcome: 'refused',
    requestsMin: 20,
    shareMin: 0.9,
  },
] as const

/** The APIs that failed in the last five minutes, with the most frequent reason. Null while they are loading. */
export function useProblems(): readonly Problem[] | null {
  const all = useApi<Totals>(`${PATH}&by=api`, REFRESH)
  const failed = useApi<Totals>(`${PATH}&filter=!outcome:ok&by=api,outcome,status,reason`, REFRESH)
  const error = all.error ?? failed.error
  if (error?.code === 'ANALYTICS_OFF' || error?.status === 403) return []
  // The store is unavailable. `OverviewTraffic` shows why.
  if (error?.code === 'OVERLOADED') return []
  if (all.data === null || failed.data === null) return null
  const failures = Map.groupBy(failed.data.rows, ({ api }) => api)
  const found = all.data.rows.flatMap(({ api, requests }) =>
    RULES.flatMap(({ severity, verb, outcome, requestsMin, shareMin }) => {
      const rows = failures.get(api)?.filter((row) => row['outcome'] === outcome) ?? []
      const count = Math.min(
        requests,
        rows.reduce((sum, row) => sum + row.requests, 0),
      )
      const [worst] = rows.sort((a, b) => b.requests - a.requests)
      if (worst === undefined || count < requestsMin || count < shareMin * requests) return []
      return {
        count,
        severity,
        title: `API ${api} ${verb} ${formatShare(count, requests)} of its requests`,
        detail: `${formatCount(count)} of ${formatCount(requests)} in the last 5 minutes. ${describeReason(worst)}`,
        href: filteredHref('requests', [`api:${api}`, `outcome:${outcome}`]),
      }
    }),
  )
  return found.sort((a, b) => b.count - a.count)
}

function describeReason({ status, reason }: TotalsRow): string {
  const text = String(reason ?? 'the target responds with an error')
  return formatSentence(Number(status) < 400 ? text : `Status ${status}: ${text}`)
}
