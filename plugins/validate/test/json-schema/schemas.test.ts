import { getAllRegisteredSchemaUris } from '@hyperjump/json-schema/draft-2020-12'
import { describe, expect, test } from 'vitest'
import { DRAFT_2020, OPENAPI_30, type Dialect } from '../../json-schema/dialect.ts'
import { jsonSchemaIssues } from '../../json-schema/schema-issues.ts'
import { compileSchemas } from '../../json-schema/evaluation.ts'
import { PatternSet } from '../../json-schema/pattern.ts'
import { runToEnd } from '#shared/base/steps.ts'
import { ValidationRun, TooMuchToCheck } from '../../json-schema/run.ts'
import { jsonSchema, SchemaSet } from '../../json-schema/schema.ts'

type Schema = Readonly<Record<string, unknown>>

/** The issues of a value as `path message`; empty if it is valid. */
async function issuesOf(
  schema: Schema,
  value: unknown,
  dialect: Dialect = DRAFT_2020,
): Promise<readonly string[]> {
  const run = new ValidationRun(['v'], 20)
  const options = { dialect, isOfRequests: false, patterns: new PatternSet() }
  const root = new SchemaSet(schema, [schema], options).node(schema, [])
  await compileSchemas([root])
  root.check(value, run)
  return run.issues.map(({ path, message }) => `${path} ${message}`)
}

describe('issues are reported in plain language', () => {
  test.each<[Schema, unknown, readonly string[]]>([
    [{ type: ['string', 'null'] }, 7, ['v must be text or null']],
    [{ enum: ['a', 'b'] }, 'c', ['v must be one of "a", "b"']],
    [{ minLength: 2 }, '👍', ['v must have at least 2 characters']],
    [{ multipleOf: 0.01 }, 0.07, []],
    [
      { required: ['a'], properties: { b: { type: 'array' } } },
      { b: 1 },
      ['v.a is required', 'v.b must be a list'],
    ],
    [
      { properties: { a: {} }, additionalProperties: false },
      { b: 1 },
      ['v.b is not a known property'],
    ],
    [{ items: { format: 'date' } }, ['2030-02-29'], ['v.0 must be a date such as 2030-01-31']],
    [
      { uniqueItems: true },
      [
        { a: 1, b: 2 },
        { b: 2, a: 1 },
      ],
      ['v must not contain duplicate elements'],
    ],
    [
      { propertyNames: { pattern: '^x-' } },
      { y: 1 },
      ['v.y has a name that is not permitted: it must match ^x-'],
    ],
    [
      { anyOf: [{ type: 'integer' }, { type: 'boolean' }] },
      'a',
      ['v must be a whole number, or true or false'],
    ],
    [{ anyOf: [{ type: 'integer' }, { required: ['a'] }] }, {}, ['v.a is required']],
  ])('%j', async (schema, value, issues) => {
    expect(await issuesOf(schema, value)).toEqual(issues)
  })
})

describe('keywords that depend on what other keywords evaluated', () => {
  const open = {
    anyOf: [{ properties: { a: { type: 'integer' } }, required: ['a'] }, {}],
    unevaluatedProperties: false,
  }
  const items = { anyOf: [true, { items: true, minItems: 5 }], unevaluatedItems: false }
  test.each<[Schema, unknown, boolean]>([
    [open, { a: 1 }, true],
    [open, { a: 'x' }, false],
    [items, [], true],
    // The subschema that evaluated the element does not match.
    [items, [1], false],
    [{ contains: { const: 1 }, unevaluatedItems: { type: 'string' } }, [1, 'a'], true],
    [{ contains: { const: 1 }, prefixItems: [true] }, [], false],
  ])('%j: %j', async (schema, value, isValid) => {
    expect((await issuesOf(schema, value)).length === 0).toBe(isValid)
  })
})

test('references find schemas by pointer, anchor and $id, and the outermost for $dynamicRef', async () => {
  const schema = {
    $id: 'https://shop.example/order',
    properties: {
      a: { $ref: '#/$defs/a~1b%20c' },
      b: { $ref: '#count' },
      c: { $ref: 'address' },
    },
    $defs: {
      'a/b c': { type: 'string' },
      count: { $anchor: 'count', type: 'integer' },
      address: {
        $id: 'address',
        properties: { town: { $ref: '#/$defs/name' } },
        $defs: { name: { maxLength: 3 } },
      },
    },
  }
  expect(await issuesOf(schema, { a: 1, b: 'x', c: { town: 'Bern' } })).toEqual([
    'v.a must be text',
    'v.b must be a whole number',
    'v.c.town must have at most 3 characters',
  ])
  const list = {
    $id: 'list',
    items: { $dynamicRef: '#item' },
    $defs: { any: { $dynamicAnchor: 'item' } },
  }
  const numbers = {
    $id: 'https://shop.example/numbers',
    $ref: 'list',
    $defs: { list, item: { $dynamicAnchor: 'item', type: 'integer' } },
  }
  expect(await issuesOf(numbers, ['a'])).toEqual(['v.0 must be a whole number'])
})

describe('dialects', () => {
  test.each<[string, Schema, unknown, boolean]>([
    ['3.0', { type: 'string', nullable: true, enum: ['a'] }, null, true],
    ['3.0', { minimum: 1, exclusiveMinimum: true }, 1, false],
    ['2020-12', { type: 'string', nullable: true }, null, false],
    ['2020-12', { exclusiveMinimum: 1 }, 1, false],
    [
      '2020-12',
      { $schema: 'http://json-schema.org/draft-07/schema#', items: [{ type: 'string' }] },
      [1],
      false,
    ],
    [
      '2020-12',
      { $schema: 'http://json-schema.org/draft-04/schema#', maximum: 1, exclusiveMaximum: true },
      1,
      false,
    ],
  ])('%s: %j', async (name, schema, value, isValid) => {
    const dialect = name === '3.0' ? OPENAPI_30 : DRAFT_2020
    expect((await issuesOf(schema, value, dialect)).length === 0).toBe(isValid)
  })
})

test('a discriminator decides which form is meant', async () => {
  const schema = {
    oneOf: [{ $ref: '#/$defs/Cat' }, { $ref: '#/$defs/Dog' }],
    discriminator: { propertyName: 'kind', mapping: { dog: '#/$defs/Dog' } },
    $defs: { Cat: { required: ['lives'] }, Dog: { required: ['tricks'] } },
  }
  expect(await issuesOf(schema, { kind: 'Cat', lives: 9, tricks: [] })).toEqual([])
  expect(await issuesOf(schema, { kind: 'dog', lives: 9 })).toEqual(['v.tricks is required'])
})

describe('patterns that RE2 does not support are decomposed', () => {
  test.each([
    ['^(?=.*[0-9])(?=.*[A-Z]).{4,}$', 'abC1', 'abcd'],
    ['^(?!aws:)[a-z:]+$', 'a:b', 'aws:b'],
    ['^[a-z-]*(?<!-)$', 'a-b', 'a-'],
    ['^x[a-z]{1,4096}$', 'xy', 'x'],
    ['[a-z]{2,2000}', 'ab', 'a1'],
    ['^\\p{Letter}+$', 'Zoë', 'a1'],
    ['^[\\u0020-\\u007e\\/]*$', 'a/b', 'ë'],
  ])('%s', async (pattern, good, bad) => {
    expect(runToEnd(jsonSchemaIssues({ pattern }))).toEqual([])
    expect(await issuesOf({ pattern }, good)).toHaveLength(0)
    expect(await issuesOf({ pattern }, bad)).toHaveLength(1)
  })
})

describe('a schema is refused', () => {
  const doubling = Object.fromEntries(
    Array.from({ length: 20 }, (_, at) => {
      const next = { $ref: `#/$defs/s${at + 1}` }
      return [`s${at}`, at === 19 ? {} : { anyOf: [next, next] }]
    }),
  )
  test.each<[string, Schema, string, string]>([
    ['that never ends', { $ref: '#' }, '', 'refers to itself in an endless loop'],
    ['that doubles its work', { $ref: '#/$defs/s0', $defs: doubling }, '', 'in more than 10000'],
    ['with a misspelt keyword', { requird: ['a'] }, 'requird', 'did you mean "required"?'],
    ['whose reference leads nowhere', { $ref: '#/$defs/a' }, '$ref', 'which does not exist'],
    ['that needs another document', { $ref: 'common.json' }, '$ref', 'references another document'],
    [
      'with a type that does not exist',
      { items: { type: 'text' } },
      'items.type',
      'must be one of string',
    ],
    [
      'with `required: true`',
      { properties: { a: { required: true } } },
      'properties.a.required',
      'a list of names',
    ],
    ['with a pattern that RE2 cannot match', { pattern: '(a)\\1' }, 'pattern', 'RE2'],
    [
      'with patterns that are too large',
      { allOf: Array.from({ length: 50 }, (_, at) => ({ pattern: `(a|${at}){400}` })) },
      'allOf.25.pattern',
      'SCHEMA_REGEX_SIZE_MAX',
    ],
    [
      'with a huge enum',
      { enum: Array.from({ length: 10_001 }, (_, at) => at) },
      'enum',
      'SCHEMA_ENTRIES_MAX',
    ],
    ['in an unknown version', { $schema: 'https://example.com/mine' }, '$schema', '2020-12'],
  ])('%s', (_, schema, path, message) => {
    expect(runToEnd(jsonSchemaIssues(schema))).toContainEqual({
      path,
      message: expect.stringContaining(message),
    })
  })
})

test('a check that takes too many steps ends', async () => {
  const schema = {
    $ref: '#/$defs/a',
    $defs: {
      a: {
        anyOf: Array.from({ length: 4 }, () => ({ type: 'array', items: { $ref: '#/$defs/a' } })),
      },
    },
  }
  expect(runToEnd(jsonSchemaIssues(schema))).toEqual([])
  const value: unknown = JSON.parse(`${'['.repeat(50)}1${']'.repeat(50)}`)
  await expect(issuesOf(schema, value)).rejects.toThrow(TooMuchToCheck)
})

test('conditions count towards the steps', async () => {
  const branches = Object.fromEntries(
    ['then', 'else'].map((name) => [name, { items: { $ref: '#' } }]),
  )
  const schema = { if: { items: { $ref: '#' } }, ...branches }
  const value: unknown = JSON.parse(`${'['.repeat(50)}1${']'.repeat(50)}`)
  await expect(issuesOf(schema, value)).rejects.toThrow(TooMuchToCheck)
})

test('a large value with many mistakes reports the first ones', async () => {
  const value = Array.from({ length: 100_000 }, () => 'x')
  expect(await issuesOf({ items: { type: 'integer' } }, value)).toHaveLength(20)
})

test('names that objects inherit, and names of keywords, are ordinary names', async () => {
  const names = ['__proto__', 'toString', '$ref', '$id', 'undefined', 'a/b ~%#']
  const properties = Object.fromEntries(names.map((name) => [name, { type: 'null' }]))
  const value = Object.fromEntries([...names, 'valueOf'].map((name) => [name, 1]))
  expect(await issuesOf({ properties, additionalProperties: false }, value)).toEqual([
    ...names.map((name) => `v.${name} must be null`),
    'v.valueOf is not a known property',
  ])
})

test('schemas leave nothing in the registry of the library, and may be compiled at the same time', async () => {
  const before = getAllRegisteredSchemaUris()
  const roots = ['string', 'null'].map((type) =>
    jsonSchema({ $id: 'https://shop.example/a', $vocabulary: {}, items: { type } }),
  )
  await Promise.all([...roots, ...roots].map((root) => compileSchemas([root])))
  expect(roots.map((root) => root.check(['a'], new ValidationRun([], 1)))).toEqual([true, false])
  expect(getAllRegisteredSchemaUris()).toEqual(before)
})
