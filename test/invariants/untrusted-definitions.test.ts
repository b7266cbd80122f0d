// @module-tag slow
/**
 * Goal: no definition makes its check throw, or the code that relies on the check, and every source reaches the same verdict. Method:
 * each field in the schemas of all kinds and plugins gets hostile values, within a definition that is otherwise plausible.
 */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { z } from 'zod'
import { checkText } from '#gateway/config/check-text.ts'
import { kindNames, writerOf, type DefinitionInput } from '#shared/definitions/kinds.ts'
import { parseDefinition, withRevision } from '#shared/definitions/parse.ts'
import { specSchemas } from '#shared/definitions/spec-schemas.ts'
import { describeError } from '#shared/base/errors.ts'
import { withJsonDocuments } from '#shared/definitions/embedded/json-text.ts'
import { pluginDeclarations } from '#shared/registry/declared.ts'
import { GroupIndex, hashed } from '#shared/routing/groups/group-index.ts'
import { referencedKeys } from '#shared/routing/groups/references.ts'
import { compileTable } from '#shared/routing/table.ts'
import { runToEnd } from '#shared/base/steps.ts'
import { parseJsonInSteps } from '#shared/text/json-in-steps.ts'
import { asObject } from '#shared/text/json.ts'

type Schema = z.core.JSONSchema.JSONSchema
type Change = (value: unknown) => unknown
/** Returns a value in which one field has been changed. */
type Field = {
  readonly path: string
  readonly isDuration: boolean
  readonly build: (change: Change) => unknown
}

const URL = 'https://a.example.com:8443'
const TEXTS = ['a', URL, '/a', 'a.example.com', '10.0.0.0/8', 'a'.repeat(64), '{}']
const API = { routes: [{ path: '/' }], upstream: { targets: [{ url: URL }] } }
const SPECS: Readonly<Record<string, object>> = {
  Api: API,
  Upstream: API.upstream,
  Stream: { port: 9000, upstream: { targets: [{ url: 'tcp://a.example.com:1' }] } },
  Secret: { value: 'a' },
  Sink: { http: { url: URL } },
  Webhook: { url: URL },
}

/** A value with the required members of a schema. */
function plausible(schema: Schema): unknown {
  const [option] = schema.anyOf ?? schema.oneOf ?? []
  if (option !== undefined) return plausible(option)
  if (schema.const !== undefined || schema.enum) return schema.const ?? schema.enum?.[0]
  if (schema.examples !== undefined) return schema.examples[0]
  if (schema.type === 'array') return [plausible(schema.items as Schema)]
  if (schema.type === 'boolean') return true
  if (schema.type === 'integer' || schema.type === 'number') return Math.max(1, schema.minimum ?? 1)
  if (schema.type === 'string')
    return TEXTS.find((text) => new RegExp(schema.pattern ?? '').test(text)) ?? 'a'
  const { required = [], properties = {} } = schema
  const members = required.map((name) => [name, plausible((properties[name] ?? {}) as Schema)])
  return Object.fromEntries(members)
}

function* fieldsOf(schema: Schema, given: unknown, path: string): Generator<Field> {
  const options = schema.anyOf ?? schema.oneOf
  for (const option of options ?? []) {
    const fits = option.type === (Array.isArray(given) ? 'array' : typeof given)
    yield* fieldsOf(option, fits ? given : undefined, path)
  }
  if (options !== undefined) return
  const value = given ?? (/url$/i.test(path) ? URL : plausible(schema))
  const isDuration = schema.title?.startsWith('duration') === true
  yield { path, isDuration, build: (change) => change(value) }
  const { items, additionalProperties: other } = schema
  const parts = { ...schema.properties, ...(other && { a: other }), ...(items && { 0: items }) }
  for (const [name, part] of Object.entries(parts)) {
    // Each plugin has its own subject.
    if (name === 'plugins') continue
    const own = items ? (value as unknown[])[0] : asObject(value)[name]
    for (const field of fieldsOf(part as Schema, own, `${path}.${name}`)) {
      const build = (change: Change) =>
        items ? [field.build(change)] : { ...asObject(value), [name]: field.build(change) }
      yield { ...field, build }
    }
  }
}

function subject(path: string, schema: z.ZodType, sample: unknown, wrap: Change): Field[] {
  const described = z.toJSONSchema(schema, { io: 'input', unrepresentable: 'any' })
  return Array.from(fieldsOf(described, sample, path), (field) => ({
    ...field,
    build: (change) => wrap(field.build(change)),
  }))
}

const FIELDS: readonly Field[] = [
  ...kindNames().flatMap((kind) =>
    subject(kind, specSchemas()[kind], SPECS[kind], (spec) => ({ kind, name: 'default', spec })),
  ),
  ...[...pluginDeclarations()].flatMap(([name, { options, example }]) =>
    subject(name, options, example, (own) => ({
      kind: 'Api',
      name: 'a',
      spec: { ...API, plugins: { [name]: own } },
    })),
  ),
]

function nested(depth: number): unknown {
  let value: unknown = {}
  for (let at = 0; at < depth; at++) value = { not: value }
  return value
}

/** YAML anchors can express this. */
const CYCLE: Record<string, unknown> = {}
CYCLE['not'] = CYCLE

const VALUES = [null, '', [], {}, -1, 9e15, Infinity, '__proto__']
const INSERTS = ['\\', '[', '%', ' ', '^', '(', ':99999', '/../', '{{', '\0', '\ud800', '😀', '*']

/** Inserts into a text, at a share of its length. */
function inserting(text: string, share: number): Change {
  return (value) => {
    if (typeof value !== 'string') return value
    const at = Math.round(share * value.length)
    return value.slice(0, at) + text + value.slice(at)
  }
}

/** These messages stand for a caught exception. Built-in kinds and plugins must name the field instead. */
function requireExplained(issues: readonly { readonly message: string }[]): void {
  const caught = issues.find(({ message }) => /^cannot be (validated|compiled)/.test(message))
  if (caught !== undefined) throw new Error(caught.message)
}

/** Throws if something fails with a definition that has passed the check. */
function use(input: DefinitionInput): void {
  const definition = withRevision(input, { revision: 1, createdRevision: 1 })
  runToEnd(parseJsonInSteps(JSON.stringify({ operations: [{ op: 'put', ...input }] })))
  const refusal = checkText(JSON.stringify(definition))
  if (refusal !== null) throw new Error(`gateways refuse it: ${refusal}`)
  referencedKeys(input)
  const compiled = compileTable([definition])
  if (!compiled.ok) requireExplained(compiled.issues)
  runToEnd(new GroupIndex().apply([{ op: 'put', definition: hashed(definition) }]))
}

/** Returns what has thrown, by field. */
function failuresOf(change: Change, fields = FIELDS): readonly string[] {
  return fields.flatMap(({ path, build }) => {
    try {
      const parsed = parseDefinition(withJsonDocuments(build(change)).value)
      if (parsed.ok) use(parsed.value)
      else requireExplained(parsed.issues)
      return []
    } catch (error) {
      return `${path}: ${describeError(error)}`
    }
  })
}

const TEXT_FIELDS = FIELDS.filter(({ build }) => {
  let isText = false
  build((value) => (isText = typeof value === 'string'))
  return isText
})

test('many of the definitions are valid before they are changed', () => {
  const some = FIELDS.filter((_, at) => at % 10 === 0)
  const valid = some.filter(({ build }) => parseDefinition(build((value) => value)).ok)
  expect(valid.length).toBeGreaterThan(Math.max(50, some.length / 3))
})

test('every duration has its unit in the value, and a number gets an error that shows one', () => {
  const messagesOf = (input: unknown): string => {
    const parsed = parseDefinition(input)
    return parsed.ok ? '' : parsed.issues.map(({ message }) => message).join()
  }
  const system = new Set<string>(kindNames().filter((kind) => writerOf(kind) !== null))
  const written = FIELDS.filter(({ path }) => !system.has(path.split('.')[0] ?? ''))
  // An offset from UTC and a point in time are not durations.
  const withUnit = /(?<!utcOffset|until)(Ms|[sS]econds|Minutes|Hours|Days)(Max|Min)?$/
  expect(written.map(({ path }) => path).filter((path) => withUnit.test(path))).toEqual([])

  const durations = written.filter(({ isDuration }) => isDuration)
  expect(durations.length).toBeGreaterThan(50)
  const silent = durations.filter(
    ({ build }) => !messagesOf(build(() => 60)).includes('60ms or 1m'),
  )
  expect(silent.map(({ path }) => path)).toEqual([])
})

test('no field throws with a deep value or a cycle, and no URL with a backslash', () => {
  for (const value of [nested(97), CYCLE]) expect(failuresOf(() => value)).toEqual([])
  const urls = TEXT_FIELDS.filter(({ path }) => /url$/i.test(path))
  expect(failuresOf(inserting('\\', 0.5), urls)).toEqual([])
})

test('no field of a kind or a plugin throws with a hostile value or character', () => {
  const share = fc.constantFrom(0, 0.25, 0.5, 0.75, 1)
  const cases = fc.oneof(
    fc.record({ field: fc.constantFrom(...FIELDS), value: fc.constantFrom(...VALUES) }),
    fc.record({ field: fc.constantFrom(...TEXT_FIELDS), text: fc.constantFrom(...INSERTS), share }),
  )
  fc.assert(
    fc.property(fc.noBias(cases), (each) => {
      const change = 'text' in each ? inserting(each.text, each.share) : () => each.value
      expect(failuresOf(change, [each.field])).toEqual([])
    }),
    { numRuns: 1_500 },
  )
})

test.each([
  ['a name with a path', '{"kind":"Sink","name":"x/../../y","spec":{"http":{"url":"http://a"}}}'],
  ['two names', '{"kind":"Plan","name":"a","spec":{},"name":"b"}'],
  ['two kinds', '{"kind":"Sink","name":"a","spec":{},"kind":"Plan"}'],
  [
    'a short form',
    '{"kind":"Api","name":"a","spec":{"routes":[{"path":"/"}],"upstream":"http://a"}}',
  ],
])('a gateway refuses a stored text with %s', (_what, text) => {
  expect(checkText(text)).not.toBeNull()
})
