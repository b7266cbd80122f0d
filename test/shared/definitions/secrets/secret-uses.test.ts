/**
 * Goal: every field that references a Secret is covered by the rules on who may reference it. Method: walk the schemas of all kinds,
 * so that new fields are found without changing this test.
 */
import '#test/kit/test-plugins.ts'
import { expect, test } from 'vitest'
import { z } from 'zod'
import {
  kindNames,
  kindRules,
  parseKind,
  writerOf,
  type DefinitionInput,
  type Kind,
} from '#shared/definitions/kinds.ts'
import { findSecretUses } from '#shared/definitions/secrets/secret-uses.ts'
import { isSecretSchema } from '#shared/definitions/secrets/secret.ts'
import { specSchemas } from '#shared/definitions/spec-schemas.ts'
import { secretNameSchema } from '#shared/schemas/common.ts'

const SECRET_NAME = secretNameSchema.shape.secret

/** Yields every part of a schema with its path. `*` marks parts that may repeat. */
function* fieldsOf(
  schema: z.core.$ZodType,
  path: readonly string[],
): Generator<{ readonly path: readonly string[]; readonly schema: z.core.$ZodType }> {
  yield { path, schema }
  if (schema instanceof z.ZodOptional) yield* fieldsOf(schema.unwrap(), path)
  else if (schema instanceof z.ZodArray) yield* fieldsOf(schema.element, [...path, '*'])
  else if (schema instanceof z.ZodRecord) yield* fieldsOf(schema.valueType, [...path, '*'])
  else if (schema instanceof z.ZodUnion)
    for (const option of schema.options) yield* fieldsOf(option, path)
  else if (schema instanceof z.ZodObject)
    for (const [name, member] of Object.entries(schema.shape))
      yield* fieldsOf(member, [...path, name])
  else if (!LEAVES.some((leaf) => schema instanceof leaf))
    throw new Error(
      `${path.join('.')}: this test does not know what a ${schema._zod.def.type} holds`,
    )
}

const LEAVES = [
  z.ZodString,
  z.ZodStringFormat,
  z.ZodNumber,
  z.ZodBoolean,
  z.ZodEnum,
  z.ZodLiteral,
  z.ZodUnknown,
  z.ZodCustom,
]

/** A definition with only a Secret at a path. */
function namingAt(kind: Kind, path: readonly string[]): DefinitionInput {
  const build = ([name, ...rest]: readonly string[]): unknown => {
    if (name === undefined) return 'the-secret'
    return name === '*' ? [build(rest)] : { [name]: build(rest) }
  }
  const { spec } = build(path) as { spec: object }
  return { kind, name: 'x', spec: { routes: [], ...spec } } as unknown as DefinitionInput
}

const FIELDS = kindNames()
  .filter((kind) => writerOf(kind) === null)
  .flatMap((kind) =>
    [...fieldsOf(specSchemas()[kind], ['spec'])].map((field) => ({ kind, ...field })),
  )

function placeOf({ kind, path }: { kind: Kind; path: readonly string[] }): string {
  return `${kind} ${path.join('.')}`
}

test('every field that references a Secret is listed with its path', () => {
  const naming = FIELDS.filter(({ schema }) => schema === SECRET_NAME)
  // Only an extension gives Certificates such fields.
  const kinds = [
    'Api',
    'Defaults',
    'Upstream',
    'Stream',
    ...(parseKind('AcmeOrder') ? ['Certificate'] : []),
    ...kindNames().filter((kind) => kindRules().get(kind)?.referencesSecrets !== undefined),
  ]
  expect(new Set(naming.map(({ kind }) => kind))).toEqual(new Set(kinds))
  const found = naming.map(({ kind, path }) => [
    placeOf({ kind, path }),
    // A field is listed once for each of its recipients.
    [
      ...new Set(
        findSecretUses(namingAt(kind, path)).map(
          ({ secret, path: at }) => `${at}.secret = ${secret}`,
        ),
      ),
    ],
  ])
  expect(found.length).toBeGreaterThan(8)
  expect(found).toEqual(
    naming.map(({ kind, path }) => [
      placeOf({ kind, path }),
      [`${path.join('.').replaceAll('*', '0')} = the-secret`],
    ]),
  )
})

test('a field called secret contains one, or references one in the usual form', () => {
  const holding = FIELDS.filter(({ schema }) => isSecretSchema(schema as z.ZodType)).map(placeOf)
  const others = FIELDS.filter(({ path, schema }) => {
    const isText = schema instanceof z.ZodString || schema instanceof z.ZodStringFormat
    return isText && /secret|password/i.test(path.at(-1) ?? '') && schema !== SECRET_NAME
  }).map(placeOf)
  expect(holding).toHaveLength(3)
  expect(others.filter((place) => !holding.includes(place))).toEqual([])
})

test('other fields with a member called secret are not matched', () => {
  const plugins = { 'test-token': { claims: { secret: 'yes' } } }
  const routes = [{ path: '/', plugins: { 'test-token': false } }]
  const api = { kind: 'Api', name: 'a', spec: { plugins, routes } }
  expect(findSecretUses(api as unknown as DefinitionInput)).toEqual([])
})
