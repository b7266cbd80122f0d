import { z } from 'zod'
import { openTemplateSchema, typePatternsSchema, secondsSchema } from 'raftway/schemas'

/** Upper limit for durations in the options of `cache`: one year. */
const CACHE_SECONDS_MAX = 31_536_000
/** Templates in the key of `cache`. */
const CACHE_KEY_PARTS_MAX = 16
/** Highest `bodyBytesMax` of `cache`. @limit Other plugins */
const CACHED_BODY_BYTES_MAX = 1_024 * 1_024 * 1_024

const ttlSchema = secondsSchema(0, CACHE_SECONDS_MAX)

/** The options of the plugin. */
export const schema = z.strictObject({
  defaultTtl: ttlSchema
    .optional()
    .describe(
      'How long a response without caching headers is fresh. It applies to `statuses`, or to 200, 203 and 204. Default 0s: such a response is not stored. Ignored on routes with `graphql`.',
    ),
  statuses: z
    .array(z.int().min(200).max(599))
    .min(1)
    .max(400)
    .optional()
    .describe(
      'Store only responses with these status codes. Omitted: any status, if the response allows it.',
    ),
  types: typePatternsSchema
    .optional()
    .describe(
      'Store only responses with these content types, such as image/* or application/json. Omitted: any type.',
    ),
  methods: z
    .array(z.enum(['GET', 'HEAD', 'POST']))
    .min(1)
    .max(3)
    .optional()
    .describe(
      'Request methods that may be served from the cache. A request with a body always reaches the target. Default GET and HEAD.',
    ),
  key: z
    .array(openTemplateSchema)
    .max(CACHE_KEY_PARTS_MAX)
    .optional()
    .describe(
      'Templates, such as "{{header.x-tenant}}". Requests share a response only if all values are equal, in addition to method, host and URL.',
    ),
  bodyBytesMax: z
    .int()
    .min(0)
    .max(CACHED_BODY_BYTES_MAX)
    .optional()
    .describe('A response with a larger body is forwarded, but not stored. Default 10 MiB.'),
  staleIfError: ttlSchema
    .optional()
    .describe(
      'How long an expired response may still be served while the target fails. A response can override this with stale-if-error, must-revalidate or s-maxage. Default 0s.',
    ),
  perCaller: z
    .boolean()
    .optional()
    .describe(
      'If the target receives the identity of the caller, each caller has separate entries, unless the response is marked public or s-maxage. false: only Vary decides. Default true.',
    ),
})

/** Options for the reference page and the console. */
export const example: z.input<typeof schema> = { defaultTtl: '1m', staleIfError: '10m' }

export type CacheOptions = z.infer<typeof schema>

/** The console's form for the most common options. */
export const form = {
  initial: { defaultTtl: '1m' },
  fields: [
    {
      name: 'defaultTtl',
      type: 'text',
      label: 'Cache for',
      placeholder: '0s',
      hint: 'If the response has no caching headers.',
    },
    {
      name: 'staleIfError',
      type: 'text',
      label: 'Serve stale for',
      placeholder: '0s',
      hint: 'While the target fails.',
    },
    {
      name: 'methods',
      type: 'methods',
      offered: ['GET', 'HEAD', 'POST'],
      default: ['GET', 'HEAD'],
    },
    {
      name: 'perCaller',
      type: 'checkbox',
      label: 'Separate entries for each authenticated client',
      default: true,
    },
  ],
} as const
