import { z } from 'zod'
import { BODY_BYTES_BOUND_MAX, EXEMPT_CONSUMERS_MAX } from 'raftway/limits'
import { enforceOption, nameSchema } from 'raftway/schemas'

const bytesSchema = z.int().min(0).max(BODY_BYTES_BOUND_MAX)

/** Limits the size of request bodies. */
export const schema = z.strictObject({
  bytes: bytesSchema.describe('The largest body. A larger one gets 413 BODY_TOO_LARGE.'),
  consumers: z
    .record(nameSchema, bytesSchema)
    .refine((consumers) => Object.keys(consumers).length <= EXEMPT_CONSUMERS_MAX, {
      message: `at most ${EXEMPT_CONSUMERS_MAX} consumers (EXEMPT_CONSUMERS_MAX)`,
    })
    .optional()
    .describe('Limits for individual Consumers, by name.'),
  requireLength: z
    .boolean()
    .optional()
    .describe('Refuse bodies without Content-Length: 411 LENGTH_REQUIRED. Default false.'),
  ...enforceOption,
})

/** Options for the reference page and the console. */
export const example: z.input<typeof schema> = { bytes: 1_048_576 }

export type SizeLimitOptions = z.infer<typeof schema>
