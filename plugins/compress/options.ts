import { z } from 'zod'
import { typePatternsSchema } from 'raftway/schemas'

/** The highest value of `bytesMin` of `compress`. */
const COMPRESSED_BYTES_MIN_MAX = 1_024 * 1_024

/** The options of the plugin. */
export const schema = z.strictObject({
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

/** Options for the reference page and the console. */
export const example: z.input<typeof schema> = {
  types: ['text/*', 'application/json'],
  bytesMin: 1_000,
}
