import { call } from '#extensions/console/web/shell/api.ts'
import type { ConsoleExtension } from '#extensions/console/web/shell/extensions.tsx'
import { DEFAULTS_KEY, splitKey } from '#shared/definitions/changes.ts'
import type { Totals } from '../contracts.ts'
import { PROBLEM_RULES, PROBLEM_WINDOW_MS } from '../problem-rules.ts'
import { SAMPLE_GATEWAY } from '../sample/label.ts'
import { filteredHref } from './link.ts'

type Rule = (typeof PROBLEM_RULES)[number]

/** Links a failing API to its requests, and finds out from them when it began to fail. */
export const explainProblem: NonNullable<ConsoleExtension['explainProblem']> = (problem) => {
  const rule = PROBLEM_RULES.find(({ code }) => code === problem.code)
  if (rule === undefined) return null
  const api = splitKey(problem.subject).name
  return {
    href: filteredHref('requests', [`api:${api}`, `outcome:${rule.outcome}`]),
    origin: {
      definitions: [...new Set([problem.subject, problem.related?.[0] ?? DEFAULTS_KEY])],
      beganBetween: (fromMs, toMs) => beganBetween({ api, rule }, fromMs, toMs),
    },
  }
}

/** Whether an API was fine before the period, has had the problem in it, and has had it for much of the time since. */
async function beganBetween(
  { api, rule }: { readonly api: string; readonly rule: Rule },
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
    (await measure(fromMs)) >= (await measure(Date.now() - PROBLEM_WINDOW_MS)) / 2
  )
}
