import { z } from 'zod'

/** Size of a body that `buffer` collects. Each request in flight may use this much memory. @limit Other plugins */
export const BUFFERED_BYTES_MAX = 64 * 1_024 * 1_024

/** The options of the plugin. */
export const schema = z.strictObject({
  bytesMax: z
    .int()
    .min(1)
    .max(BUFFERED_BYTES_MAX)
    .describe('A larger body gets 413 BODY_TOO_LARGE, and the request never reaches the target.'),
  larger: z
    .enum(['refuse', 'stream'])
    .optional()
    .describe(
      'stream: a body that is larger, or that has no Content-Length, is forwarded as it arrives. So are all bodies while a worker holds 64 MiB of them. Default refuse.',
    ),
})

/** Options for the reference page and the console. */
export const example: z.input<typeof schema> = { bytesMax: 1_048_576 }
