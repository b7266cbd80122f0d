import { z } from 'zod'
import { type Contract, type ResponseOf, documentedAs } from './contract.ts'
import {
  type DefinitionResponse,
  READ_QUERY,
  WRITE,
  WRITE_ERRORS,
  definitionSchema,
  limitSchema,
} from './common.ts'
import { kindSpecs, type Kind } from '../definitions/kinds.ts'
import { NAME_CHARS_MAX } from '../base/bounds.ts'

const LABEL_FILTERS_MAX = 16

const GUARDS = {
  'If-Match': z
    .string()
    .regex(/^(\*|"\d{1,15}")$/, 'must be one revision in double quotes, such as "42", or *')
    .optional()
    .describe('`"42"`: only if the definition is at revision 42. `*`: only if it exists.'),
  'If-None-Match': z
    .string()
    .regex(/^\*$/, 'must be * on a write')
    .optional()
    .describe('`*`: only if the definition does not exist yet.'),
}

const deletionSchema = definitionSchema.pick({
  kind: true,
  name: true,
  revision: true,
  id: true,
  rollout: true,
  warnings: true,
})

/** The body of a PATCH, for the OpenAPI document. Nodes validate the patched definition instead. */
export const mergePatchSchema = z.strictObject({
  team: z.string().optional().describe('The new owner.'),
  sharedWith: z.array(z.string()).nullish().describe('The teams that may refer to it. Null: none.'),
  labels: z
    .record(z.string(), z.string().nullable())
    .nullish()
    .describe('The labels to set. Null removes one.'),
  spec: z
    .record(z.string(), z.unknown())
    .optional()
    .describe(
      'The fields to set (RFC 7396). Objects are merged, lists are replaced, and null removes a field.',
    ),
})

const CONSUMER_FILTERS = {
  plan: z.string().max(NAME_CHARS_MAX).optional().describe('Only Consumers with this Plan.'),
  enabled: z.enum(['true', 'false']).optional(),
}

/** The calls for the definitions of one kind. Nodes serve `put`, `patch` and `delete` unless the kind has a `writtenBy` call. */
export function definitionContracts(kind: Kind) {
  const collection = `/v1/${kindSpecs()[kind].plural}` as const
  const definition = documentedAs(kind, definitionSchema)
  const filters: Partial<typeof CONSUMER_FILTERS> = kind === 'Consumer' ? CONSUMER_FILTERS : {}
  const one = { tag: 'Definitions' } as const
  return {
    list: {
      tag: one.tag,
      id: `list${kind.replace(/s$/, '').replace(/(?<![aeiou])y$/, 'ie')}s`,
      route: `GET ${collection}`,
      need: { right: 'read', kind },
      summary: `List definitions of kind ${kind}`,
      query: {
        limit: limitSchema,
        cursor: z.string().optional().describe('`cursor` of the previous page.'),
        label: z
          .array(z.string())
          .max(LABEL_FILTERS_MAX)
          .default([])
          .describe('`team=shop`, or `team` for any value. May be repeated.'),
        // Both are optional, so the type also fits the other kinds.
        ...(filters as typeof CONSUMER_FILTERS),
        ...READ_QUERY,
      },
      response: z.strictObject({
        cursor: z.string().nullable().describe('For the next page. Null on the last one.'),
        items: z.array(definition),
      }),
    },
    get: {
      ...one,
      id: `get${kind}`,
      route: `GET ${collection}/{name}`,
      need: { right: 'read', kind },
      summary: `Read one definition of kind ${kind}`,
      query: READ_QUERY,
      headers: {
        'If-None-Match': z.string().optional().describe('An ETag: 304 if it is still the same.'),
      },
      response: definition,
      otherResponses: { 304: null },
      errors: ['DEFINITION_NOT_FOUND'],
    },
    ...writeContracts(kind, definition),
  } as const satisfies Record<string, Contract>
}

function writeContracts(kind: Kind, definition: typeof definitionSchema) {
  const collection = `/v1/${kindSpecs()[kind].plural}` as const
  const one = { tag: 'Definitions' } as const
  return {
    put: {
      ...one,
      ...WRITE,
      id: `put${kind}`,
      route: `PUT ${collection}/{name}`,
      need: { right: 'write', kind },
      summary: `Create or replace one definition of kind ${kind}`,
      headers: { ...GUARDS, ...WRITE.headers },
      body: documentedAs(`Put${kind}Body`, z.unknown()),
      response: definition,
      otherResponses: { 201: definition, 202: definition },
    },
    patch: {
      ...one,
      ...WRITE,
      id: `patch${kind}`,
      route: `PATCH ${collection}/{name}`,
      need: { right: 'write', kind },
      summary: `Change one definition of kind ${kind} with a JSON merge patch`,
      headers: { 'If-Match': GUARDS['If-Match'], ...WRITE.headers },
      body: mergePatchSchema,
      response: definition,
      otherResponses: { 202: definition },
      errors: ['DEFINITION_NOT_FOUND', ...WRITE_ERRORS],
    },
    delete: {
      ...one,
      ...WRITE,
      id: `delete${kind}`,
      route: `DELETE ${collection}/{name}`,
      need: { right: 'write', kind },
      summary: `Delete one definition of kind ${kind}`,
      headers: { 'If-Match': GUARDS['If-Match'], ...WRITE.headers },
      response: deletionSchema,
      otherResponses: { 202: deletionSchema },
      errors: ['DEFINITION_NOT_FOUND', ...WRITE_ERRORS],
    },
  } as const satisfies Record<string, Contract>
}

/** See `definitionContracts`. */
export type DefinitionContracts = ReturnType<typeof definitionContracts>

/** A page of definitions whose spec has a known type. */
export type DefinitionPage<Spec = unknown> = Omit<
  ResponseOf<DefinitionContracts['list']>,
  'items'
> & {
  readonly items: readonly DefinitionResponse<Spec>[]
}
