import { PURGES_KEPT_MAX, type PurgeSelection, type PurgeSpec } from './plugin/purge.ts'

/** Size of the list as JSON. */
export const PURGES_KEPT_CHARS_MAX = 16 * 1_024

/** The name of that definition. */
export const PURGE_NAME = 'recent'

/**
 * The spec after one more purge. Old purges are dropped half a list at a time, because every gateway must be notified of that,
 * whereas a purge concerns only the groups of its API.
 */
export function withPurge(before: PurgeSpec, selection: PurgeSelection, nowMs: number): PurgeSpec {
  const { forgotten, known = forgotten } = before
  // Later purges have larger numbers, even if the clock of a new leader is behind.
  const at = Math.max(nowMs, known + 1, (before.purges.at(-1)?.at ?? 0) + 1)
  const purge = { at, ...selection }
  const newer = before.purges.filter((each) => each.at > known)
  const fits =
    newer.length < PURGES_KEPT_MAX / 2 &&
    JSON.stringify([...newer, purge]).length <= PURGES_KEPT_CHARS_MAX / 2
  if (fits) return { ...before, purges: [...before.purges, purge] }
  return { forgotten: known, known: newer.at(-1)?.at ?? known, purges: [...newer, purge] }
}
