import { z } from 'zod'
import { nameSchema, URL_CHARS_MAX } from 'raftway/schemas'

const hashSchema = z.string().regex(/^[0-9a-f]{64}$/, 'must be 64 hex digits')

/** A key that another gateway has accepted. The key itself never leaves the gateway that got it. */
export const adoptionSchema = z.strictObject({
  /** The API whose `key-auth` specifies where to verify the key. */
  api: nameSchema,
  /** `adopt.url` of that plugin. */
  url: z.string().max(URL_CHARS_MAX),
  /** As in `credentials.keys` of a Consumer. */
  hash: hashSchema,
  /** The hash of the key in lower case. It determines the Consumer's name, so only one spelling of a key is adopted. Default: `hash`. */
  lowerCaseHash: hashSchema.optional(),
  lastFour: z.string().length(4).optional(),
})

export type Adoption = z.infer<typeof adoptionSchema>
