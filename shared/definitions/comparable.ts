import { canonicalJson } from '../text/canonical-json.ts'
import { teamOf, type Ownership } from './ownership.ts'

/** The fields of a definition that matter for comparing, from a file or a node. */
export type Comparable = Ownership & {
  readonly kind: string
  readonly name: string
  readonly labels?: Readonly<Record<string, string>> | undefined
  readonly spec?: unknown
}

/** Returns the fields that users write, without revisions. Empty labels and an empty `sharedWith` count as missing. */
export function userPart(definition: Comparable): Comparable {
  const { kind, name, team, sharedWith = [], labels = {}, spec } = definition
  return {
    kind,
    name,
    ...(team !== undefined && { team }),
    ...(sharedWith.length > 0 && { sharedWith }),
    ...(Object.keys(labels).length > 0 && { labels }),
    spec,
  }
}

/** Returns `wanted` with `team` written as in `stored`, unless it changes the owner. A definition without `team` keeps its owner. */
export function withPresentTeam(stored: Comparable, wanted: Comparable): Comparable {
  const keepsOwner = wanted.team === undefined || wanted.team === teamOf(stored)
  return keepsOwner ? { ...wanted, team: stored.team } : wanted
}

/** Whether writing `wanted` would leave the stored definition as it is. */
export function isSame(stored: Comparable, wanted: Comparable): boolean {
  const written = withPresentTeam(stored, wanted)
  return canonicalJson(userPart(stored)) === canonicalJson(userPart(written))
}
