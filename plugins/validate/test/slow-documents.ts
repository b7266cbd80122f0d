// OpenAPI documents and JSON Schemas that take long to check, of many kinds. Each is valid, and almost as large as allowed.
import { randomBytes } from 'node:crypto'
import type { ValidateOptions } from '../options.ts'

type Members = Readonly<Record<string, unknown>>

function many<T>(count: number, item: (at: number) => T): T[] {
  return Array.from({ length: count }, (_, at) => item(at))
}

function members<T>(count: number, name: string, value: (at: number) => T): Record<string, T> {
  return Object.fromEntries(many(count, (at) => [`${name}${at}`, value(at)]))
}

function refTo(name: string): Members {
  return { $ref: `#/components/schemas/${name}` }
}

const BODY = { content: { 'application/json': { schema: refTo('s0') } } }
const PATHS = { '/': { post: { requestBody: BODY, responses: {} } } }

function document(schemas: Members, more: Members = {}): Members {
  const info = { title: 'slow', version: '1' }
  return { openapi: '3.1.0', info, paths: PATHS, components: { schemas }, ...more }
}

function properties(count: number, schema: (at: number) => unknown): Members {
  return { s0: { properties: members(count, 'p', schema) } }
}

const DOCUMENTS: Readonly<Record<string, () => Members>> = {
  'a chain of references': () =>
    document(members(13_000, 's', (at) => ({ properties: { a: refTo(`s${(at + 1) % 13_000}`) } }))),
  'references to one schema': () =>
    document({ s0: { prefixItems: many(9_900, () => refTo('s1')) }, s1: {} }),
  'allOf in allOf': () =>
    document(properties(80, () => ({ allOf: many(100, () => ({ allOf: many(3, () => ({})) })) }))),
  'wide anyOf': () => document(properties(5, () => ({ anyOf: many(9_900, () => ({})) }))),
  'huge enums': () =>
    document(properties(6, (at) => ({ enum: many(9_900, (value) => `${at}-${value}`) }))),
  'enums of objects': () =>
    document(properties(5, (at) => ({ enum: many(9_900, (value) => ({ b: value, a: at })) }))),
  'many patterns': () => document(properties(900, (at) => ({ pattern: `^[a-z]{1,9}${at}$` }))),
  'patterns of names': () =>
    document(
      properties(4, (at) => ({ patternProperties: members(240, `^[a-z]{1,9}${at}`, () => ({})) })),
    ),
  'large patterns': () =>
    document(properties(10, (at) => ({ pattern: `^(\\pL|x){${155 + at}}$` }))),
  'many keywords': () =>
    document(
      properties(9_000, () => ({ format: 'email', type: ['string', 'null'], maxLength: 5 })),
    ),
  anchors: () =>
    document({
      s0: { anyOf: many(1_900, (at) => ({ $ref: `#a${at}` })) },
      ...members(1_900, 't', (at) => ({ $anchor: `a${at}`, items: { $ref: `#a${at}` } })),
    }),
  'many operations': () => {
    const parameters = many(4, (at) => ({ in: 'query', name: `q${at}`, schema: { maxLength: at } }))
    return document({ s0: {} }, { paths: members(2_400, '/p', () => ({ get: { parameters } })) })
  },
  'long paths and many servers': () => {
    const paths = members(120, `/${'{a}-{b}/'.repeat(120)}`, () => ({ get: {} }))
    return document({ s0: {} }, { paths, servers: many(19, (at) => ({ url: `/s${at}` })) })
  },
  'shared parameters': () => {
    const parameters = many(490, (at) => ({ $ref: `#/components/parameters/p${at}` }))
    const paths = {
      ...members(95, '/p', () => ({ $ref: '#/paths/~1p' })),
      '/p': { parameters, get: {} },
    }
    const described = members(490, 'p', (at) => ({ in: 'query', name: `q${at}`, schema: {} }))
    return { ...document({}), paths, components: { parameters: described } }
  },
  'many examples': () =>
    document({ s0: { examples: many(30_000, (at) => ({ [`a${at}`]: [at] })) } }),
  'names that are all different': () =>
    document(properties(3, (at) => ({ example: members(20_000, `n${at}-`, () => 1) }))),
}

const SCHEMAS: Readonly<Record<string, () => Members>> = {
  'a schema with objects of which no two are alike': () => ({
    examples: many(7_000, (at) => ({ [`a${at}`]: { [`b${at}`]: 1 } })),
  }),
  'a schema with many properties': () => ({
    properties: members(9_900, 'p', () => ({ type: 'null' })),
  }),
}

/** Makes a text unique, because a node may have cached the previous one. */
function mark(): string {
  return randomBytes(4).toString('hex')
}

/** The names that `slowValidation` accepts. */
export const SLOW_KINDS = [...Object.keys(DOCUMENTS), ...Object.keys(SCHEMAS)]

/** Returns options of the plugin `validate` with a new document or schema of this kind. */
export function slowValidation(kind: string): ValidateOptions {
  const [makeDocument, makeSchema] = [DOCUMENTS[kind], SCHEMAS[kind]]
  if (makeDocument !== undefined)
    return { openapi: JSON.stringify({ 'x-mark': mark(), ...makeDocument() }) }
  if (makeSchema !== undefined) return { body: { title: mark(), ...makeSchema() } }
  throw new Error(`there is no slow document "${kind}"`)
}

/** Returns an OpenAPI document whose aliases make it longer than a node accepts. */
export function yamlWithAliases(): string {
  const list = many(9_000, (at) => `a${at}`).join()
  const uses = many(90, (at) => `s${at}: {enum: *all}`).join(', ')
  return `openapi: 3.1.0\nx-mark: ${mark()}\nx-all: &all [${list}]\npaths: {}\ncomponents: {schemas: {${uses}}}\n`
}
