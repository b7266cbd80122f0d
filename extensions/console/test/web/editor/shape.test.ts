// Goal: every field of every kind has a usable input. Method: walk through all real schemas.
import { expect, test } from 'vitest'
import { listAlternatives, type Schema } from '#extensions/console/web/editor/schema/schema.ts'
import {
  listChoices,
  firstValue,
  classifyShape,
} from '#extensions/console/web/editor/schema/shape.ts'
import { kindNames, writerOf } from '#shared/definitions/kinds.ts'
import { specSchemas } from '#shared/definitions/spec-schemas.ts'
import { SCHEMAS } from './schemas.ts'

/** Calls `look` with every schema below one, each once. */
function walk(schema: Schema, path: string, look: (schema: Schema, path: string) => void): void {
  look(schema, path)
  for (const form of listAlternatives(SCHEMAS, schema)) {
    const shape = classifyShape(form)
    if (shape.type === 'fields') {
      for (const field of shape.fields) walk(field.schema, `${path}.${field.name}`, look)
    }
    if (shape.type === 'list') walk(shape.element, `${path}.*`, look)
    if (shape.type === 'map') walk(shape.member, `${path}.*`, look)
  }
}

test('only values without a schema are edited as YAML, and all forms of a value can be told apart', () => {
  const raw = new Set<string>()
  const alike: string[] = []
  for (const kind of kindNames().filter((each) => writerOf(each) === null)) {
    walk(SCHEMAS[`${kind}Spec`] ?? {}, kind, (schema, path) => {
      const forms = listAlternatives(SCHEMAS, schema)
      if (forms.some((form) => classifyShape(form).type === 'anything'))
        raw.add(path.replace(/^.*\./, ''))
      const objects = listChoices(forms).filter(({ form }) => form.type === 'object')
      const given = forms.filter(({ type, required = [] }) => {
        return type === 'object' && !['sealed', 'redacted'].includes(required[0] ?? '')
      })
      if (objects.length !== given.length) alike.push(path)
    })
  }
  expect(alike).toEqual([])
  expect([...raw].toSorted()).toEqual(['body', 'headers', 'jwk', 'query'])
})

test('a plugin that is added from the list is valid immediately', () => {
  const { plugins } = SCHEMAS['DefaultsSpec']?.properties ?? {}
  const fields = Object.entries(listAlternatives(SCHEMAS, plugins ?? {})[0]?.properties ?? {})
  expect(fields.length).toBeGreaterThan(20)
  for (const [name, schema] of fields) {
    const spec = { plugins: { [name]: firstValue(SCHEMAS, schema) } }
    expect([name, specSchemas().Defaults.safeParse(spec).error?.issues]).toEqual([name, undefined])
  }
})

test('an OpenAPI document gets an input with several lines, so that pasted YAML stays valid', () => {
  const shapes = new Set<string>()
  for (const kind of kindNames()) {
    walk(SCHEMAS[`${kind}Spec`] ?? {}, kind, (schema, path) => {
      if (!path.endsWith('.openapi')) return
      for (const form of listAlternatives(SCHEMAS, schema))
        shapes.add(JSON.stringify(classifyShape(form)))
    })
  }
  expect([...shapes]).toEqual(['{"type":"text","isLong":true}'])
})
