import { z } from 'zod'
import { formatDuration, parseDuration } from '../text/duration.ts'
import { suggest } from '../text/suggest.ts'
import { isDurationSchema } from '../schemas/duration-schema.ts'

/**
 * Turns a zod issue into a message that includes the remedy. `value` is undefined if it is missing or unknown. The message never quotes it.
 */
export function formatIssue(issue: z.core.$ZodIssue, schema: z.ZodType, value: unknown): string {
  switch (issue.code) {
    case 'invalid_type':
      return isDurationSchema(unwrap(schema))
        ? issue.message
        : typeWords(issue.expected, schema, value)
    case 'invalid_value':
      return valueWords(issue.values.map(String), value)
    case 'too_small':
      return `must ${sizeWords(issue.origin, issue.inclusive === false ? 'more than' : 'at least', Number(issue.minimum))}`
    case 'too_big':
      return `must ${sizeWords(issue.origin, issue.inclusive === false ? 'less than' : 'at most', Number(issue.maximum))}`
    default: {
      const { message } = issue
      return message.charAt(0).toLowerCase() + message.slice(1)
    }
  }
}

/** The message for a value that matches none of the allowed forms. */
export function formWords(schema: z.ZodUnion, value: unknown): string {
  if (schema.options.some((option) => hasDefaults(option as z.ZodType))) {
    if (value === null) return NO_VALUE
    if (value === true) return 'must be an object with its options: write {} for the defaults'
  }
  const forms = new Set(schema.options.map((option) => describeSchema(option as z.ZodType)))
  return `must be ${[...forms].join(' or ')}`
}

const UNITS_MS: Readonly<Record<string, number>> = {
  ms: 1,
  millis: 1,
  seconds: 1_000,
  minutes: 60_000,
  hours: 3_600_000,
  days: 86_400_000,
}

/** `windowMs`, `openMsMax`, `seconds` */
const NAME_WITH_UNIT = /^([a-z]*?)_?(ms|millis|seconds|minutes|hours|days)(max|min)?$/i

/**
 * Recognizes a duration with its unit in the name, as other gateways write it. Returns the field that was meant, and a message
 * with its spelling: `window: 1m` for `windowMs: 60000`. Returns null if the object has no such field.
 */
export function respellDuration(
  name: string,
  value: unknown,
  { shape }: z.ZodObject,
): { readonly meant: string; readonly message: string } | null {
  const [, stem = '', unit, bound = ''] = NAME_WITH_UNIT.exec(name) ?? []
  if (unit === undefined) return null
  const similar = Object.keys(shape).filter(
    (each) => each.startsWith(stem) && isDurationSchema(unwrap(shape[each] as z.ZodType)),
  )
  const meant = similar.find((each) => each.endsWith(bound)) ?? similar[0]
  if (meant === undefined) return null
  const given = typeof value === 'string' || typeof value === 'number' ? String(value) : ''
  const unitMs = UNITS_MS[unit.toLowerCase()] ?? 1
  const ms = /^\d{1,11}$/.test(given) ? Number(given) * unitMs : parseDuration(given)
  const duration = formatDuration(ms ?? 30_000)
  return { meant, message: `unknown field: write "${meant}: ${duration}"` }
}

function typeWords(expected: string, schema: z.ZodType, value: unknown): string {
  if (value === null) return nullWords(schema)
  if (expected === 'string')
    return ['number', 'boolean'].includes(typeof value)
      ? `must be text: put the ${typeof value} in quotation marks`
      : 'must be text'
  if (expected === 'boolean') return 'must be true or false'
  if (expected === 'int') return 'must be a whole number'
  if (expected === 'number') return `must be a number${numberRemedy(value)}`
  // `enabled:true` is a single string in YAML.
  const isGlued = typeof value === 'string' && /^[\w-]+:[^\s/]/.test(value)
  return `must be ${describeSchema(schema)}${isGlued ? ': a space is missing after a colon' : ''}`
}

function nullWords(schema: z.ZodType): string {
  return hasDefaults(schema) ? NO_VALUE : 'has no value'
}

const NO_VALUE = 'has no value: write {} for the defaults'

function hasDefaults(schema: z.ZodType): boolean {
  return unwrap(schema) instanceof z.ZodObject && schema.safeParse({}).success
}

function numberRemedy(value: unknown): string {
  if (typeof value !== 'string') return ''
  if (/^\d+$/.test(value)) return ': remove the quotation marks'
  return /^\d+ ?[a-z]{1,3}$/i.test(value) ? ': remove the unit' : ''
}

function valueWords(known: readonly string[], value: unknown): string {
  const meant = typeof value === 'string' ? suggest(value, known) : null
  const hint = meant === null ? '' : `; did you mean "${meant}"?`
  return known.length === 1
    ? `must be ${known.join()}`
    : `must be one of ${known.join(', ')}${hint}`
}

function sizeWords(origin: string, bound: string, count: number): string {
  if (origin === 'string') return `have ${bound} ${count} character${count === 1 ? '' : 's'}`
  if (origin === 'number' || origin === 'int') return `be ${bound} ${count}`
  return `have ${bound} ${count} ${count === 1 ? 'entry' : 'entries'}`
}

/** Describes what a schema accepts, with its required fields: `a list such as [{ path: … }]`. */
function describeSchema(given: z.ZodType): string {
  const schema = unwrap(given)
  if (schema instanceof z.ZodArray) {
    const element = unwrap(schema.element as z.ZodType)
    return element instanceof z.ZodObject
      ? `a list such as [${formatSample(element)}]`
      : 'a list: [ … ]'
  }
  if (schema instanceof z.ZodObject) return `an object such as ${formatSample(schema)}`
  if (schema instanceof z.ZodRecord) return 'an object with names and values'
  if (schema instanceof z.ZodLiteral) return [...schema.values].join(' or ')
  if (schema instanceof z.ZodEnum) return schema.options.join(' or ')
  if (schema instanceof z.ZodBoolean) return 'true or false'
  return schema instanceof z.ZodNumber ? 'a number' : 'text'
}

function formatSample({ shape }: z.ZodObject): string {
  const fields = Object.entries(shape)
  const needed = fields.filter(([, field]) => !(field instanceof z.ZodOptional))
  const shown = needed.length === 0 ? fields.slice(0, 1) : needed
  return `{ ${shown.map(([name, field]) => `${name}: ${formatValue(field as z.ZodType)}`).join(', ')} }`
}

function formatValue(given: z.ZodType): string {
  const schema = unwrap(given)
  if (!(schema instanceof z.ZodArray)) return '…'
  const element = unwrap(schema.element as z.ZodType)
  return element instanceof z.ZodObject ? `[${formatSample(element)}]` : '[ … ]'
}

/** Removes the wrappers that make a schema optional or nullable. */
export function unwrap(schema: z.ZodType): z.ZodType {
  let here = schema
  while (here instanceof z.ZodOptional || here instanceof z.ZodNullable)
    here = here.unwrap() as z.ZodType
  return here
}
