import { DEFAULT_GROUP, GROUP_NAME } from '#shared/base/groups.ts'
import { Names } from '../parts/names.ts'
import type { Remarks } from '../parts/remarks.ts'
import type { Field } from './field.ts'
import type { TykSettings } from './settings.ts'

/** Returns the gateway groups of a definition, in sorted order. Never empty. */
export type GroupsOf = (definition: Field) => readonly string[]

/**
 * Converts segment tags to gateway groups. A segmented Tyk gateway loads the APIs that have one of its tags, compared exactly. It never
 * loads an API whose tags are missing or disabled, so such APIs stay in the default group, apart from all tagged ones.
 */
export function convertSegments(
  definitions: readonly Field[],
  { mayBeSegmented, gatewayTags }: TykSettings,
  remarks: Remarks,
): GroupsOf {
  const tags = new Set(mayBeSegmented ? definitions.flatMap(readTags) : [])
  if (tags.size === 0) return () => [DEFAULT_GROUP]
  const names = new Names()
  if (definitions.some((each) => readTags(each).length === 0)) {
    names.allocate(DEFAULT_GROUP, '')
    remarks.note('APIs without enabled tags are in the gateway group default')
  }
  // Valid names come first, so that `EU` cannot take the name of `eu`.
  const ordered = [...tags].toSorted(
    (a, b) => Number(GROUP_NAME.test(b)) - Number(GROUP_NAME.test(a)),
  )
  const groups = new Map(ordered.map((tag) => [tag, names.allocate(tag, 'tag')]))
  for (const [tag, group] of groups) {
    if (tag !== group) remarks.note(`The tag ${JSON.stringify(tag)} is the gateway group ${group}`)
  }
  // A gateway is in only one group, so a combination of tags needs its own.
  const own = (gatewayTags ?? []).filter((tag) => tags.has(tag))
  const combined = own.length > 1 ? names.allocate(own.join('-'), 'tags') : null
  const group = combined ?? groups.get(own[0] ?? '')
  remarks.note(
    group === undefined
      ? `Tags became gateway groups: start each gateway with --group${gatewayTags === null ? '. If tags were only labels, import tyk.conf too' : ''}`
      : `Tags became gateway groups: replace the gateway of this tyk.conf with one that has --group ${group}`,
  )
  return (definition) => {
    const listed = readTags(definition)
    const found = listed.flatMap((tag) => groups.get(tag) ?? [])
    if (combined !== null && listed.some((tag) => own.includes(tag))) found.push(combined)
    return found.length === 0 ? [DEFAULT_GROUP] : [...new Set(found)].toSorted()
  }
}

function readTags(definition: Field): readonly string[] {
  const oas = definition.at('x-tyk-api-gateway', 'server', 'gatewayTags')
  if (oas.at('enabled').isOn) return oas.at('tags').texts
  // In an OpenAPI document, `tags` has another meaning.
  const isClassic = definition.at('x-tyk-api-gateway').isEmpty
  return isClassic && !definition.at('tags_disabled').isOn ? definition.at('tags').texts : []
}
