import { z } from 'zod'
import { enforceOption, quotasSchema } from 'raftway/schemas'

/** Maximum quota cost of one request. */
const QUOTA_COST_MAX = 1_000_000

/** How requests count against the quotas of their Consumer. Quotas of Consumers and Plans apply even without this plugin. */
export const schema = z.strictObject({
  quotas: quotasSchema
    // Nodes send the alerts. They know the owners of quotas of Consumers and Plans, but not the route.
    .refine((quotas) => quotas.every(({ alerts }) => alerts === undefined), {
      message: 'has alerts, which are for quotas of Consumers and Plans',
    })
    .refine((quotas) => quotas.every(({ only }) => only === undefined), {
      message: 'has `only`, which is for quotas of Consumers and Plans',
    })
    .optional()
    .describe('Quotas for every Consumer, in addition to its own and those of its Plans.'),
  cost: z
    .int()
    .min(0)
    .max(QUOTA_COST_MAX)
    .optional()
    .describe(
      'How much one request uses of quotas that count requests. Default 1. 0: requests are free.',
    ),
  headers: z
    .boolean()
    .optional()
    .describe(
      'Send X-Quota-Limit, X-Quota-Remaining and X-Quota-Reset (seconds), for the quota with the least left. Default true.',
    ),
  ...enforceOption,
})

/** Options for the reference page and the console. */
export const example: z.input<typeof schema> = {
  quotas: [{ name: 'monthly', limit: 100_000, period: 'month' }],
}

export type QuotaOptions = z.infer<typeof schema>

/** The console's form for the most common options. */
export const form = {
  initial: { quotas: [{ name: 'quota', limit: 100_000, period: 'month' }] },
  fields: [
    { name: 'quotas', type: 'quotas' },
    { name: 'enforce', type: 'enforce' },
  ],
} as const
