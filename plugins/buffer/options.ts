import { z } from 'zod'
import { BUFFERED_BYTES_MAX } from '../../shared/limits/access-limits.ts'
import { declarePlugin } from '../declare.ts'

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
