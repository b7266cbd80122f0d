import { z } from 'zod'
import { nameSchema } from 'raftway/schemas'

const PURGE_PREFIX_CHARS_MAX = 1_024
const PURGE_TAG_CHARS_MAX = 256
/** Purges that the cluster keeps for disconnected gateways. A gateway that missed more than half of them may clear its cache. @limit Other plugins */
export const PURGES_KEPT_MAX = 200

const LINE = /^[\x21-\x7e]+$/

const selection = {
  api: nameSchema.optional().describe('Only responses of this API.'),
  prefix: z
    .string()
    .max(PURGE_PREFIX_CHARS_MAX)
    .regex(LINE, 'must be ASCII without spaces: percent-encode other characters')
    .regex(/^(\/|https?:\/\/)/, 'must begin with "/", "http://" or "https://"')
    .optional()
    .describe(
      'Only URLs with this prefix, as clients request them: `/products/`, or `https://shop.example/products/`.',
    ),
  tag: z
    .string()
    .max(PURGE_TAG_CHARS_MAX)
    .regex(/^[^\s,]+$/, 'must not contain spaces or commas')
    .optional()
    .describe('Only responses that have this tag in their `Cache-Tag` header.'),
}

/** Selects the cached responses to purge. All fields must match; an empty selection matches everything. */
export const purgeSelectionSchema = z.strictObject(selection)

export type PurgeSelection = z.infer<typeof purgeSelectionSchema>

/** The spec of the one definition that distributes purges to gateways. */
export const purgeSpecSchema = z.strictObject({
  forgotten: z
    .int()
    .min(0)
    .describe(
      'Purges up to this moment are not listed. A gateway that missed one purges everything.',
    ),
  known: z
    .int()
    .min(1)
    .optional()
    .describe(
      'The next purges to be forgotten end here. A gateway with this spec has missed none of them.',
    ),
  purges: z
    .array(
      z.strictObject({
        at: z.int().min(1).describe('Milliseconds since 1970. No two are the same.'),
        ...selection,
      }),
    )
    .max(PURGES_KEPT_MAX)
    .describe('The most recent purges, oldest first.'),
})

export type PurgeSpec = z.infer<typeof purgeSpecSchema>

// The extension `cache` adds the kind. The plugin watches it, also in a build without that extension.
