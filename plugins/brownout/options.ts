import { z } from 'zod'
import { momentSchema } from 'raftway/schemas'

/** Planned outages of an API, and the length of their message. */
const BROWNOUTS_MAX = 100
const BROWNOUT_MESSAGE_CHARS_MAX = 1_024

const periodSchema = z
  .strictObject({
    from: momentSchema,
    until: momentSchema.describe('The time at which requests are allowed again.'),
    message: z
      .string()
      .min(1)
      .max(BROWNOUT_MESSAGE_CHARS_MAX)
      .optional()
      .describe('The error message, such as the address of the new API.'),
  })
  .refine(({ from, until }) => Date.parse(from) < Date.parse(until), {
    path: ['until'],
    message: 'must be later than `from`',
  })

/** Disables an API for short periods before its retirement, so that its remaining users notice in time. */
export const schema = z.strictObject({
  periods: z
    .array(periodSchema)
    .min(1)
    .max(BROWNOUTS_MAX)
    .describe(
      'When requests are refused with 410 SCHEDULED_BROWNOUT. If several overlap, the first applies.',
    ),
  retryAfter: z
    .boolean()
    .optional()
    .describe(
      'false: omits Retry-After, for clients that would silently wait for the end. Default true.',
    ),
})

/** Options for the reference page and the console. */
export const example: z.input<typeof schema> = {
  periods: [{ from: '2027-03-01T08:00:00Z', until: '2027-03-01T10:00:00Z', message: 'use /v2' }],
}

export type BrownoutOptions = z.infer<typeof schema>
