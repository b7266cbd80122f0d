import { FIELDS_BY_NAME, type FieldValue, type FieldValues } from '#shared/records/access-record.ts'

/** The encoders need safe integers, also for microseconds. */
const MILLIS_MAX = 1e12

/**
 * Copies field values from a plugin. Numbers are clamped to the range of their type, because they often come from a client or a
 * target. Throws for a field that no manifest declares, and for a value of the wrong type.
 */
export function setPluginFields(into: Record<string, FieldValue>, values: FieldValues): void {
  for (const name in values) {
    const value = values[name]
    const field = FIELDS_BY_NAME.get(name)
    // A plugin that chooses another upstream than the route's reports it.
    if (field === undefined || (field.plugin === null && name !== 'upstream')) {
      throw new TypeError(`the record field "${name}" is not declared in the manifest of a plugin`)
    }
    const { type, unset } = field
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
