import { z } from 'zod'
import {
  headerNameSchema,
  methodsSchema,
  REGEX_CHARS_MAX,
  URL_CHARS_MAX,
  secondsSchema,
} from 'raftway/schemas'

/** How long browsers may be told to cache a preflight response. */
const CORS_AGE_SECONDS_MAX = 86_400

/** Origins of `cors`. @limit Other plugins */
const CORS_ORIGINS_MAX = 1_000
const CORS_HEADERS_MAX = 100

const originSchema = z.union([
  z
    .string()
    .max(URL_CHARS_MAX)
    .regex(
      /^(\*|null|[a-zA-Z][a-zA-Z0-9+.-]*:\/\/[^/\s,]+)$/,
      'must be an origin such as https://app.example.com, without a path; `*` matches any text',
    ),
  z.strictObject({ regex: z.string().min(1).max(REGEX_CHARS_MAX) }),
])

const headersSchema = z.array(headerNameSchema).min(1).max(CORS_HEADERS_MAX)

/** Which pages of other origins may send requests, and what they may read (the CORS protocol of the Fetch standard). */
export const schema = z
  .strictObject({
    origins: z
      .array(originSchema)
      .min(1)
      .max(CORS_ORIGINS_MAX)
      .describe(
        'Exact (https://app.example.com), with `*` for any text without "/" (https://*.example.com), or {regex} in ' +
          'RE2 syntax for the whole origin in lower case. "*": every origin, without credentials.',
      ),
    methods: methodsSchema
      .optional()
      .describe(
        'Methods that pages may use. "*": any. Omitted: GET, HEAD, POST, PUT, PATCH, DELETE and QUERY.',
      ),
    headers: headersSchema.optional().describe('Headers that pages may send. Omitted: any.'),
    exposed: headersSchema
      .optional()
      .describe(
        'Response headers that pages may read, in addition to those that the target exposes or the gateway sets.',
      ),
    exposedOnly: z
      .boolean()
      .optional()
      .describe('true: pages may read only the headers in `exposed`. Default false.'),
    credentials: z
      .boolean()
      .optional()
      .describe('Pages may send cookies and certificates. Default false.'),
    maxAge: secondsSchema(0, CORS_AGE_SECONDS_MAX)
      .optional()
      .describe('How long browsers may cache a preflight response. Omitted: their default.'),
    privateNetwork: z
      .boolean()
      .optional()
      .describe(
        'Pages from public networks may call this API in a private network. Default false.',
      ),
    others: z
      .enum(['pass', 'deny'])
      .optional()
      .describe(
        'What to do with requests from other origins. pass (default): the browser hides the response from the page. ' +
          'deny: 403 ORIGIN_DENIED.',
      ),
  })
  .refine(({ credentials, origins }) => credentials !== true || !origins.includes('*'), {
    path: ['credentials'],
    message: 'excludes the origin "*": list the origins that may send credentials',
  })

/** Options for the reference page and the console. */
export const example: z.input<typeof schema> = {
  origins: ['https://app.example.com'],
  credentials: true,
}

export type CorsOptions = z.infer<typeof schema>

/** The console's form for the most common options. */
export const form = {
  fields: [
    {
      name: 'origins',
      type: 'lines',
      label: 'Allowed origins',
      placeholder: 'https://app.example.com',
      hint: 'One per line. * is a wildcard.',
      isPartial: true,
    },
    {
      name: 'methods',
      type: 'methods',
      default: ['GET', 'POST', 'PUT', 'PATCH', 'DELETE', 'HEAD'],
    },
    {
      name: 'headers',
      type: 'lines',
      label: 'Allowed request headers',
      placeholder: 'Any',
      size: 'medium',
    },
    { name: 'exposed', type: 'lines', label: 'Exposed response headers', size: 'medium' },
    {
      name: 'maxAge',
      type: 'text',
      label: 'Cache preflights for',
      placeholder: '10m',
      size: 'small',
    },
    { name: 'credentials', type: 'checkbox', label: 'Allow cookies and other credentials' },
  ],
} as const
