// @module-tag slow
/**
 * Goal: schemas have their standard meaning. Method: random schemas and values, also validated by ajv. ajv compiles schemas to code,
 * which is unsafe for untrusted schemas, but it is the usual reference. `contains` and `unevaluated…` are left to `against-hyperjump.test.ts`,
 * because ajv gets them wrong: for `[]` together with `prefixItems`, and for items evaluated by subschemas that do not match.
 */
import { Ajv2020 } from 'ajv/dist/2020.js'
import { assert, asyncProperty, uniqueArray } from 'fast-check'
import { test } from 'vitest'
import { jsonSchema } from '../../json-schema/schema.ts'
import { compileSchemas } from '../../json-schema/evaluation.ts'
import { ValidationRun } from '../../json-schema/run.ts'
import { schemasWith, value } from './random-schemas.ts'

const schema = schemasWith(() => [])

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
      const isValid = ours.check(each, new ValidationRun(['value'], 20))
      if (wanted !== null && isValid !== wanted)
        throw new Error(`${JSON.stringify(each)} is valid: ${isValid}`)
    }
  })
  await assert(sameResult, { numRuns: 300 })
})
