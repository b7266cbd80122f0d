import { z } from 'zod'
import {
  EXEMPT_CONSUMERS_MAX,
  LABELS_MAX,
  LIMITS_PER_OWNER_MAX,
  LIMIT_MAX,
  LIMIT_WINDOW_MS_MAX,
  ROLES_MAX,
} from '../base/bounds.ts'
import { countsCharges } from './model-counts.ts'
import { accessRulesSchema } from './access-rule.ts'
import { COUNTED_FIELDS, findAmountIssue } from './counted.ts'
import { byLabelSchema, labelsSchema, nameSchema, networksSchema, roleSchema } from './common.ts'
import { headerNameSchema } from './key-source.ts'
import { durationSchema } from './duration-schema.ts'

/** Highest cost of one request for a rate limit. @limit Consumers and rate limits */
const LIMIT_COST_MAX = 1_000_000
/** Parts of a rate limit's key. @limit Consumers and rate limits */
const LIMIT_KEY_PARTS_MAX = 4

/** Ways to count requests. */
const LIMIT_ALGORITHMS = ['sliding-window', 'fixed-window', 'token-bucket', 'concurrency'] as const

const keyPartSchema = z.union([
  z.enum(['consumer', 'key', 'ip', 'route', 'api', 'model']),
  byLabelSchema,
  z.strictObject({ header: headerNameSchema }),
  z.strictObject({ claim: z.string().min(1).max(256) }),
])

const costSchema = z.union([
  z.int().min(1).max(LIMIT_COST_MAX),
  z.strictObject({
    header: headerNameSchema.describe('The request header with the cost, a whole number.'),
    max: z
      .int()
      .min(1)
      .max(LIMIT_COST_MAX)
      .describe('The maximum cost. Larger numbers are capped at this value.'),
    default: z
      .int()
      .min(1)
      .max(LIMIT_COST_MAX)
      .optional()
      .describe('The cost without a valid header. Default 1.'),
  }),
])

const exemptSchema = z.strictObject({
  consumers: z.array(nameSchema).min(1).max(EXEMPT_CONSUMERS_MAX).optional(),
  networks: networksSchema.optional(),
  roles: z.array(roleSchema).min(1).max(ROLES_MAX).optional(),
  labels: labelsSchema
    .refine((labels) => Object.keys(labels).length > 0, `names 1 to ${LABELS_MAX} labels`)
    .optional()
    .describe('Consumers with any of these labels.'),
})

/** Fields that only matter for counting. `unlimited` allows none of them. */
const COUNTED = [
  'limit',
  'window',
  'algorithm',
  'burst',
  'by',
  'cost',
  'bucket',
  'count',
  'models',
] as const

/** A limit on the request rate. */
const rateLimitSchema = z
  .strictObject({
    name: nameSchema.describe(
      'Name of the limit. A limit of a Consumer or Plan replaces the route’s limit with the same name.',
    ),
    limit: z
      .number()
      .min(0)
      .max(LIMIT_MAX)
      .optional()
      .describe(
        'How many requests are allowed in one window. With concurrency: how many at a time.',
      ),
    ...COUNTED_FIELDS,
    unlimited: z
      .literal(true)
      .optional()
      .describe('Instead of `limit`: removes the limit with this name.'),
    window: durationSchema(1, LIMIT_WINDOW_MS_MAX).optional().describe('The length of the window.'),
    algorithm: z
      .enum(LIMIT_ALGORITHMS)
      .optional()
      .describe(
        'sliding-window (default): counts the last `window`. fixed-window: starts at 0 in each window. token-bucket: ' +
          '`limit` tokens are refilled in each window, and up to `burst` can be saved. concurrency: counts requests at a ' +
          'time, without a window.',
      ),
    burst: z
      .number()
      .positive()
      .max(LIMIT_MAX)
      .optional()
      .describe('For token-bucket: the largest burst of requests. Default `limit`.'),
    by: z
      .union([keyPartSchema, z.array(keyPartSchema).min(1).max(LIMIT_KEY_PARTS_MAX)])
      .optional()
      .describe(
        'What requests are counted by: consumer (default), key, ip (for IPv6 the /64), route, api, model, {label} of the ' +
          'Consumer, {header}, {claim} (`realm_access.tenant` for a nested one), or several of them.',
      ),
    absent: z
      .enum(['ip', 'skip'])
      .optional()
      .describe(
        'For requests without the value that `by` specifies. ip (default): count them by address. skip: do not limit them.',
      ),
    authenticated: z
      .enum(['count', 'skip'])
      .optional()
      .describe('skip: do not limit identified callers. Default count.'),
    cost: costSchema.optional().describe('How much one request counts. Default 1.'),
    bucket: nameSchema
      .optional()
      .describe(
        'Limits with the same name and bucket share one count, even across APIs. Default: one count for each API, or for ' +
          'the route if the limit is the route’s own.',
      ),
    scope: z
      .enum(['worker', 'gateway', 'cluster'])
      .optional()
      .describe(
        'Where requests are counted: in each worker, in each gateway (default), or in the cluster. For the cluster, ' +
          'concurrency needs an external store of limits.',
      ),
    onFailure: z
      .enum(['open', 'closed'])
      .optional()
      .describe('If counting fails: open (default) lets requests pass, closed refuses them.'),
    only: accessRulesSchema
      .optional()
      .describe('In Consumers and Plans: applies only to these requests. Omitted: to all.'),
    exempt: exemptSchema
      .optional()
      .describe('Callers exempt from this limit: those in any of these lists.'),
    shown: z
      .boolean()
      .optional()
      .describe('X-RateLimit-* headers show this limit. Default: the one with the least left.'),
  })
  .superRefine((limit, context) => {
    const report = (path: string, message: string): void =>
      context.addIssue({ code: 'custom', path: [path], message })
    if (limit.unlimited === true) {
      for (const field of COUNTED) {
        if (limit[field] !== undefined) report(field, 'cannot be combined with `unlimited`')
      }
      return
    }
    if (limit.limit === undefined) report('limit', 'is required, unless `unlimited` is set')
    const isConcurrency = limit.algorithm === 'concurrency'
    if (limit.window === undefined && !isConcurrency) report('window', 'is required')
    if (limit.burst !== undefined && limit.algorithm !== 'token-bucket') {
      report('burst', 'applies only to algorithm token-bucket')
    }
    for (const field of ['limit', 'burst'] as const) {
      const issue = findAmountIssue(limit[field] ?? 0, limit.count)
      if (issue !== null) report(field, issue)
    }
    if (countsCharges(limit) && limit.cost !== undefined)
      report('cost', `does not apply to ${limit.count}`)
    if (!isConcurrency) return
    if (countsCharges(limit)) report('count', 'must be requests for algorithm concurrency')
    if (limit.window !== undefined) report('window', 'does not apply to algorithm concurrency')
    if (limit.cost !== undefined) report('cost', 'does not apply to algorithm concurrency')
  })

export type RateLimitSpec = z.infer<typeof rateLimitSchema>

/** The limits of one Consumer, Plan or route. */
export const rateLimitsSchema = z
  .array(rateLimitSchema)
  .max(LIMITS_PER_OWNER_MAX)
  .refine(
    (limits) => new Set(limits.map(({ name }) => name)).size === limits.length,
    'has two limits with the same name',
  )

/** A field of Consumers and Plans. */
export const replaceLimitsSchema = z
  .boolean()
  .optional()
  .describe(
    'true: these `limits` replace all limits of routes, whatever their names. Default false: only those with the same name.',
  )
