import { z } from 'zod'
import { typePatternsSchema } from '#shared/text/type-patterns-schema.ts'
import { declarePlugin } from '#shared/plugins/declare.ts'

/** The highest value of `bytesMin` of `compress`. */
const COMPRESSED_BYTES_MIN_MAX = 1_024 * 1_024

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
    .describe('Smaller bodies are not compressed. Default 1000.'),
})

export const declaration = declarePlugin({
  name: 'compress',
  group: 'Performance',
  summary: 'Compresses responses with zstd, brotli or gzip, depending on what the client accepts.',
  example: { types: ['text/*', 'application/json'], bytesMin: 1_000 },
  codes: ['UPSTREAM_BAD_RESPONSE'],
  options: compressSchema,
})
