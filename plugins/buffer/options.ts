import { z } from 'zod'
import { declarePlugin } from '../../shared/plugins/declare.ts'

/** Size of a body that `buffer` collects. Each request in flight may use this much memory. @limit Other plugins */
const BUFFERED_BYTES_MAX = 64 * 1_024 * 1_024

const bufferSchema = z.strictObject({
  bytesMax: z
    .int()
    .min(1)
    .max(BUFFERED_BYTES_MAX)
    .describe('A larger body is 413 BODY_TOO_LARGE, before the target hears of the request.'),
})

export const declaration = declarePlugin({
  name: 'buffer',
  summary:
    'Gathers the body of a request first, so that the target gets Content-Length. Some targets read no body without it.',
  example: { bytesMax: 1_048_576 },
  options: bufferSchema,
})
