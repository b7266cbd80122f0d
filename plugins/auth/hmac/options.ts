import { z } from 'zod'
import { headerNameSchema, secondsSchema } from 'raftway/schemas'
import { SIGNED_COMPONENTS_MAX } from '../bounds.ts'

/** Highest accepted age of a request signature. */
const SIGNATURE_AGE_SECONDS_MAX = 86_400

/** Algorithm names, the same in both signature schemes. */
const ALGORITHMS = ['hmac-sha256', 'hmac-sha384', 'hmac-sha512'] as const

/** Authenticates clients by signatures with a shared secret, which is never sent. */
export const schema = z.strictObject({
  forms: z
    .array(z.enum(['rfc9421', 'draft-cavage']))
    .min(1)
    .optional()
    .describe(
      'rfc9421: Signature-Input and Signature. draft-cavage: `Authorization: Signature keyId="…",…`. Default both.',
    ),
  algorithms: z
    .array(z.enum(ALGORITHMS))
    .min(1)
    .optional()
    .describe('Algorithms that are accepted. Default all three.'),
  components: z
    .array(
      z
        .string()
        .regex(
          /^(@method|@path|@query|@authority|@scheme|[!#$%&'*+.^_`|~0-9a-z-]{1,256})$/,
          'must be @method, @path, @query, @authority, @scheme or a header name in lower case',
        ),
    )
    .min(1)
    .max(SIGNED_COMPONENTS_MAX)
    .optional()
    .describe(
      'What a signature must cover at least. @target-uri and (request-target) cover several of them. @query counts ' +
        'only if the request has a query. Default @method, @path and @query.',
    ),
  maxAge: secondsSchema(1, SIGNATURE_AGE_SECONDS_MAX)
    .optional()
    .describe('The maximum age of a signature. Default 5m.'),
  skew: secondsSchema(0, SIGNATURE_AGE_SECONDS_MAX)
    .optional()
    .describe("How far a client's clock may be ahead. Default 1m."),
  nonce: z
    .enum(['checked', 'required'])
    .optional()
    .describe(
      'checked (default): each worker accepts a nonce once. required: every signature needs a nonce, so only rfc9421 works.',
    ),
  digest: z
    .enum(['checked', 'required'])
    .optional()
    .describe(
      'checked (default): if Content-Digest or Digest is signed, the body must match it. required: every body must be signed.',
    ),
  dateHeader: headerNameSchema
    .optional()
    .describe(
      'For draft-cavage: a header that clients may use instead of Date, such as X-Aux-Date.',
    ),
  keep: z.boolean().optional().describe('Forward the signature to the target. Default false.'),
})

/** Options for the reference page and the console. */
export const example: z.input<typeof schema> = { digest: 'required' }

export type HmacOptions = z.infer<typeof schema>
export type HmacAlgorithm = (typeof ALGORITHMS)[number]
