// Goal: compiled schemas return the verdicts of @hyperjump/json-schema. Method: random schemas and values, also validated by the library
// in its own dialect, with none of our keywords.
// @module-tag slow
import {
  registerSchema,
  unregisterSchema,
  validate,
  type SchemaObject,
} from '@hyperjump/json-schema/draft-2020-12'
import { array, assert, asyncProperty, constant, constantFrom, tuple } from 'fast-check'
import { expect, test } from 'vitest'
import { compileSchemas } from '../../json-schema/evaluation.ts'
import { ValidationRun } from '../../json-schema/run.ts'
import { jsonSchema } from '../../json-schema/schema.ts'
import { object, schemasWith, value } from './random-schemas.ts'

const URI = 'https://shop.example/random'
const count = constantFrom(0, 1, 2)

const schema = schemasWith((part) => [
  object({ contains: part }),
  object({ contains: part, minContains: count, maxContains: count }),
  object({ items: part }),
  object({ prefixItems: tuple(part) }),
  object({ uniqueItems: constant(true) }),
  object({ exclusiveMinimum: count }),
  object({ if: part }),
  object({ properties: object({ a: part }) }),
  object({ patternProperties: object({ '^[ab]$': part }), additionalProperties: part }),
  object({ unevaluatedProperties: part }),
  object({ unevaluatedItems: part }),
  constant({ unevaluatedProperties: false, unevaluatedItems: false }),
  // References only below a member or an element, so that they cannot loop.
  constant({ items: { $ref: '#' } }),
  constant({ properties: { b: { $ref: 'list' } } }),
  constant({ additionalProperties: { $dynamicRef: '#item' } }),
])

const LIST = {
  $id: 'list',
  items: { $dynamicRef: '#item' },
  $defs: { any: { $dynamicAnchor: 'item' } },
}

test('hyperjump returns the same verdict, and an invalid value has an issue', async () => {
  const anchor = constantFrom('$anchor', '$dynamicAnchor')
  const values = array(value, { minLength: 20, maxLength: 20 })
  const sameVerdict = asyncProperty(
    schema,
    schema,
    anchor,
    values,
    async (main, other, name, all) => {
      const $defs = { list: LIST, item: { [name]: 'item', allOf: [other] } }
      const text = JSON.stringify({ $id: URI, allOf: [main], $defs })
      registerSchema(
        JSON.parse(text) as SchemaObject,
        URI,
        'https://json-schema.org/draft/2020-12/schema',
      )
      const theirs = await validate(URI).finally(() => unregisterSchema(URI))
      const ours = jsonSchema(JSON.parse(text) as SchemaObject)
      await compileSchemas([ours])
      for (const each of all) {
        const run = new ValidationRun([], 20)
        const { valid } = theirs(each as never)
        expect([each, ours.check(each, run), run.issues.length === 0]).toEqual([each, valid, valid])
      }
    },
  )
  await assert(sameVerdict, { numRuns: 300 })
})
