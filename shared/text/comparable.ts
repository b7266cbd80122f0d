import { canonicalJson } from './canonical-json.ts'

/** The fields of a definition that matter for comparing, from a file or a node. */
export type Comparable = {
  readonly kind: string
  readonly name: string
  readonly labels?: Readonly<Record<string, string>> | undefined
  readonly spec?: unknown
}

/** Returns the fields that users write, without revisions. Empty labels count as missing. */
export function userPart(definition: Comparable): Comparable {
  const { kind, name, labels, spec } = definition
  const hasLabels = labels !== undefined && Object.keys(labels).length > 0
  return hasLabels ? { kind, name, labels, spec } : { kind, name, spec }
}

/** Whether the user-written fields of both are equal. */
export function isSame(a: Comparable, b: Comparable): boolean {
  return canonicalJson(userPart(a)) === canonicalJson(userPart(b))
}
