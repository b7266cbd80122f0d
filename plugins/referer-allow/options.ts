import { z } from 'zod'
import { enforceOption, URL_CHARS_MAX } from 'raftway/schemas'

/** Patterns in the list. */
const PATTERNS_MAX = 1_000

/** Allows only requests from these pages. */
export const schema = z.strictObject({
  referers: z
    .array(z.string().min(1).max(URL_CHARS_MAX))
    .min(1)
    .max(PATTERNS_MAX)
    .describe(
      'Pages that may call, compared with Referer: https://*.example.com/*. `*` is any text within the host or within ' +
        'the path. Letter case does not matter. If Referer does not match, Origin may.',
    ),
  missing: z
    .enum(['deny', 'allow'])
    .optional()
    .describe('What to do with requests without Referer and Origin. Default deny.'),
  ...enforceOption,
})

/** Options for the reference page and the console. */
export const example: z.input<typeof schema> = { referers: ['https://*.example.com/*'] }

export type RefererAllowOptions = z.infer<typeof schema>
