// Random schemas and values, which are small enough to meet each other often.
import {
  array,
  constantFrom,
  dictionary,
  letrec,
  oneof,
  record as recordOf,
  tuple,
  uniqueArray,
  type Arbitrary,
} from 'fast-check'

/** Like objects parsed from JSON. */
export const object = <T extends object>(members: {
  [K in keyof T]: Arbitrary<T[K]>
}): Arbitrary<T> => recordOf<T>(members, { noNullPrototype: true })

const NAMES = ['a', 'b', 'cc']
const SCALARS = [null, true, 0, 1, 1.5, 2, -3, '', 'a', 'bb', 'cab']

type Values = { readonly value: unknown; readonly list: unknown; readonly object: unknown }
type Schemas = {
  readonly schema: object | boolean
  readonly list: readonly (object | boolean)[]
  readonly map: Readonly<Record<string, object | boolean>>
  readonly one: object
}

/** Small JSON values. */
export const { value } = letrec<Values>((tie) => ({
  value: oneof({ maxDepth: 4 }, constantFrom(...SCALARS), tie('list'), tie('object')),
  list: array(tie('value'), { maxLength: 3 }),
  object: dictionary(constantFrom(...NAMES), tie('value'), { maxKeys: 3, noNullPrototype: true }),
}))

const names = uniqueArray(constantFrom(...NAMES), { maxLength: 2 })
const bound = constantFrom(0, 1, 2)

/** Returns random schemas. `more` adds keywords, given the arbitrary for their subschemas. */
export function schemasWith(
  more: (part: Arbitrary<object | boolean>) => readonly Arbitrary<object>[],
): Arbitrary<object | boolean> {
  return letrec<Schemas>((tie) => {
    const part = tie('schema')
    const keywords: readonly Arbitrary<object>[] = [
      object({
        type: constantFrom('string', 'number', 'integer', 'object', 'array', 'null', 'boolean'),
      }),
      object({
        type: constantFrom(['string', 'null'], ['integer', 'array'], ['object', 'boolean']),
      }),
      object({
        enum: uniqueArray(value, {
          minLength: 1,
          maxLength: 3,
          selector: (each) => JSON.stringify(each),
        }),
      }),
      object({ const: value }),
      object({ minimum: bound, exclusiveMaximum: bound }),
      object({ maximum: bound, multipleOf: constantFrom(0.5, 2) }),
      object({ minLength: bound, maxLength: bound }),
      object({ pattern: constantFrom('^a', 'b$', '[bc]a') }),
      object({ minItems: bound, maxItems: bound, uniqueItems: constantFrom(true, false) }),
      object({ minProperties: bound, maxProperties: bound }),
      object({ required: names }),
      object({ dependentRequired: object({ a: names }) }),
      object({ propertyNames: part }),
      object({ dependentSchemas: object({ a: part }) }),
      object({ properties: tie('map'), additionalProperties: part }),
      object({ properties: tie('map'), patternProperties: object({ '^c': part }) }),
      object({ prefixItems: tie('list'), items: part }),
      object({ allOf: tie('list') }),
      object({ anyOf: tie('list') }),
      object({ oneOf: tie('list') }),
      object({ not: part }),
      // oxlint-disable-next-line no-thenable -- a keyword of JSON Schema
      object({ if: part, then: part, else: part }),
    ]
    const some = oneof({ maxDepth: 4 }, ...keywords, ...more(part))
    return {
      schema: oneof(
        { maxDepth: 4 },
        constantFrom(true, false, {}),
        tie('one'),
        tie('one'),
        tie('one'),
      ),
      list: tuple(part, part),
      map: dictionary(constantFrom(...NAMES), part, { maxKeys: 2, noNullPrototype: true }),
      one: tuple(some, some, some).map((parts): object => Object.assign({}, ...parts)),
    }
  }).schema
}
