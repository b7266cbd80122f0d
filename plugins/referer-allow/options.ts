import { z } from 'zod'
import { REFERERS_MAX, URL_CHARS_MAX } from '#shared/limits.ts'
import { declarePlugin } from '#shared/plugins/declare.ts'
import { enforceOption } from '#shared/plugins/enforce-option.ts'

/** Allows only requests from these pages. */
const refererAllowSchema = z.strictObject({
  referers: z
    .array(z.string().min(1).max(URL_CHARS_MAX))
    .min(1)
    .max(REFERERS_MAX)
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

export const declaration = declarePlugin({
  name: 'referer-allow',
  group: 'Access control',
  summary: 'Allows requests from certain pages only.',
  example: { referers: ['https://*.example.com/*'] },
  codes: ['ACCESS_DENIED'],
  options: refererAllowSchema,
})

export type RefererAllowOptions = z.infer<typeof refererAllowSchema>
