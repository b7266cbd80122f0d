import { z } from 'zod'
import { momentSchema, URL_CHARS_MAX } from 'raftway/schemas'

/** The options of the plugin. */
export const schema = z
  .strictObject({
    since: momentSchema
      .optional()
      .describe('When it was or will be deprecated. Sent as `Deprecation` (RFC 9745).'),
    sunset: momentSchema
      .optional()
      .describe('When it will be retired. Sent as `Sunset` (RFC 8594).'),
    link: z
      .url({ protocol: /^https?$/ })
      .max(URL_CHARS_MAX)
      .regex(/^[\x21-\x7e]*$/, 'must be ASCII')
      .refine((url) => !/[<>"]/.test(url), 'must not contain <, > or "')
      .optional()
      .describe(
        'A page that explains what to use instead. Sent as `Link` with `rel="deprecation"`.',
      ),
    refuse: z
      .boolean()
      .optional()
      .describe('true: from `sunset` on, requests get 410 GONE. Default: they are served.'),
  })
  .refine(({ since, sunset }) => since !== undefined || sunset !== undefined, {
    message: 'needs `since` or `sunset`',
  })
  .refine(({ refuse, sunset }) => refuse !== true || sunset !== undefined, {
    path: ['refuse'],
    message: 'requires `sunset`, the time from which requests are rejected',
  })

/** Options for the reference page and the console. */
export const example: z.input<typeof schema> = {
  since: '2026-07-01T00:00:00Z',
  sunset: '2027-07-01T00:00:00Z',
  link: 'https://example.com/v1-ends',
}

/** The options of the plugin. */
export type DeprecationOptions = z.infer<typeof schema>
