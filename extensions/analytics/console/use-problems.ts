import { formatCount, formatSentence, formatShare } from '../../../console/components/format.ts'
import { useApi } from '../../../console/shell/api.ts'
import type { Problem } from '../../../console/shell/extensions.tsx'
import type { Totals, TotalsRow } from '../contracts.ts'
import { filteredHref } from './link.ts'

const PATH = 'v1/analytics?from=-5m&filter=!api:'
const REFRESH = { everyMs: 5_000 }

/** When an API is listed. Some rejections are normal for a protected API, so they count only if there is little else. */
const RULES = [
  {
    severity: 'bad',
    verb: 'fails',
    statuses: '5xx',
    requestsMin: 3,
    shareMin: 0.05,
    counts: (status: number) => status >= 500,
  },
  {
    severity: 'warning',
    verb: 'rejects',
    statuses: '4xx',
    requestsMin: 20,
    shareMin: 0.9,
    counts: (status: number) => status < 500,
  },
] as const

/** The APIs that failed in the last five minutes, with the most frequent reason. Null while they are loading. */
export function useProblems(): readonly Problem[] | null {
  const all = useApi<Totals>(`${PATH}&by=api`, REFRESH)
  const failed = useApi<Totals>(`${PATH}&filter=status:>=400&by=api,status,code,reason`, REFRESH)
  const error = all.error ?? failed.error
  if (error?.code === 'ANALYTICS_OFF' || error?.status === 403) return []
  // The store is unavailable. `OverviewTraffic` shows why.
  if (error?.code === 'OVERLOADED') return []
  if (all.data === null || failed.data === null) return null
  const failures = Map.groupBy(failed.data.rows, ({ api }) => api)
  const found = all.data.rows.flatMap(({ api, requests }) =>
    RULES.flatMap(({ severity, verb, statuses, requestsMin, shareMin, counts }) => {
      const rows = failures.get(api)?.filter(({ status }) => counts(Number(status))) ?? []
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
        detail: `${formatCount(count)} of ${formatCount(requests)} in the last 5 minutes. ${reasonOf(worst)}`,
        href: filteredHref('requests', [`api:${api}`, `status:${statuses}`]),
      }
    }),
  )
  return found.sort((a, b) => b.count - a.count)
}

function reasonOf({ status, code, reason }: TotalsRow): string {
  return formatSentence(
    `Status ${status}: ${reason ?? code ?? 'the target responds with this status'}`,
  )
}
