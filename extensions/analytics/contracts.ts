import { z } from 'zod'
import { FROM_GATEWAY } from '#shared/api/gateways.ts'
import { type ResponseOf, defineContracts, documentedAs } from '#shared/api/contract.ts'
import { OPERATIONS_PER_TRANSACTION_MAX } from '#shared/base/bounds.ts'
import { timeSchema } from '#shared/api/common.ts'
import { filterSchema, groupsSchema, momentSchema } from './api/selection.ts'
import { GROUP_FIELDS, percentileName, TOTAL_FIELDS } from './store/traffic-query.ts'

/** Rows of a response, before histograms become percentiles. More would hold up the event loop. */
export const ROWS_MAX = 5_000
/** Unused routes in a response, and unused keys. */
export const UNUSED_MAX = 5_000
const RECORDS_MAX = 1_000
const FILTERS_MAX = 32

const batchSchema = z
  .string()
  .regex(/^[\w.:-]{1,128}$/, 'must be 1 to 128 letters, digits, ".", ":", "_" and "-"')

const selection = {
  from: momentSchema
    .optional()
    .describe(
      'Start: a time in ISO format, or relative to now: `-90s`, `-1h`, `-7d`. Default `-1h`.',
    ),
  to: momentSchema.optional().describe('End, in the same form. Default: now.'),
  filter: z
    .array(filterSchema)
    .max(FILTERS_MAX)
    .default([])
    .describe(
      'Only records with this value: `api:petstore`. May be repeated; all must match. `*` matches any characters: `path:/v1/*`. ' +
        'An empty value means that there is none: `consumer:`. Numbers accept ranges: `status:5xx`, `durationMs:>=500`. ' +
        '`client` accepts networks: `client:10.0.0.0/8`. `!` negates a filter: `!status:200`.',
    ),
}

const missing = z
  .array(z.string())
  .describe('Nodes that did not respond. Their records are missing.')
const sampleUntil = timeSchema
  .optional()
  .describe(
    'Only in `raftway dev --demo`: the range includes generated records, which end at this time.',
  )
const value = z.union([z.string(), z.number()]).nullable()

const pluginTotals = TOTAL_FIELDS.flatMap(
  ({ name, type, totalWhere = name }): [string, z.ZodType][] => {
    const where = `Only in rows with records that have \`${totalWhere}\`.`
    if (type !== 'millis') {
      return [
        [name, (type === 'count' ? z.int() : z.number()).optional().describe(`The sum. ${where}`)],
      ]
    }
    const percentile = z
      .number()
      .nullable()
      .optional()
      .describe(`Null: no record has \`${name}\`. ${where}`)
    return [
      [percentileName(name, 50), percentile],
      [percentileName(name, 95), percentile],
    ]
  },
)

const rowSchema = z.strictObject({
  time: timeSchema.optional().describe('Start of the step, with `every`.'),
  ...Object.fromEntries(GROUP_FIELDS.map((field) => [field, value.optional()])),
  requests: z.int(),
  errors: z.int().describe('Requests with the outcome `failed`.'),
  requestBytes: z.int(),
  responseBytes: z.int(),
  p50Ms: z.number().describe('Half of the requests took at most this long, within 5 %.'),
  p95Ms: z.number(),
  p99Ms: z.number(),
  ...Object.fromEntries(pluginTotals),
})
/** The names of the other members are known only at run time. */
const openRowSchema: z.ZodType<
  z.output<typeof rowSchema> & Record<string, z.output<typeof value> | undefined>
> = rowSchema

const totalsSchema = z.strictObject({
  from: timeSchema,
  to: timeSchema,
  sampleUntil,
  rows: z.array(openRowSchema),
  missing,
  more: z.literal(true).optional().describe('There are more groups, with fewer requests.'),
})

const partialSchema = z.strictObject({
  rows: z.array(
    z.strictObject({
      group: z.array(value),
      timeMs: z.int().nullable(),
      requests: z.int(),
      errors: z.int(),
      requestBytes: z.int(),
      responseBytes: z.int(),
      histogram: z.string(),
      totals: z.record(z.string(), z.union([z.number(), z.string()])).optional(),
    }),
  ),
  hasMore: z.boolean(),
})

const recordsSchema = z.strictObject({
  from: timeSchema,
  to: timeSchema,
  sampleUntil,
  items: z
    .array(z.object({ time: timeSchema }).catchall(value))
    .describe('Access records with all their fields, and `country`.'),
  cursor: z.string().nullable().describe('For the next page; null at the end.'),
  missing,
})

const totals = {
  ...selection,
  by: groupsSchema
    .optional()
    .describe('Fields of access records, separated by commas: one row for each of their values.'),
  every: z
    .int()
    .min(1)
    .max(366 * 24 * 3_600)
    .optional()
    .describe('One row for each step of this many seconds.'),
  limit: z
    .int()
    .min(1)
    .max(ROWS_MAX)
    .optional()
    .describe('Only the groups with the most requests.'),
}

const operations = z
  .array(documentedAs('Operation', z.unknown()))
  .max(OPERATIONS_PER_TRANSACTION_MAX)
  .describe('As in a transaction. Nothing is written.')

const examined = {
  from: timeSchema,
  to: timeSchema,
  requests: z.int().describe('The number of recorded requests that were examined.'),
  missing,
  more: z.literal(true).optional().describe('A list was cut off.'),
}

/** What a change can do to requests, the most severe first. */
export const EFFECTS = [
  'unrouted',
  'refused',
  'unprotected',
  'limited',
  'rerouted',
  'unknown',
] as const

const effectSchema = z.strictObject({
  effect: z.enum(EFFECTS).describe('`unknown`: the records do not tell what would happen.'),
  detail: z.string().describe('Continues the sentence "These requests …": `would get 404`.'),
  api: z.string().nullable().describe('The API that serves these requests now.'),
  group: z.string().nullable().describe('The group of the gateways that received them.'),
  requests: z.int(),
  occasions: z.int().optional().describe('For `limited`: how often a counter ran out.'),
  consumers: z.array(z.string()).describe('Up to 100 names, the busiest first.'),
  consumerCount: z.int(),
  services: z
    .array(z.strictObject({ name: z.string(), requests: z.int() }))
    .optional()
    .describe('For calls between services: up to 1,000 calling services, the busiest first.'),
  routes: z.array(z.string()).describe('The busiest ones: `GET /orders/{…}`.'),
  examples: z.array(z.string()).describe('Some of the requests: `GET /orders/17`.'),
})

/** Calls about the requests that gateways have served. */
export const ANALYTICS = defineContracts('Analytics', {
  getAnalytics: {
    route: 'GET /v1/analytics',
    need: { right: 'observe' },
    summary: 'Count requests, errors, bytes and durations, from the records of all nodes',
    query: totals,
    response: totalsSchema,
    errors: ['ANALYTICS_OFF', 'OVERLOADED'],
  },
  getPartialAnalytics: {
    route: 'GET /v1/analytics/partial',
    need: { right: 'observe' },
    isInternal: true,
    summary: 'Internal: nodes query each other for counts that can be merged',
    query: totals,
    response: partialSchema,
    errors: ['ANALYTICS_OFF', 'OVERLOADED'],
  },
  listRequests: {
    route: 'GET /v1/analytics/requests',
    need: { right: 'observe' },
    summary: 'List individual requests, newest first',
    query: {
      ...selection,
      limit: z.int().min(1).max(RECORDS_MAX).default(100).describe('Maximum number of items.'),
      cursor: z
        .string()
        .regex(/^\d{1,15}~/, 'must come from an earlier response')
        .optional()
        .describe('`cursor` of the previous page.'),
    },
    response: recordsSchema,
    errors: ['ANALYTICS_OFF', 'OVERLOADED'],
  },
  listRecordFields: {
    route: 'GET /v1/analytics/fields',
    need: { right: 'observe' },
    summary:
      'List the record fields to offer for grouping, and the totals that plugins add to rows',
    response: z.strictObject({
      groups: z.array(z.strictObject({ name: z.string(), title: z.string() })),
      totals: z.array(
        z.strictObject({
          name: z.string(),
          title: z.string(),
          type: z.enum(['count', 'amount', 'millis']),
          currency: z.string().optional().describe('The unit of an amount of money.'),
        }),
      ),
    }),
  },
  exportRequests: {
    route: 'GET /v1/analytics/export',
    need: { right: 'observe' },
    isOpenEnded: true,
    summary: 'Get all requests of a selection as one file, oldest first',
    query: {
      ...selection,
      format: z.enum(['csv', 'jsonl', 'parquet']).default('csv'),
    },
    response: {
      mediaTypes: ['text/csv', 'application/x-ndjson', 'application/vnd.apache.parquet'],
    },
    errors: ['ANALYTICS_OFF', 'OVERLOADED'],
  },
  previewImpact: {
    route: 'POST /v1/impact',
    isRepeatable: true,
    need: { right: 'observe' },
    summary: 'Predict what a transaction would do to the recorded requests',
    body: z.strictObject({
      operations,
      from: momentSchema
        .optional()
        .describe('Start: a time in ISO format, or relative to now. Default `-24h`.'),
    }),
    response: z.strictObject({
      ...examined,
      opened: z
        .array(z.strictObject({ api: z.string() }))
        .optional()
        .describe(
          'APIs that only listed services can call now, and that would be served on the public ports.',
        ),
      unprotectedRoutes: z
        .array(z.strictObject({ api: z.string(), check: z.string(), routes: z.array(z.string()) }))
        .optional()
        .describe(
          'Checks that APIs would lose, with some of the paths. They need no recorded requests.',
        ),
      unexamined: z
        .int()
        .optional()
        .describe('Requests that were too many to examine, or whose path or host is not stored.'),
      effects: z.array(effectSchema),
    }),
    errors: ['ANALYTICS_OFF', 'OVERLOADED', 'INVALID_DEFINITION', 'DEFINITION_NOT_FOUND'],
  },
  listUnused: {
    route: 'GET /v1/analytics/unused',
    need: { right: 'observe' },
    summary: 'List the routes and keys that no recorded request has used',
    query: {
      from: momentSchema
        .optional()
        .describe('Start: a time in ISO format, or relative to now. Default `-30d`.'),
    },
    response: z.strictObject({
      ...examined,
      routes: z.array(
        z.strictObject({
          api: z.string(),
          route: z.int().describe('Its index in `routes`.'),
          path: z.string(),
          methods: z.array(z.string()).optional(),
        }),
      ),
      keys: z.array(
        z.strictObject({ consumer: z.string(), key: z.string(), createdAt: z.string().optional() }),
      ),
    }),
    errors: ['ANALYTICS_OFF', 'OVERLOADED'],
  },
  listKeyUses: {
    route: 'GET /v1/analytics/consumers/{name}/keys',
    need: { right: 'observe' },
    summary: 'Show when the keys of a Consumer were last used, to within 15 minutes',
    response: z.strictObject({
      items: z
        .array(z.strictObject({ key: z.string(), lastUsedAt: timeSchema }))
        .describe('Keys without a recorded request are omitted.'),
      missing,
    }),
    errors: ['ANALYTICS_OFF', 'OVERLOADED', 'DEFINITION_NOT_FOUND'],
  },
  listFindings: {
    route: 'POST /v1/impact/findings',
    need: { right: 'observe' },
    isInternal: true,
    summary: 'Internal: nodes compare their own records with a config for each other',
    query: { revision: z.int().min(0).default(0) },
    body: z.strictObject({
      about: z.enum(['impact', 'use', 'keys']),
      from: momentSchema,
      to: momentSchema,
      consumer: z.string().optional(),
      operations,
    }),
    response: { mediaTypes: ['application/x-ndjson'] },
    errors: ['ANALYTICS_OFF', 'OVERLOADED', 'INVALID_DEFINITION', 'DEFINITION_NOT_FOUND'],
  },
  forgetConsumer: {
    route: 'DELETE /v1/analytics/consumers/{name}',
    isRepeatable: true,
    need: { right: 'operate' },
    summary: 'Delete the records of a Consumer on all nodes, including those still in transit',
    query: {
      until: momentSchema
        .optional()
        .describe('Only records before this time, in the form of `from`. Default: now.'),
    },
    response: z.strictObject({
      consumer: z.string(),
      until: timeSchema,
      later: z
        .array(z.string())
        .describe('Nodes that were unavailable. They delete the records when they return.'),
    }),
    errors: ['OVERLOADED'],
  },
  claimBatch: {
    ...FROM_GATEWAY,
    route: 'POST /v1/gateways/{name}/records/{batch}/claim',
    params: { ...FROM_GATEWAY.params, batch: batchSchema },
    summary:
      'Internal: check whether a node has a batch. A node that does not have it will never accept it',
    response: z.strictObject({ has: z.boolean() }),
    errors: ['ANALYTICS_OFF', 'OVERLOADED'],
  },
  sendRecords: {
    ...FROM_GATEWAY,
    route: 'POST /v1/gateways/{name}/records',
    summary: 'Gateways send access records, in batches',
    headers: {
      'Raftway-Batch': batchSchema.describe('Id of the batch. It stays the same when sent again.'),
      'Raftway-Batch-Sent-To': z
        .string()
        .optional()
        .describe('Nodes that may have the batch already, separated by commas.'),
    },
    response: null,
    errors: ['ANALYTICS_OFF', 'OVERLOADED', 'STORAGE_FULL'],
  },
})

/** The fields that a node knows, including those of operators' plugins. */
export type RecordFields = ResponseOf<typeof ANALYTICS.listRecordFields>
/** Counts by group. */
export type Totals = ResponseOf<typeof ANALYTICS.getAnalytics>
/** A row of counts, with the values of its group. */
export type TotalsRow = Totals['rows'][number]
/** What a transaction would do to the recorded requests. */
export type Impact = ResponseOf<typeof ANALYTICS.previewImpact>
/** What would happen to some of them. */
export type Effect = Impact['effects'][number]
/** Routes and keys without a recorded request. */
export type UnusedItems = ResponseOf<typeof ANALYTICS.listUnused>
/** When the keys of a Consumer were last used. */
export type LastUses = ResponseOf<typeof ANALYTICS.listKeyUses>
