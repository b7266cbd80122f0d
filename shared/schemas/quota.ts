import { z } from 'zod'
import {
  LIMITS_PER_OWNER_MAX,
  LIMIT_MAX,
  QUOTA_PERIOD_MS_MAX,
  QUOTA_PERIOD_MS_MIN,
  URL_CHARS_MAX,
} from '../base/bounds.ts'
import { accessRulesSchema } from './access-rule.ts'
import { COUNTED_FIELDS, findAmountIssue } from './counted.ts'
import { byLabelSchema, nameSchema } from './common.ts'
import { durationSchema } from './duration-schema.ts'

const QUOTA_ALERTS_MAX = 16

export const CALENDAR_PERIODS = ['hour', 'day', 'week', 'month', 'year'] as const
export const QUOTA_PERIODS = [...CALENDAR_PERIODS, 'forever'] as const

/**
 * How much a Consumer may use in a long period. The control plane keeps the count, so that it outlives every gateway.
 */
const quotaSchema = z
  .strictObject({
    name: nameSchema.describe(
      'Name of the quota. If several have the same name, the Consumer’s wins, then the Plan’s, then the route’s.',
    ),
    limit: z.number().min(0).max(LIMIT_MAX).describe('How much may be used in one period.'),
    ...COUNTED_FIELDS,
    period: z
      .enum(QUOTA_PERIODS)
      .optional()
      .describe(
        'Calendar periods begin at midnight, weeks on Monday. forever: the quota is never renewed, only reset or ' +
          'topped up manually.',
      ),
    utcOffsetMinutes: z
      .int()
      .min(-720)
      .max(840)
      .optional()
      .describe('The time zone of the calendar, in minutes east of UTC. Default 0.'),
    every: durationSchema(QUOTA_PERIOD_MS_MIN, QUOTA_PERIOD_MS_MAX)
      .optional()
      .describe('Instead of `period`: a period of this length begins with the first use.'),
    by: z
      .union([z.enum(['consumer', 'key']), byLabelSchema])
      .optional()
      .describe(
        'consumer (default): one count for each Consumer. key: one for each of its keys. {label}: Consumers with the ' +
          'same value of this label share one.',
      ),
    onExceeded: z
      .enum(['refuse', 'count'])
      .optional()
      .describe(
        'refuse (default): requests beyond the quota get 429. count: they pass and are counted.',
      ),
    only: accessRulesSchema
      .optional()
      .describe('In Consumers and Plans: applies only to these requests. Omitted: to all.'),
    alerts: z
      .strictObject({
        percents: z.array(z.int().min(1).max(1_000)).min(1).max(QUOTA_ALERTS_MAX),
        url: z
          .url({ protocol: /^https?$/, error: 'must be an http or https URL' })
          .max(URL_CHARS_MAX)
          .optional()
          .describe('Where to post alerts, in addition to the subscribers to the event `quota`.'),
      })
      .optional()
      .describe('Sends an alert when this share of the quota is used, once in each period.'),
  })
  .superRefine(({ limit, count }, context) => {
    const message = findAmountIssue(limit, count)
    if (message !== null) context.addIssue({ code: 'custom', path: ['limit'], message })
  })
  .refine(({ period, every }) => (period === undefined) !== (every === undefined), {
    path: ['period'],
    message: 'or `every` is required, but not both',
  })
  .refine(
    ({ utcOffsetMinutes, period }) => utcOffsetMinutes === undefined || period !== undefined,
    {
      path: ['utcOffsetMinutes'],
      message: 'applies only to calendar periods',
    },
  )

/** Quotas of one Consumer, Plan or route. Names are unique. */
export const quotasSchema = z
  .array(quotaSchema)
  .max(LIMITS_PER_OWNER_MAX)
  .refine((quotas) => new Set(quotas.map(({ name }) => name)).size === quotas.length, {
    message: 'lists a quota twice',
  })

/** A quota, as a Consumer, a Plan or a route defines it. */
export type QuotaSpec = z.infer<typeof quotaSchema>
export type CalendarPeriod = (typeof CALENDAR_PERIODS)[number]
