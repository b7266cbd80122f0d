import { z } from 'zod'

const PATTERNS_MAX = 100

/** A list of media types for `typeMatcher`. */
export const typePatternsSchema = z
  .array(
    z
      .string()
      .max(128)
      .regex(
        /^(?:\*|[\w!#$&^.+-]+)\/[\w!#$&^.+-]*\*?[\w!#$&^.+-]*$/,
        'must be a media type without parameters, such as text/html, text/* or application/*+json',
      ),
  )
  .min(1)
  .max(PATTERNS_MAX)
