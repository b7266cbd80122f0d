import {
  formatCount,
  formatSentence,
  formatShare,
} from '#extensions/console/web/components/format.ts'
import { ownerOf } from '#extensions/console/web/overview/causes.ts'
import { call, useApi } from '#extensions/console/web/shell/api.ts'
import type { Problem } from '#extensions/console/web/shell/extensions.tsx'
import { KINDS } from '#shared/definitions/kinds.ts'
import type { Totals, TotalsRow } from '../contracts.ts'
import { SAMPLE_GATEWAY } from '../sample/label.ts'
import { filteredHref } from './link.ts'

const PATH = `v1/analytics?from=-5m&filter=!api:&filter=!gateway:${encodeURIComponent(SAMPLE_GATEWAY)}`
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

type Rule = (typeof RULES)[number]

/** The APIs that failed in the last five minutes, with the most frequent reason. Null while they are loading. */
export function useProblems(): readonly Problem[] | null {
  const all = useApi<Totals>(`${PATH}&by=api`, REFRESH)
  const failed = useApi<Totals>(
    `${PATH}&filter=!outcome:ok&by=api,upstream,outcome,status,reason`,
    REFRESH,
  )
  const error = all.error ?? failed.error
  if (error?.code === 'ANALYTICS_OFF' || error?.status === 403) return []
  // The store is unavailable. `OverviewTraffic` shows why.
  if (error?.code === 'OVERLOADED') return []
  if (all.data === null || failed.data === null) return null
  const failures = Map.groupBy(failed.data.rows, ({ api }) => api)
  const found = all.data.rows.flatMap(({ api, requests }) =>
    RULES.flatMap((rule) => {
      const { severity, verb, outcome, requestsMin, shareMin } = rule
      const rows = failures.get(api)?.filter((row) => row['outcome'] === outcome) ?? []
      const count = Math.min(
        requests,
        rows.reduce((sum, row) => sum + row.requests, 0),
      )
      const [worst] = rows.sort((a, b) => b.requests - a.requests)
      if (worst === undefined || count < requestsMin || count < shareMin * requests) return []
      const own = `Api/${api}`
      // The upstream is not at fault for what it refuses, or for requests that never reached it.
      const upstream =
        outcome === 'failed' && worst['upstream'] ? ownerOf(String(worst['upstream'])) : null
      return {
        causes: upstream === null ? [own] : [own, upstream],
        origin: {
          definitions: [own, upstream ?? `Defaults/${KINDS.Defaults.onlyName}`],
          beganBetween: (fromMs: number, toMs: number) =>
            beganBetween({ api: String(api), rule, share: count / requests }, fromMs, toMs),
        },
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

/** Whether an API was fine before the period, has had the problem in it, and has had it for much of the time since. */
async function beganBetween(
  { api, rule, share }: { readonly api: string; readonly rule: Rule; readonly share: number },
  fromMs: number,
  toMs: number,
): Promise<boolean> {
  const measure = async (startMs: number, endMs?: number): Promise<number> => {
    const query = new URLSearchParams({ by: 'outcome', filter: `api:${api}` })
    query.append('filter', `!gateway:${SAMPLE_GATEWAY}`)
    query.set('from', new Date(startMs).toISOString())
    if (endMs !== undefined) query.set('to', new Date(endMs).toISOString())
    const { rows, missing } = await call<Totals>(`GET v1/analytics?${query.toString()}`)
    // Incomplete records are no evidence: every comparison below fails.
    if (missing.length > 0) return Number.NaN
    const affected = rows.find((row) => row['outcome'] === rule.outcome)?.requests ?? 0
    return affected / (rows.reduce((sum, { requests }) => sum + requests, 0) || 1)
  }
  return (
    (await measure(2 * fromMs - toMs, fromMs)) < rule.shareMin &&
    (await measure(fromMs, toMs)) >= rule.shareMin &&
    (await measure(fromMs)) >= share / 2
  )
}

function describeReason({ status, reason }: TotalsRow): string {
  const text = String(reason ?? 'the target responds with an error')
  return formatSentence(Number(status) < 400 ? text : `Status ${status}: ${text}`)
}
