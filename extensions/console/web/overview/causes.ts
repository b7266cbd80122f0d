import type { Problem } from '../shell/extensions.tsx'

const SEVERITIES: readonly Problem['severity'][] = ['bad', 'warning', 'accent']

/**
 * Groups the problems that have a cause in common, directly or through others: two APIs that fail on one Upstream, its target, and
 * another Upstream with that target. Groups and their members are sorted by severity, and otherwise keep their order.
 */
export function groupByCause<T extends Pick<Problem, 'severity' | 'causes'>>(
  problems: readonly T[],
): readonly (readonly T[])[] {
  const sorted = problems.toSorted(
    (a, b) => SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity),
  )
  const byCause = Map.groupBy(
    sorted.flatMap((problem) => (problem.causes ?? []).map((cause) => ({ cause, problem }))),
    ({ cause }) => cause,
  )
  const heads = new Map<T, T>()
  for (const head of sorted) {
    if (heads.has(head)) continue
    // The loop also visits the members that it adds.
    const members = new Set([head])
    for (const member of members) {
      heads.set(member, head)
      for (const cause of member.causes ?? []) {
        for (const { problem } of byCause.get(cause) ?? []) members.add(problem)
        byCause.delete(cause)
      }
    }
  }
  return [...Map.groupBy(sorted, (problem) => heads.get(problem)).values()]
}
