import { z } from 'zod'
import { enforceOption, nameSchema } from 'raftway/schemas'

/** Consumers with a size limit of their own. @limit Other plugins */
const SIZED_CONSUMERS_MAX = 1_000

const bytesSchema = z.int().min(0).max(Number.MAX_SAFE_INTEGER)

/** Limits the size of request bodies. */
export const schema = z.strictObject({
  bytes: bytesSchema.describe('The largest body. A larger one gets 413 BODY_TOO_LARGE.'),
  consumers: z
    .record(nameSchema, bytesSchema)
    .refine((consumers) => Object.keys(consumers).length <= SIZED_CONSUMERS_MAX, {
      message: `at most ${SIZED_CONSUMERS_MAX} consumers (SIZED_CONSUMERS_MAX)`,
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
