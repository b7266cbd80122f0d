import { catalog } from '#shared/registry/catalog.ts'
import type { PluginField } from '#shared/registry/plugin.ts'
import type { FieldValue, FieldValues } from '#shared/records/access-record.ts'

/** The encoders need safe integers, also for microseconds. */
const MILLIS_MAX = 1e12

let types: ReadonlyMap<string, PluginField['type']> | null = null

/**
 * Copies field values from a plugin. Numbers are clamped to the range of their type, because they often come from a client or a
 * target. Throws for a field that no plugin declares, and for a value of the wrong type.
 */
export function setPluginFields(into: Record<string, FieldValue>, values: FieldValues): void {
  for (const name in values) {
    const value = values[name]
    const type = (types ??= listFieldTypes()).get(name)
    if (type === undefined) {
      throw new TypeError(`the record field "${name}" is not declared in \`fields\` of a plugin`)
    }
    const unset = type === 'text' || type === 'millis' ? null : 0
    const expected = type === 'text' ? 'string' : 'number'
    if (value === undefined) continue
    if (value !== null && typeof value !== expected) {
      throw new TypeError(`the record field "${name}" must be a ${expected}`)
    }
    if (typeof value === 'number') {
      const most = type === 'millis' ? MILLIS_MAX : Number.MAX_SAFE_INTEGER
      const clamped = value > 0 ? Math.min(value, most) : 0
      into[name] = type === 'count' ? Math.round(clamped) : clamped
    } else {
      into[name] = value ?? unset
    }
  }
}

function listFieldTypes(): ReadonlyMap<string, PluginField['type']> {
  const declared = [...catalog().plugins.values()].flatMap(({ fields = {} }) =>
    Object.entries(fields),
  )
  // A plugin that chooses another upstream than the route's reports it.
  return new Map([
    ['upstream', 'text'],
    ...declared.map(([name, { type }]) => [name, type] as const),
  ])
}
