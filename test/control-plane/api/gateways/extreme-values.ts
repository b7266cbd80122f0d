// Generates values at the edges of a schema.
import * as fc from 'fast-check'
import { z } from 'zod'

type Schema = z.core.JSONSchema.JSONSchema

/** Values worth trying, by the name of their field. They make messages concern things that exist. */
export type Hints = Readonly<Record<string, readonly unknown[]>>

const DAY_MS = 86_400_000
const TEXTS = ['', 'a', '__proto__', 'constructor', '../x', 'a/b:c@d', '\u0000', '\ud800', '%']
/** Texts in the formats that contracts require. */
const FORMATTED = [
  '0'.repeat(64),
  'A'.repeat(43),
  'source-of-a-gateway',
  'http://127.0.0.1:9/',
  '00000000-0000-4000-8000-000000000000',
  '9999-12-31T23:59:59.999Z',
]

/** Values that `schema` describes. Refinements may still reject some of them. */
export function extremeValues(schema: z.ZodType, hints: Hints, field = ''): fc.Arbitrary<unknown> {
  const described = z.toJSONSchema(schema, { io: 'input', unrepresentable: 'any' })
  return valuesOf(described, hints, field)
}

function valuesOf(given: unknown, hints: Hints, field: string): fc.Arbitrary<unknown> {
  const schema: Schema = Object(given)
  const choices = schema.anyOf ?? schema.oneOf
  if (choices !== undefined) return fc.oneof(...choices.map((each) => valuesOf(each, hints, field)))
  if (schema.const !== undefined) return fc.constant(schema.const)
  if (schema.enum !== undefined) return fc.constantFrom(...schema.enum)
  if (schema.type === 'object') return objectsOf(schema, hints)
  if (schema.type === 'array') return arraysOf(schema, hints, field)
  const edges = fc.constantFrom(...edgesOf(schema))
  const kind = schema.type === 'integer' ? 'number' : schema.type
  const hinted = (hints[field] ?? []).filter((each) => typeof each === kind)
  if (hinted.length === 0) return edges
  return fc.oneof({ arbitrary: fc.constantFrom(...hinted), weight: 3 }, edges)
}

function objectsOf(schema: Schema, hints: Hints): fc.Arbitrary<unknown> {
  const { properties, required = [], additionalProperties, propertyNames } = schema
  if (properties === undefined) {
    const pattern = new RegExp(Object(propertyNames).pattern ?? '')
    const keys = [...TEXTS, '0', '80'].filter((key) => pattern.test(key))
    return fc.dictionary(fc.constantFrom(...keys), valuesOf(additionalProperties, hints, ''))
  }
  const fields = Object.entries(properties).map(
    ([name, each]) => [name, valuesOf(each, hints, name)] as const,
  )
  return fc.record(Object.fromEntries(fields), { requiredKeys: required })
}

function arraysOf(schema: Schema, hints: Hints, field: string): fc.Arbitrary<unknown> {
  const { prefixItems, items, minItems = 0, maxItems = Infinity } = schema
  if (prefixItems !== undefined)
    return fc.tuple(...prefixItems.map((each) => valuesOf(each, hints, field)))
  const maxLength = Math.min(maxItems, minItems + 6)
  return fc.array(valuesOf(items, hints, field), { minLength: minItems, maxLength })
}

function edgesOf(schema: Schema): readonly unknown[] {
  if (schema.type === 'boolean') return [true, false]
  if (schema.type === 'string') {
    const { minLength = 0, maxLength = 5_000, pattern = '' } = schema
    const fitting = [...TEXTS, ...FORMATTED, 'a'.repeat(maxLength), 'a'.repeat(minLength)].filter(
      (text) =>
        text.length >= minLength && text.length <= maxLength && new RegExp(pattern).test(text),
    )
    return fitting.length > 0 ? fitting : TEXTS
  }
  if (schema.type !== 'integer' && schema.type !== 'number') return [null]
  const { minimum = -Number.MAX_VALUE, maximum = Number.MAX_VALUE } = schema
  const numbers = [minimum, maximum, 0, 1, 2 ** 31, 9e15, Date.now() + 5 * DAY_MS]
  return numbers.filter((each) => each >= minimum && each <= maximum)
}
