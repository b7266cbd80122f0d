import type { Issue } from '../base/errors.ts'
import { BODY_MEMBERS_MAX } from '../text/json-in-steps.ts'
import { getOwnMember, type JsonObject } from '../text/json.ts'

/** Nested lists and objects in one definition. The rest of BODY_DEPTH_MAX is for the call around it. @limit Definitions */
const DEFINITION_DEPTH_MAX = 90
/** The path of an issue ends here, because the full one would fill a screen. */
const PATH_STEPS_MAX = 8

type Excess = { readonly steps: readonly string[]; readonly message: string }

/**
 * Applies the bounds of the admin API's parser to a value that another parser has produced. Returns null if the value is within them,
 * and recursive code may then read it. A cycle, which YAML anchors can express, counts as too deep.
 */
export function boundsIssue(definition: unknown, at: string): Issue | null {
  // A StagedChange contains a whole definition.
  const isStaged = getOwnMember(definition, 'kind') === 'StagedChange'
  const excess = findExcess(definition, DEFINITION_DEPTH_MAX + (isStaged ? 2 : 0))
  if (excess === null) return null
  const steps = [...(at === '' ? [] : [at]), ...excess.steps.slice(0, PATH_STEPS_MAX)]
  return { path: steps.join('.'), message: excess.message }
}

function findExcess(value: unknown, depthLeft: number): Excess | null {
  if (typeof value !== 'object' || value === null) return null
  if (depthLeft === 0) {
    const message = `is nested deeper than ${DEFINITION_DEPTH_MAX} (DEFINITION_DEPTH_MAX)`
    return { steps: [], message }
  }
  const names = Array.isArray(value) ? null : Object.keys(value)
  const length = (names ?? (value as readonly unknown[])).length
  if (length > BODY_MEMBERS_MAX)
    return { steps: [], message: `has more than ${BODY_MEMBERS_MAX} members (BODY_MEMBERS_MAX)` }
  for (let at = 0; at < length; at++) {
    const name = names?.[at] ?? at
    const excess = findExcess((value as JsonObject)[name], depthLeft - 1)
    if (excess !== null) return { ...excess, steps: [String(name), ...excess.steps] }
  }
  return null
}
