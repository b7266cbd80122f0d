import { z } from 'zod'
import { labelsSchema } from '../../../shared/definitions/common.ts'
import { KIND_NAMES, KINDS, writerOf, type Kind } from '../../../shared/definitions/kinds.ts'
import { purgeSelectionSchema } from '../../../shared/definitions/purge.ts'
import { SPEC_SCHEMAS } from '../../../shared/definitions/spec-schemas.ts'
import { PAGE_ITEMS_DEFAULT } from '../../limits.ts'
import { OPERATIONS_PER_TRANSACTION_MAX, PAGE_ITEMS_MAX } from '../../../shared/limits.ts'
import type { Operation, Operations } from './operation.ts'
import {
  anyDefinitionSchema,
  anyInputSchema,
  DEFINITION_INPUTS,
  DEFINITIONS,
  ifConfigRevisionSchema,
  kindSchema,
  manyWritten,
  messageSchema,
  momentSchema,
  READ_QUERY,
  revisionSchema,
  rollout,
  WRITE_HEADERS,
  WRITE_QUERY,
} from './schemas.ts'

const pageQuery = {
  limit: z
    .int()
    .min(1)
    .max(PAGE_ITEMS_MAX)
    .optional()
    .describe(`Items of one response, at most. Default ${PAGE_ITEMS_DEFAULT}.`),
}

const GUARDS = {
  'If-Match': z
    .string()
    .optional()
    .describe('`"42"`: only if the definition is at revision 42. `*`: only if there is one.'),
  'If-None-Match': z.string().optional().describe('`*`: only if there is none yet.'),
}

/** What clients of a definition do with it, for each kind. */
function kindOperations(kind: Kind): Operations {
  const { plural } = KINDS[kind]
  return {
    [`GET /v1/${plural}`]: listOperation(kind),
    [`GET /v1/${plural}/{name}`]: {
      id: `get${kind}`,
      summary: `Read one definition of kind ${kind}`,
      tag: 'Definitions',
      query: READ_QUERY,
      headers: {
        'If-None-Match': z.string().optional().describe('An ETag: 304 if it is still the same.'),
      },
      answers: { 200: DEFINITIONS[kind], 304: null },
      errors: ['DEFINITION_NOT_FOUND'],
    },
    ...(writerOf(kind) === null && writeOperations(kind, `/v1/${plural}/{name}`)),
  }
}

function writeOperations(kind: Kind, path: string): Operations {
  const definition = DEFINITIONS[kind]
  const input = z.strictObject({
    kind: z.literal(kind).optional(),
    name: z.string().optional(),
    labels: labelsSchema.optional(),
    spec: SPEC_SCHEMAS[kind],
    revision: z.unknown().optional(),
    createdRevision: z.unknown().optional(),
  })
  const tag = 'Definitions'
  return {
    [`PUT ${path}`]: {
      id: `put${kind}`,
      summary: `Create or replace one definition of kind ${kind}`,
      tag,
      query: WRITE_QUERY,
      headers: { ...GUARDS, ...WRITE_HEADERS },
      body: input,
      answers: { 200: definition, 201: definition },
      errors: WRITE_ERRORS,
    },
    [`DELETE ${path}`]: {
      id: `delete${kind}`,
      summary: `Delete one definition of kind ${kind}`,
      tag,
      query: WRITE_QUERY,
      headers: { 'If-Match': GUARDS['If-Match'], ...WRITE_HEADERS },
      answers: { 200: deleted },
      errors: ['DEFINITION_NOT_FOUND', ...WRITE_ERRORS],
    },
  }
}

function listOperation(kind: Kind): Operation {
  const ofConsumers = {
    plan: z.string().optional().describe('Only Consumers with this Plan.'),
    enabled: z.enum(['true', 'false']).optional(),
  }
  const list = z.strictObject({
    cursor: z.string().nullable().describe('For the next page. Null: this was the last one.'),
    items: z.array(DEFINITIONS[kind]),
  })
  return {
    id: `list${kind}s`,
    summary: `List definitions of kind ${kind}`,
    tag: 'Definitions',
    query: {
      ...pageQuery,
      cursor: z.string().optional().describe('`cursor` of the page before.'),
      label: z
        .array(z.string())
        .optional()
        .describe('`team=shop`, or `team` for any value. May be repeated.'),
      ...(kind === 'Consumer' ? ofConsumers : {}),
      ...READ_QUERY,
    },
    answers: { 200: list },
  }
}

const WRITE_ERRORS = [
  'INVALID_DEFINITION',
  'REVISION_CONFLICT',
  'IDEMPOTENCY_KEY_REUSED',
  'WRITE_UNCERTAIN',
] as const satisfies Operation['errors']

const deleted = z.strictObject({
  kind: kindSchema,
  name: z.string(),
  revision: revisionSchema,
  ...rollout,
})

const ifRevision = revisionSchema
  .nullable()
  .optional()
  .describe('Only if the definition is at this revision. 0: only if there is none.')

const putSchemas = KIND_NAMES.map((kind) =>
  DEFINITION_INPUTS[kind].extend({
    op: z.literal('put'),
    ifRevision,
    ifChanged: z.boolean().optional().describe('Left out if it would change nothing.'),
  }),
)

const deleteSchema = z.strictObject({
  op: z.literal('delete'),
  kind: kindSchema,
  name: z.string(),
  ifRevision,
})

const transactionSchema = z.strictObject({
  operations: z
    .array(z.union([...putSchemas, deleteSchema]))
    .min(1)
    .max(OPERATIONS_PER_TRANSACTION_MAX),
  refuseRevoked: z
    .boolean()
    .optional()
    .describe(
      'Refuse the write if it would restore a credential that was revoked from a Consumer. Default false.',
    ),
  message: messageSchema,
  ifConfigRevision: ifConfigRevisionSchema,
})

const configSchema = z.strictObject({
  revision: revisionSchema,
  hash: z.string().optional().describe('The same on all nodes. Only of the current revision.'),
  definitions: z.array(anyDefinitionSchema),
})

const replacementSchema = z.strictObject({
  definitions: z.array(anyInputSchema).max(OPERATIONS_PER_TRANSACTION_MAX),
  message: messageSchema,
  ifConfigRevision: ifConfigRevisionSchema,
  revision: z.unknown().optional(),
  hash: z.unknown().optional(),
})

const changeSchema = z.strictObject({
  op: z.enum(['put', 'delete']),
  kind: kindSchema,
  name: z.string(),
})

const historySchema = z.strictObject({
  cursor: revisionSchema
    .nullable()
    .describe('`before` of the next page. Null: this was the last one.'),
  items: z.array(
    z.strictObject({
      revision: revisionSchema,
      at: momentSchema,
      author: z.string(),
      origin: z
        .strictObject({ caller: z.string(), role: z.string(), address: z.string() })
        .optional()
        .describe('Who wrote it and from where, as the node saw it.'),
      message: z.string().nullable(),
      changes: z.array(changeSchema),
    }),
  ),
})

const differenceSchema = z.strictObject({
  from: revisionSchema,
  to: revisionSchema,
  changes: z.array(
    z.strictObject({
      op: z.enum(['added', 'changed', 'removed']),
      kind: kindSchema,
      name: z.string(),
      before: anyDefinitionSchema.optional(),
      after: anyDefinitionSchema.optional(),
    }),
  ),
})

const regainedSchema = z.union([
  z.strictObject({
    consumer: z.string(),
    key: z.string().optional(),
    username: z.string().optional(),
    keyId: z.string().optional(),
    certificate: z.string().optional(),
    subject: z.string().optional(),
  }),
  z.strictObject({ secret: z.string() }),
])

const rolledBackSchema = z.strictObject({
  ...manyWritten,
  access: z
    .array(regainedSchema)
    .nullish()
    .describe('Credentials and Secrets that are good again.'),
  shutOut: z.array(regainedSchema).optional().describe('Credentials that are good no more.'),
  withheld: z
    .array(regainedSchema)
    .optional()
    .describe('Credentials and Secrets that would be good again with `access`.'),
})

/** Definitions one by one, many at once, and as they were. */
export const DEFINITION_OPERATIONS: Operations = {
  ...Object.assign({}, ...KIND_NAMES.map(kindOperations)),
  'POST /v1/transactions': {
    id: 'transact',
    summary: 'Write many definitions at once: all or none, as one revision',
    tag: 'Config',
    query: WRITE_QUERY,
    headers: WRITE_HEADERS,
    body: transactionSchema,
    answers: { 200: z.strictObject(manyWritten) },
    errors: ['DEFINITION_NOT_FOUND', ...WRITE_ERRORS],
  },
  'GET /v1/config': {
    id: 'getConfig',
    summary: 'Read all definitions, now or at an earlier revision',
    tag: 'Config',
    query: { revision: revisionSchema.optional(), ...READ_QUERY },
    answers: { 200: configSchema },
    errors: ['REVISION_NOT_FOUND', 'REVISION_COMPACTED'],
  },
  'PUT /v1/config': {
    id: 'replaceConfig',
    summary: 'Replace all definitions at once: what the body leaves out is deleted',
    tag: 'Config',
    query: WRITE_QUERY,
    headers: WRITE_HEADERS,
    body: replacementSchema,
    answers: { 200: z.strictObject(manyWritten) },
    errors: WRITE_ERRORS,
  },
  'GET /v1/history': {
    id: 'getHistory',
    summary: 'See who changed what and when, newest first',
    tag: 'Config',
    query: {
      kind: z.string().optional().describe('Only changes of this kind: Api, api or apis.'),
      name: z.string().optional().describe('Only changes of this definition. Needs `kind`.'),
      ...pageQuery,
      before: revisionSchema.optional().describe('`cursor` of the page before.'),
      ...READ_QUERY,
    },
    answers: { 200: historySchema },
  },
  'GET /v1/diff': {
    id: 'getDiff',
    summary: 'Compare the config at two revisions',
    tag: 'Config',
    query: {
      from: revisionSchema,
      to: revisionSchema.optional().describe('Default: the current revision.'),
      ...READ_QUERY,
    },
    answers: { 200: differenceSchema },
    errors: ['REVISION_NOT_FOUND', 'REVISION_COMPACTED'],
  },
  'POST /v1/rollback': {
    id: 'rollBack',
    summary: 'Make the config what it was at a revision, as a new revision',
    tag: 'Config',
    query: WRITE_QUERY,
    headers: WRITE_HEADERS,
    body: z.strictObject({
      revision: revisionSchema,
      access: z
        .boolean()
        .optional()
        .describe('Bring back credentials and Secrets too. Default false.'),
      message: messageSchema,
      ifConfigRevision: ifConfigRevisionSchema,
    }),
    answers: { 200: rolledBackSchema },
    errors: ['REVISION_NOT_FOUND', 'REVISION_COMPACTED', ...WRITE_ERRORS],
  },
  'POST /v1/revert': {
    id: 'revert',
    summary: 'Undo the changes of some revisions, unless their definitions have changed since',
    tag: 'Config',
    query: WRITE_QUERY,
    headers: WRITE_HEADERS,
    body: z.strictObject({
      revisions: z.array(revisionSchema).min(1),
      message: messageSchema,
    }),
    answers: { 200: z.strictObject(manyWritten) },
    errors: ['REVISION_NOT_FOUND', 'REVISION_COMPACTED', ...WRITE_ERRORS],
  },
  'POST /v1/cache/purge': {
    id: 'purgeCache',
    summary: 'Drop responses from the HTTP caches of all gateways. An empty object drops all',
    tag: 'Gateways',
    query: WRITE_QUERY,
    headers: WRITE_HEADERS,
    body: purgeSelectionSchema.optional(),
    answers: { 200: z.strictObject({ revision: revisionSchema, ...rollout }) },
    errors: ['DEFINITION_NOT_FOUND', 'WRITE_UNCERTAIN', 'IDEMPOTENCY_KEY_REUSED'],
  },
  'POST /v1/reseal': {
    id: 'reseal',
    summary: 'Seal all secrets with the newest key, as one revision',
    tag: 'Config',
    query: WRITE_QUERY,
    headers: WRITE_HEADERS,
    body: z.strictObject({ message: messageSchema }).optional(),
    answers: { 200: z.strictObject({ ...manyWritten, keyId: z.string() }) },
    errors: ['SEAL_KEY_MISSING', ...WRITE_ERRORS],
  },
}
