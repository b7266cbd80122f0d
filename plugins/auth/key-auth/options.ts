import { z } from 'zod'
import {
  cookieNameSchema,
  headerNameSchema,
  momentSchema,
  nameSchema,
  PLANS_PER_CONSUMER_MAX,
  REGEX_CHARS_MAX,
  URL_CHARS_MAX,
} from 'raftway/schemas'

/** Authenticates clients by an API key. Locations are checked in the order header, query, cookie, basic. */
export const schema = z.strictObject({
  header: z
    .union([headerNameSchema, z.array(headerNameSchema).min(1).max(8), z.literal(false)])
    .optional()
    .describe(
      'The header with the key, or a list of headers: the first one with a key is used. "Bearer " may precede the ' +
        'key. Default X-Api-Key. false: no header.',
    ),
  query: z
    .union([z.string().min(1).max(256), z.literal(false)])
    .optional()
    .describe(
      'The query parameter with the key. Default none, because URLs end up in logs and histories.',
    ),
  cookie: cookieNameSchema.optional().describe('The cookie with the key. Default none.'),
  basic: z
    .boolean()
    .optional()
    .describe(
      'Accept the key as the user name or password of basic authentication, and send a Basic challenge. Default false.',
    ),
  emailVerified: z
    .union([z.boolean(), z.strictObject({ from: momentSchema })])
    .optional()
    .describe(
      'true: only Consumers with `emailVerified` may call. Others get 403 API_KEY_UNVERIFIED. {from}: only keys ' +
        'created from then on need it. Default false.',
    ),
  adopt: z
    .strictObject({
      url: z
        .string()
        .max(URL_CHARS_MAX)
        .refine((text) => /^https?:$/.test(URL.parse(text)?.protocol ?? ''), {
          message: 'must be http:// or https://',
        })
        .describe(
          'A URL on the old gateway that responds with 2xx to a valid key, and with 401 or 403 to an invalid one.',
        ),
      pattern: z
        .string()
        .min(1)
        .max(REGEX_CHARS_MAX)
        .optional()
        .describe(
          'A regular expression (RE2) that the whole key must match. Make it exact, such as `[0-9a-f]{32}`: the old gateway may ' +
            'accept other spellings of a key that is disabled here. Default `[A-Za-z0-9_-]+`.',
        ),
      until: momentSchema.describe('After this time, the old gateway is no longer queried.'),
      plans: z
        .array(nameSchema)
        .max(PLANS_PER_CONSUMER_MAX)
        .optional()
        .describe('Plans for the Consumers of adopted keys. Default none.'),
    })
    .optional()
    .describe(
      'Adopts keys from an old gateway. An unknown key is sent there once, with GET. If the response is 2xx, the key gets ' +
        'a Consumer of its own, with the labels of the API.',
    ),
  keep: z.boolean().optional().describe('Forward the key to the target. Default false.'),
})

/** Options for the reference page and the console. */
export const example: z.input<typeof schema> = { header: 'X-Api-Key' }

export type KeyAuthOptions = z.infer<typeof schema>

/** The console's form for the most common options. */
export const form = {
  fields: [
    { name: 'header', type: 'text', label: 'Header', placeholder: 'X-Api-Key', isPartial: true },
    { name: 'query', type: 'text', label: 'Query parameter', placeholder: 'None' },
    { name: 'cookie', type: 'text', label: 'Cookie', placeholder: 'None' },
    { name: 'keep', type: 'checkbox', label: 'Forward the key to the target' },
  ],
} as const
