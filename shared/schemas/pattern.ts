import { z } from 'zod'
import { PREDICATE_CHARS_MAX, REGEX_CHARS_MAX } from '../base/bounds.ts'

/** A condition on a header, query parameter or cookie. */
export const patternSchema = z.union([
  z.string().max(PREDICATE_CHARS_MAX),
  z.strictObject({
    prefix: z.string().min(1).max(PREDICATE_CHARS_MAX).describe('The value begins with this text.'),
  }),
  z.strictObject({
    regex: z
      .string()
      .min(1)
      .max(REGEX_CHARS_MAX)
      .describe('The value matches this expression (RE2).'),
  }),
  z.strictObject({
    present: z.boolean().describe('true: it must be present. false: it must be absent.'),
  }),
])

export type PatternSpec = z.infer<typeof patternSchema>
