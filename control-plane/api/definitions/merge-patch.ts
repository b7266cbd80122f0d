import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { asObject, isObject } from '#shared/text/json.ts'

/** Applies a JSON merge patch to a definition, and returns what a PUT with the same effect would send. It is not validated. */
export function patchDefinition(definition: DefinitionInput, patch: unknown): unknown {
  const patched = mergePatch(definition, patch)
  if (definition.kind !== 'Consumer' || !isObject(patched) || !isObject(patched['spec']))
    return patched
  // A PUT keeps `enabled` and the lists of credentials that it omits, so their removal must be explicit.
  const { credentials = {}, ...spec } = patched['spec']
  if (!isObject(credentials)) return patched
  const types = Object.keys(definition.spec.credentials ?? {})
  const lists = { ...Object.fromEntries(types.map((type) => [type, []])), ...credentials }
  const hasLists = Object.keys(lists).length > 0
  return { ...patched, spec: { enabled: true, ...spec, ...(hasLists && { credentials: lists }) } }
}

/** RFC 7396 2. The depth of `patch` was limited when the body was parsed. */
function mergePatch(target: unknown, patch: unknown): unknown {
  if (!isObject(patch)) return patch
  const members = new Map(Object.entries(asObject(target)))
  for (const [name, value] of Object.entries(patch)) {
    if (value === null) members.delete(name)
    else members.set(name, mergePatch(members.get(name), value))
  }
  return Object.fromEntries(members)
}
