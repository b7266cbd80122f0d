import type { History, Revision } from '#shared/api/config.ts'
import { useLoaded } from '../components/hooks.ts'
import { ApiError, call } from '../shell/api.ts'
import type { Problem } from '../shell/extensions.tsx'
import { groupByCause } from './causes.ts'

/** A problem began with a change if it began this soon after it. Health checks and quiet APIs need some time to show it. */
const ONSET_MS = 300_000
const CHANGE_AGE_MS_MAX = 86_400_000
/** Each takes up to two calls, and three more for each suspect. */
const TRACED_MAX = 20
const SUSPECTS_MAX = 3
const RETRACE_MS = 60_000

/** `isLatest`: the definitions with the problem have not changed since, as a revert requires. */
type Change = Revision & { readonly isLatest: boolean }

/** A problem, and the change with which it began. Null: there is no evidence for one. */
export type TracedProblem = Problem & { readonly change: Change | null }

/** Adds to each problem the change with which it began, also as a cause. `revision`: the latest one of the cluster. */
export function useOrigins(
  problems: readonly Problem[],
  revision: number,
): readonly TracedProblem[] {
  // Every row gets its turn before the second problem of any row.
  const traced = groupByCause(problems)
    .flatMap((group) =>
      group.filter(({ origin }) => origin).map((problem, at) => ({ problem, at })),
    )
    .toSorted((a, b) => a.at - b.at)
    .slice(0, TRACED_MAX)
    .map(({ problem }) => problem)
  const key = [revision, Math.floor(Date.now() / RETRACE_MS), ...traced.map(identify).sort()].join()
  const { data } = useLoaded(async (signal) => {
    const found = traced.map(
      async (each) => [identify(each), await findChange(each, signal)] as const,
    )
    return new Map(await Promise.all(found))
  }, key)
  return problems.map((problem) => {
    const change = data?.get(identify(problem)) ?? null
    if (change === null) return { ...problem, change }
    return {
      ...problem,
      change,
      causes: [...(problem.causes ?? []), `revision ${change.revision}`],
    }
  })
}

/** Unlike the title, this stays the same while the figures change. */
function identify({ href, causes = [] }: Problem): string {
  return [href, ...causes].join(' ')
}

/** Looks at the last few changes of the problem's definitions, the newest first. */
async function findChange({ origin }: Problem, signal: AbortSignal): Promise<Change | null> {
  if (origin === undefined) return null
  try {
    const pages = await Promise.all(
      origin.definitions.map((definition) => {
        const [kind = '', name = ''] = definition.split('/')
        const query = new URLSearchParams({
          kind,
          name,
          limit: String(SUSPECTS_MAX),
          effects: 'true',
        })
        return call<History>(`GET v1/history?${query.toString()}`, { signal }).catch(ignoreRefusal)
      }),
    )
    const histories = pages.map((page) => page?.items ?? [])
    const suspects = histories.flat().sort((a, b) => b.revision - a.revision)
    for (const suspect of suspects.slice(0, SUSPECTS_MAX)) {
      const atMs = Date.parse(suspect.at)
      if (Date.now() - atMs > CHANGE_AGE_MS_MAX) break
      if (!(await origin.beganBetween(atMs, atMs + ONSET_MS))) continue
      const older = histories.flatMap((items) => items.slice(1))
      return { ...suspect, isLatest: older.every(({ revision }) => revision !== suspect.revision) }
    }
    return null
  } catch (error) {
    if (error instanceof ApiError) return null
    throw error
  }
}

/** The user may not read the definition, or it is an upstream without a definition. */
function ignoreRefusal(error: unknown): null {
  if (error instanceof ApiError && error.status >= 400 && error.status < 500) return null
  throw error
}
