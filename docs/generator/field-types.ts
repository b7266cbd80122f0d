import { describeType, type Schema } from '#cli/render/schema-fields.ts'

const TYPE_CHARS_MAX = 90

/** The type, with its bounds if they are meaningful. */
export function plainType(schema: Schema): string {
  const type = describeType(schema).replaceAll(' | ', ' or ')
  const short = type.length > TYPE_CHARS_MAX ? `${type.slice(0, TYPE_CHARS_MAX - 1)}…` : type
  return `${short}${describeBounds(schema)}`
}

function describeBounds({ minimum, maximum, maxLength, maxItems }: Schema): string {
  if (maxItems !== undefined) return `, at most ${count(maxItems)}`
  if (maxLength !== undefined) return `, at most ${count(maxLength)} characters`
  const least = isBound(minimum) ? count(minimum) : null
  const most = isBound(maximum) ? count(maximum) : null
  if (least !== null && most !== null) return `, ${least} to ${most}`
  if (least !== null) return `, at least ${least}`
  return most === null ? '' : `, at most ${most}`
}

/** JavaScript's own numeric limits are not documented as bounds. */
function isBound(value: number | undefined): value is number {
  return value !== undefined && Math.abs(value) < Number.MAX_SAFE_INTEGER
}

function count(value: number): string {
  return value.toLocaleString('en-US')
}
