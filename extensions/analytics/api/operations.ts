import { z } from 'zod'
import { GROUP_FIELDS, percentileName, TOTAL_FIELDS } from '../store/traffic-query.ts'
import type { Operations } from '../../../control-plane/api/openapi/operation.ts'
import { momentSchema } from '../../../control-plane/api/openapi/schemas.ts'

const selection = {
  from: z
    .string()
    .optional()
    .describe('Start: a time in ISO format, or before now: `-90s`, `-1h`, `-7d`. Default `-1h`.'),
  to: z.string().optional().describe('End, in the same form. Default: now.'),
  filter: z
    .string()
    .optional()
    .describe(
      'Only records with this value: `api:petstore`. May be repeated; all must hold. `*` stands for any characters: `path:/v1/*`. ' +
        'An empty value means that there is none: `consumer:`. Numbers take ranges: `status:5xx`, `durationMs:>=500`. ' +
        '`client` takes networks: `client:10.0.0.0/8`. `!` turns a filter around: `!status:200`.',
    ),
}

const missing = z
  .array(z.string())
  .describe('Nodes that did not respond. Their records are missing.')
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

const totalsSchema = z.strictObject({
  from: momentSchema,
  to: momentSchema,
  rows: z.array(
    z.strictObject({
      time: momentSchema.optional().describe('Start of the step, with `every`.'),
      ...Object.fromEntries(GROUP_FIELDS.map((field) => [field, value.optional()])),
      requests: z.int(),
      errors: z.int().describe('Status 5xx, or a response that broke off.'),
      requestBytes: z.int(),
      responseBytes: z.int(),
      p50Ms: z.number().describe('Half of the requests took at most this long, within 5 %.'),
      p95Ms: z.number(),
      p99Ms: z.number(),
      ...Object.fromEntries(pluginTotals),
    }),
  ),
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
  from: momentSchema,
  to: momentSchema,
  items: z
    .array(z.record(z.string(), value))
    .describe('Access records with all their fields, and `country`.'),
  cursor: z.string().nullable().describe('For the next page; null at the end.'),
  missing,
})

const totals = {
  ...selection,
  by: z
    .string()
    .optional()
    .describe('Fields of access records, separated by commas: one row for each of their values.'),
  every: z.int().optional().describe('One row for each step of this many seconds.'),
  limit: z.int().optional().describe('Only the groups with the most requests.'),
}

/** Calls about the requests that gateways have served. */
export const ANALYTICS_OPERATIONS: Operations = {
  'GET /v1/analytics': {
    id: 'getAnalytics',
    summary: 'Count requests, errors, bytes and durations, from the records of all nodes',
    tag: 'Analytics',
    query: totals,
    answers: { 200: totalsSchema },
    errors: ['ANALYTICS_OFF', 'OVERLOADED'],
  },
  'GET /v1/analytics/partial': {
    id: 'getPartialAnalytics',
    summary: 'Nodes ask each other for counts that can be merged',
    tag: 'Analytics',
    query: totals,
    answers: { 200: partialSchema },
    errors: ['ANALYTICS_OFF', 'OVERLOADED'],
  },
  'GET /v1/analytics/requests': {
    id: 'listRequests',
    summary: 'List single requests, newest first',
    tag: 'Analytics',
    query: {
      ...selection,
      limit: z.int().optional().describe('At most this many, up to 1,000. Default 100.'),
      cursor: z.string().optional().describe('`cursor` of the page before.'),
    },
    answers: { 200: recordsSchema },
    errors: ['ANALYTICS_OFF', 'OVERLOADED'],
  },
  'GET /v1/analytics/export': {
    id: 'exportRequests',
    summary: 'Get all requests of a selection as one file, the oldest first',
    tag: 'Analytics',
    query: {
      ...selection,
      format: z.enum(['csv', 'jsonl', 'parquet']).optional().describe('Default: csv.'),
    },
    answers: {
      200: { type: ['text/csv', 'application/x-ndjson', 'application/vnd.apache.parquet'] },
    },
    errors: ['ANALYTICS_OFF', 'OVERLOADED'],
  },
  'DELETE /v1/analytics/consumers/{name}': {
    id: 'forgetConsumer',
    summary:
      'Delete the records of a Consumer on all nodes, also those that are still on their way',
    tag: 'Analytics',
    query: {
      until: z
        .string()
        .optional()
        .describe('Only records before this time, in the form of `from`. Default: now.'),
    },
    answers: {
      200: z.strictObject({
        consumer: z.string(),
        until: momentSchema,
        later: z.array(z.string()).describe('Nodes that were away. They do it when they are back.'),
      }),
    },
    errors: ['OVERLOADED'],
  },
  'POST /v1/gateways/{name}/records/{batch}/claim': {
    id: 'claimBatch',
    summary: 'Nodes ask each other whether they have a batch. One that says no will never take it',
    tag: 'Gateways',
    answers: { 200: z.strictObject({ has: z.boolean() }) },
    errors: ['ANALYTICS_OFF', 'OVERLOADED'],
  },
  'POST /v1/gateways/{name}/records': {
    id: 'sendRecords',
    summary: 'Gateways send access records, in batches',
    tag: 'Gateways',
    headers: {
      'Raftway-Batch': z.string().describe('Id of the batch. It stays the same when sent again.'),
      'Raftway-Batch-Sent-To': z
        .string()
        .optional()
        .describe('Nodes that may have the batch already, separated by commas.'),
    },
    answers: { 204: null },
    errors: ['ANALYTICS_OFF', 'OVERLOADED', 'STORAGE_FULL'],
  },
}
