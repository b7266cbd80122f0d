import { z } from 'zod'
import { COMPRESSED_BYTES_MIN_MAX } from '../../shared/limits/access-limits.ts'
import { typePatternsSchema } from '../../shared/text/type-patterns-schema.ts'
import { declarePlugin } from '../declare.ts'

const compressSchema = z.strictObject({
  types: typePatternsSchema
    .optional()
    .describe(
      'Content types to compress, such as text/* or application/*+json. Omitted: text, JSON, XML, JavaScript, WebAssembly and SVG.',
    ),
  bytesMin: z
    .int()
    .min(1)
    .max(COMPRESSED_BYTES_MIN_MAX)
    .optional()
    .describe('Smaller bodies stay as they are. Default 1000.'),
})

export const declaration = declarePlugin({
  name: 'compress',
  summary: 'Compresses responses with zstd, brotli or gzip, as each client accepts it.',
  example: { types: ['text/*', 'application/json'], bytesMin: 1_000 },
  codes: ['UPSTREAM_BAD_RESPONSE'],
  options: compressSchema,
})
