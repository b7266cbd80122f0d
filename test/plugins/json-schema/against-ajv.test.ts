/**
 * Goal: schemas have their standard meaning. Method: random schemas and values, also validated by ajv. ajv compiles schemas to code,
 * which is unsafe for untrusted schemas, but it is the usual reference. `contains` and `unevaluated…` are left to `schemas.test.ts`,
 * because ajv gets them wrong: for `[]` together with `prefixItems`, and for items evaluated by subschemas that do not match.
 */
import { Ajv2020 } from 'ajv/dist/2020.js'
import {
  array,
  assert,
  asyncProperty,
  constantFrom,
  dictionary,
  letrec,
  oneof,
  record as recordOf,
  tuple,
  uniqueArray,
} from 'fast-check'
import type { Arbitrary } from 'fast-check'
import { test } from 'vitest'
import { jsonSchema } from '../../../plugins/validate/json-schema/schema.ts'
import { compileSchemas } from '../../../plugins/validate/json-schema/evaluation.ts'
import { Run } from '../../../plugins/validate/json-schema/run.ts'

/** Like objects parsed from JSON. */
const object = <T extends object>(members: { [K in keyof T]: Arbitrary<T[K]> }): Arbitrary<T> =>
  recordOf<T>(members, { noNullPrototype: true })

const NAMES = ['a', 'b', 'cc']
const SCALARS = [null, true, 0, 1, 1.5, 2, -3, '', 'a', 'bb', 'cab']

type Values = { readonly value: unknown; readonly list: unknown; readonly object: unknown }
type Schemas = {
  readonly schema: object | boolean
  readonly list: readonly (object | boolean)[]
  readonly map: Readonly<Record<string, object | boolean>>
  readonly one: object
}

const { value } = letrec<Values>((tie) => ({
  value: oneof({ maxDepth: 4 }, constantFrom(...SCALARS), tie('list'), tie('object')),
  list: array(tie('value'), { maxLength: 3 }),
  object: dictionary(constantFrom(...NAMES), tie('value'), { maxKeys: 3, noNullPrototype: true }),
}))

const names = uniqueArray(constantFrom(...NAMES), { maxLength: 2 })
const bound = constantFrom(0, 1, 2)

const { schema } = letrec<Schemas>((tie) => {
  const part = tie('schema')
  const keywords: readonly Arbitrary<object>[] = [
    object({
      type: constantFrom('string', 'number', 'integer', 'object', 'array', 'null', 'boolean'),
    }),
    object({ type: constantFrom(['string', 'null'], ['integer', 'array'], ['object', 'boolean']) }),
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
  const some = oneof({ maxDepth: 4 }, ...keywords)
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
})

/** Null: the code that ajv writes for the schema throws an error. That happens for one schema in a hundred. */
function byAjv(validate: (value: unknown) => unknown, each: unknown): boolean | null {
  try {
    return validate(each) === true
  } catch {
    return null
  }
}

test('ajv returns the same result', async () => {
  const options = {
    strict: false,
    validateFormats: false,
    logger: false,
    meta: false,
    validateSchema: false,
  } as const
  const distinct = { maxLength: 20, selector: (each: unknown) => JSON.stringify(each) }
  const sameResult = asyncProperty(schema, uniqueArray(value, distinct), async (given, values) => {
    const validate = new Ajv2020(options).compile(given)
    const ours = jsonSchema({ allOf: [given] })
    await compileSchemas([ours])
    for (const each of values) {
      const wanted = byAjv(validate, each)
      const isValid = ours.check(each, new Run(['value'], 20))
      if (wanted !== null && isValid !== wanted)
        throw new Error(`${JSON.stringify(each)} is valid: ${isValid}`)
    }
  })
  await assert(sameResult, { numRuns: 300 })
})
