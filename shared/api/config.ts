import type { PluginForm } from '../registry/form.ts'
import { z } from 'zod'
import { nameSchema, groupSchema } from '../schemas/common.ts'
import { kindNames, parseKind } from '../definitions/kinds.ts'
import {
  NAME_CHARS_MAX,
  OPERATIONS_PER_TRANSACTION_MAX,
  TARGET_LINE_BYTES_MAX,
} from '../base/bounds.ts'
import {
  anyDefinitionSchema,
  ifConfigRevisionSchema,
  kindSchema,
  messageSchema,
  timeSchema,
  READ_QUERY,
  revisionSchema,
  WRITE,
  WRITE_ERRORS,
  limitSchema,
  writtenManySchema,
} from './common.ts'
import {
  type Frozen,
  type RequiredRight,
  type RequestLine,
  type ResponseOf,
  defineContracts,
  documentedAs,
} from './contract.ts'
import { gatewayNameSchema } from './gateways.ts'
import { DEFAULT_GROUP } from '../base/groups.ts'
import { installationSchema } from '../protocols/watch-protocol.ts'

/** Revisions that one call can revert. */
const REVERTED_MAX = 1_000
const EXPLAIN_HEADERS_MAX = 64

const ifRevision = revisionSchema
  .nullish()
  .describe('Only if the definition is at this revision. 0: only if it does not exist.')

/** The members that an operation of a transaction has besides the definition. */
export const operationSchema = z.strictObject({
  op: z.enum(['put', 'delete']),
  ifRevision,
  ifChanged: z.boolean().optional().describe('Skip the put if it would change nothing.'),
})

/** The definition that an operation deletes. */
export const deletedSchema = z.strictObject({
  get kind() {
    return kindSchema()
  },
  name: nameSchema,
})

/** The body of a transaction. Its operations are validated one by one. */
export const transactionSchema = z.strictObject({
  operations: z
    .array(documentedAs('Operation', z.unknown()))
    .min(1)
    .max(OPERATIONS_PER_TRANSACTION_MAX),
  refuseRevoked: z
    .boolean()
    .nullish()
    .describe(
      'Refuse the write if it would restore a credential that was revoked from a Consumer. Default false.',
    ),
  message: messageSchema,
  ifConfigRevision: ifConfigRevisionSchema,
})

const configSchema = z.strictObject({
  revision: revisionSchema,
  hash: z.string().optional().describe('The same on all nodes. Only for the current revision.'),
  definitions: z.array(anyDefinitionSchema),
})

/** The response of `GET /v1/config` is a valid body, so its other members are accepted. */
const replacementSchema = z.strictObject({
  definitions: z
    .array(documentedAs('DefinitionInput', z.unknown()))
    .max(OPERATIONS_PER_TRANSACTION_MAX),
  message: messageSchema,
  ifConfigRevision: ifConfigRevisionSchema,
  revision: z.unknown().optional(),
  hash: z.unknown().optional(),
})

const SEARCH_CHARS_MAX = 512

const changeSchema = z.strictObject({
  op: z.enum(['put', 'delete']),
  get kind() {
    return kindSchema()
  },
  name: z.string(),
  effect: z.enum(['added', 'changed', 'deleted']).optional().describe('Only with `effects=true`.'),
})

const historySchema = z.strictObject({
  cursor: revisionSchema
    .nullable()
    .describe('`before` of the next page. Null: this was the last one.'),
  items: z.array(
    z.strictObject({
      revision: revisionSchema,
      at: timeSchema,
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
      get kind() {
        return kindSchema()
      },
      name: z.string(),
      before: anyDefinitionSchema.optional(),
      after: anyDefinitionSchema.optional(),
    }),
  ),
})

/** A credential of a Consumer, the Consumer itself, or the value of a Secret. */
const regainedSchema = z.strictObject({
  consumer: z.string().optional(),
  key: z.string().optional(),
  username: z.string().optional(),
  keyId: z.string().optional(),
  certificate: z.string().optional(),
  subject: z.string().optional(),
  secret: z.string().optional(),
})

const rolledBackSchema = writtenManySchema.extend({
  kept: z
    .array(z.string())
    .optional()
    .describe(
      'Certificates that stay, because their earlier version is not valid now. Omitted: none.',
    ),
  access: z
    .array(regainedSchema)
    .nullish()
    .describe('Credentials and Secrets that are valid again.'),
  shutOut: z.array(regainedSchema).optional().describe('Credentials that are no longer valid.'),
  withheld: z
    .array(regainedSchema)
    .optional()
    .describe('Credentials and Secrets that would be valid again with `access`.'),
})

const revertedSchema = writtenManySchema.extend({
  kept: z
    .array(z.string())
    .describe(
      'Definitions whose change of access was not undone, such as `Consumer/alice`, and Certificates whose earlier version is not valid now.',
    ),
  managed: z
    .array(z.string())
    .optional()
    .describe(
      'Definitions that were skipped because they have the label `raftway.dev/managed-by`. Omitted: none.',
    ),
})

/** One line of a watch. Gateways receive additional line types. */
const watchLineSchema = z.discriminatedUnion('type', [
  z.strictObject({ type: z.literal('snapshot'), revision: revisionSchema, count: z.int() }),
  z.strictObject({ type: z.literal('definition'), definition: anyDefinitionSchema }),
  z.strictObject({ type: z.literal('snapshot-end'), revision: revisionSchema, hash: z.string() }),
  z.strictObject({
    type: z.literal('change'),
    revision: revisionSchema,
    hash: z.string(),
    changes: z.array(
      z.union([
        z.strictObject({ op: z.literal('put'), definition: anyDefinitionSchema }),
        z.strictObject({
          op: z.literal('delete'),
          get kind() {
            return kindSchema()
          },
          name: z.string(),
        }),
      ]),
    ),
  }),
  z.strictObject({
    type: z.literal('bookmark'),
    revision: revisionSchema,
    stale: z.string().optional().describe('Why this node may miss changes.'),
  }),
  z.strictObject({ type: z.literal('compacted'), revision: revisionSchema }),
  z.strictObject({ type: z.literal('members'), urls: z.array(z.string()) }),
  z.strictObject({ type: z.literal('closed'), code: z.string(), reason: z.string() }),
])

const candidate = {
  api: z.string(),
  route: z.int(),
  host: z.string(),
  match: z.string().describe('How the path is matched, such as `prefix`.'),
  path: z.string(),
  reason: z.string().describe('Why it lost. Empty for the one that matched.'),
}
const stricterSchema = z.strictObject({
  api: z.string().optional(),
  route: z.int().optional(),
  path: z.string().optional(),
  hidden: z.literal(true).optional(),
  ambiguousPaths: z.string(),
})
const stream = { stream: z.string(), host: z.string(), reason: z.string() }
const hidden = z.literal(true).optional().describe('You may not see what matched.')

const matchedSchema = z.strictObject({
  ...candidate,
  upstream: z.string(),
  targetPath: z.string(),
  targetQuery: z.string().optional(),
  targetMethod: z.string().optional(),
  response: z.object({ plugin: z.string(), status: z.int().optional() }).optional(),
  settings: z
    .array(
      z.strictObject({
        name: z.string().describe('`errors`, `https` or `plugins.NAME`.'),
        from: z.array(z.enum(['Defaults', 'Api', 'route'])),
        off: z.literal(true).optional().describe('The plugin is disabled there.'),
      }),
    )
    .describe(
      'Where the plugins and errors of the route are configured. If there are several, their options are merged.',
    ),
  notes: z
    .array(z.string())
    .optional()
    .describe('What plugins do with the request, one line each.'),
  stricter: stricterSchema.optional(),
})

const decisionSchema = z.strictObject({
  revision: revisionSchema.optional(),
  hidden,
  call: z
    .strictObject({
      from: z.string(),
      to: z.string(),
      refusal: z
        .string()
        .optional()
        .describe('Why the call is refused. Omitted: it is allowed, or `hidden` is set.'),
      replicas: z
        .array(z.object({ gateway: z.string(), address: z.string(), ready: z.boolean() }))
        .optional()
        .describe('The gateways that accept calls for `to`. Only for the current config.'),
    })
    .optional()
    .describe(
      'The request is a call between services, and this is the decision in the called one.',
    ),
  restricted: z
    .strictObject({ api: z.string() })
    .optional()
    .describe('An API that would match, but that only other services can call: see `caller`.'),
  candidates: z.array(z.strictObject(candidate)),
})

/** The routing decision for a request. `next` is the decision in the internal API or the service that receives the request next. */
export const routeExplanationSchema: z.ZodType<RouteExplanation> = decisionSchema.extend({
  matched: matchedSchema
    .extend({ next: z.lazy(() => routeExplanationSchema).optional() })
    .nullable(),
})

/** The routing decision for a connection. */
export const streamExplanationSchema = z.strictObject({
  revision: revisionSchema.optional(),
  matched: z.strictObject({ ...stream, port: z.int(), upstream: z.string() }).nullable(),
  hidden,
  candidates: z.array(z.strictObject(stream)),
})

const pluginInfoSchema = z.strictObject({
  name: z.string(),
  isAuthenticator: z.boolean().describe('It identifies callers.'),
  isMerged: z
    .boolean()
    .describe('Its options are merged with the inherited ones, instead of replacing them.'),
  form: z
    .looseObject({})
    .optional()
    .describe('The form for its most common options in the console.'),
})

/** A plugin, as `GET /v1/plugins` lists it. */
export type PluginInfo = Omit<z.infer<typeof pluginInfoSchema>, 'form'> & {
  readonly form?: PluginForm
}

/** Calls about the whole config and its history. */
export const CONFIG = defineContracts('Config', {
  listPlugins: {
    route: 'GET /v1/plugins',
    need: { right: 'discover' },
    summary: 'List the plugins that this node knows, in the order in which they run',
    response: z.strictObject({ items: z.array(pluginInfoSchema) }),
  },
  transact: {
    ...WRITE,
    route: 'POST /v1/transactions',
    need: { right: 'write' },
    summary: 'Write many definitions atomically, as one revision',
    body: transactionSchema,
    response: writtenManySchema,
    otherResponses: { 202: writtenManySchema },
    errors: ['DEFINITION_NOT_FOUND', ...WRITE_ERRORS],
  },
  getConfig: {
    route: 'GET /v1/config',
    need: { right: 'read' },
    summary: 'Read all definitions, now or at an earlier revision',
    query: { revision: revisionSchema.optional(), ...READ_QUERY },
    response: configSchema,
    errors: ['REVISION_NOT_FOUND', 'REVISION_COMPACTED'],
  },
  replaceConfig: {
    ...WRITE,
    route: 'PUT /v1/config',
    need: { right: 'replace' },
    summary: 'Replace all definitions atomically: those missing from the body are deleted',
    body: replacementSchema,
    response: writtenManySchema,
    otherResponses: { 202: writtenManySchema },
  },
  getHistory: {
    route: 'GET /v1/history',
    need: needOfHistory,
    summary: 'List who changed what and when, newest first',
    query: {
      kind: z
        .string()
        .refine((text) => parseKind(text) !== null, {
          error: () => `must be one of ${kindNames().join(', ')}`,
        })
        .optional()
        .describe('Only changes of this kind: Api, api or apis.'),
      name: z
        .string()
        .max(NAME_CHARS_MAX)
        .optional()
        .describe('Only changes of this definition. Needs `kind`.'),
      effects: z
        .enum(['true', 'false'])
        .optional()
        .describe('Says of each change whether it added, changed or deleted the definition.'),
      author: z
        .string()
        .max(SEARCH_CHARS_MAX)
        .optional()
        .describe('Only revisions by this author, such as `token:ci`.'),
      search: z
        .string()
        .max(SEARCH_CHARS_MAX)
        .optional()
        .describe(
          'Only revisions with all of these words in their message, author or changes. A page may be short or empty before the end.',
        ),
      selfService: z
        .enum(['true', 'false'])
        .optional()
        .describe(
          'Includes what callers of APIs have changed themselves, such as sign-ups. Default: only with `name` or `author`.',
        ),
      limit: limitSchema,
      before: revisionSchema.optional().describe('`cursor` of the previous page.'),
      ...READ_QUERY,
    },
    response: historySchema,
  },
  getDiff: {
    route: 'GET /v1/diff',
    need: { right: 'read' },
    summary: 'Compare the config at two revisions',
    query: {
      from: revisionSchema,
      to: revisionSchema.optional().describe('Default: the current revision.'),
      ...READ_QUERY,
    },
    response: differenceSchema,
    errors: ['REVISION_NOT_FOUND', 'REVISION_COMPACTED'],
  },
  rollBack: {
    ...WRITE,
    route: 'POST /v1/rollback',
    need: { right: 'rollback' },
    summary: 'Restore the config of an earlier revision, as a new revision',
    body: z.strictObject({
      revision: revisionSchema,
      access: z
        .boolean()
        .nullish()
        .describe('Also restore credentials and Secrets. Default false.'),
      message: messageSchema,
      ifConfigRevision: ifConfigRevisionSchema,
    }),
    response: rolledBackSchema,
    errors: ['REVISION_NOT_FOUND', 'REVISION_COMPACTED', ...WRITE_ERRORS],
  },
  revert: {
    ...WRITE,
    route: 'POST /v1/revert',
    need: { right: 'write' },
    summary: 'Undo the changes of some revisions, unless their definitions have changed since',
    body: z
      .strictObject({
        revision: revisionSchema.optional().describe('The revision to undo.'),
        revisions: z
          .array(revisionSchema)
          .min(1)
          .max(REVERTED_MAX)
          .optional()
          .describe('Instead of `revision`: several revisions to undo together.'),
        message: messageSchema,
      })
      .refine(({ revision, revisions }) => (revision === undefined) !== (revisions === undefined), {
        path: ['revision'],
        message: 'or `revisions` is required, but not both',
      }),
    response: revertedSchema,
    errors: ['REVISION_NOT_FOUND', 'REVISION_COMPACTED', ...WRITE_ERRORS],
  },
  reseal: {
    ...WRITE,
    route: 'POST /v1/reseal',
    need: { right: 'operate' },
    summary: 'Seal all secrets with the newest key, as one revision',
    body: z.strictObject({ message: messageSchema }),
    response: writtenManySchema.extend({ keyId: z.string() }),
    errors: ['SEAL_KEY_MISSING', ...WRITE_ERRORS],
  },
  watch: {
    route: 'GET /v1/watch',
    need: needOfWatch,
    isOpenEnded: true,
    summary: 'Stream every change as it is committed, one line of JSON each',
    query: {
      from: revisionSchema
        .optional()
        .describe('Only changes after this revision. Without it, all definitions come first.'),
      cluster: z
        .string()
        .max(64)
        .optional()
        .describe(
          'The id of the cluster that `from` belongs to. A node of another cluster starts with all definitions.',
        ),
      members: z
        .boolean()
        .optional()
        .describe('Also send the URLs of the members, whenever they change.'),
      gateway: gatewayNameSchema.optional().meta({ isInternal: true }),
      installation: installationSchema.optional().meta({ isInternal: true }),
      group: groupSchema.optional().meta({ isInternal: true }),
      hash: z.string().max(64).optional().meta({ isInternal: true }),
      'label.*': z.record(z.string(), z.string()).optional().meta({ isInternal: true }),
    },
    response: { mediaTypes: ['application/x-ndjson'], schema: watchLineSchema },
    errors: ['OVERLOADED', 'STOPPING'],
  },
  explain: {
    route: 'GET /v1/explain',
    need: { right: 'read', kind: 'Api' },
    summary: 'Explain which route matches a request, and why the others do not',
    query: {
      url: z
        .string()
        .max(TARGET_LINE_BYTES_MAX)
        .describe('A URL, a path, or `tls://NAME:PORT` for a Stream.'),
      method: z.string().default('GET'),
      group: groupSchema
        .default(DEFAULT_GROUP)
        .describe('The gateway group that receives the request.'),
      caller: groupSchema
        .optional()
        .describe('The service that sends the request to that group. Default: a client.'),
      hops: z
        .enum(['all', 'first'])
        .default('all')
        .describe('`first`: only the decision of that group, without the services that it calls.'),
      header: z
        .array(z.string())
        .max(EXPLAIN_HEADERS_MAX)
        .default([])
        .describe('`name: value`. May be repeated.'),
      revision: revisionSchema
        .optional()
        .describe('Decide under the config of this revision. Default: the current one.'),
      rollout: z
        .string()
        .max(NAME_CHARS_MAX)
        .optional()
        .describe('Decide as the canaries of this rollout do at that revision.'),
      ...READ_QUERY,
    },
    response: z.union([routeExplanationSchema, streamExplanationSchema]),
    errors: ['REVISION_NOT_FOUND', 'REVISION_COMPACTED'],
  },
})

/** A page of the history, newest first. */
export type History = ResponseOf<typeof CONFIG.getHistory>
/** A revision in the history. */
export type Revision = History['items'][number]
/** See `regainedSchema`. */
export type RegainedCredential = Frozen<z.output<typeof regainedSchema>>
/** See `routeExplanationSchema`. */
export type RouteExplanation = Frozen<z.output<typeof decisionSchema>> & {
  readonly matched:
    | (Frozen<z.output<typeof matchedSchema>> & { readonly next?: RouteExplanation | undefined })
    | null
}

/** With a kind in the query, the right to read that kind is enough. */
function needOfHistory({ query }: RequestLine): RequiredRight {
  const kind = parseKind(query.get('kind') ?? '')
  return kind === null ? { right: 'read' } : { right: 'read', kind }
}

/** A watch with a gateway name counts as that gateway, and writes wait for it. */
function needOfWatch({ query }: RequestLine): RequiredRight {
  const gateway = query.get('gateway')
  const group = query.get('group') ?? undefined
  return gateway === null ? { right: 'watch', group } : { right: 'follow', gateway, group }
}
