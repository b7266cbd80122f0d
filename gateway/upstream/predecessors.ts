import type { UpstreamSpec } from '#shared/definitions/upstreams/upstream.ts'
import { listDestinations } from '#shared/routing/compile/upstream-keys.ts'

/** An upstream before or after a change. */
type Version = { readonly key: string; readonly spec: UpstreamSpec }

/** What an upstream must keep to be the successor of another, best first: its key and a target, its whole spec, its key, or a target. */
const LIKENESSES: readonly ((version: Version) => readonly string[])[] = [
  ({ key, spec }) => listDestinations(spec).map((destination) => `${key}\n${destination}`),
  ({ spec }) => [JSON.stringify(spec)],
  ({ key }) => [key],
  ({ spec }) => listDestinations(spec),
]

/**
 * Pairs the upstreams that a change has removed or replaced with those that it has written. Returns the predecessors by the keys of
 * their successors. Each has at most one successor.
 *
 * For example, a route gets another method, so its inline upstream `Api/shop GET /orders` becomes `Api/shop GET,PUT /orders`.
 */
export function findPredecessors<Old extends Version>(
  removed: readonly Old[],
  written: readonly Version[],
): ReadonlyMap<string, Old> {
  const predecessors = new Map<string, Old>()
  const left = new Set(removed)
  for (const marksOf of LIKENESSES) {
    const marked = [...left].flatMap((old) => marksOf(old).map((mark) => ({ mark, old })))
    const byMark = Map.groupBy(marked, ({ mark }) => mark)
    for (const version of written) {
      if (left.size === 0) return predecessors
      if (predecessors.has(version.key)) continue
      const alike = marksOf(version).flatMap((mark) => byMark.get(mark) ?? [])
      const old = alike.find((each) => left.has(each.old))?.old
      if (old !== undefined && left.delete(old)) predecessors.set(version.key, old)
    }
  }
  return predecessors
}
