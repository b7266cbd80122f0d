import { z } from 'zod'
import { RENEWAL_MS_MAX, RENEWAL_RESULT_CHARS_MAX } from './bounds.ts'

const randomSchema = z.string().regex(/^[\w-]{43}$/, 'must be 256 bits in base64url')

const common = {
  /** A hash that identifies one renewal of one session. */
  key: randomSchema,
  /** Chosen at random by the worker, so that a call can be repeated. */
  owner: randomSchema,
  /** For a claim: how long the renewal may take. For a result: how long it is valid. */
  forMs: z.int().min(1).max(RENEWAL_MS_MAX),
}

/** The body of `POST /v1/gateways/{name}/renewals`. It never contains a token in clear text. */
export const renewalCallSchema = z.discriminatedUnion('type', [
  z.strictObject({
    type: z.literal('claim'),
    ...common,
    /** How long ago the session became due for renewal. */
    dueForMs: z.number().min(0),
  }),
  z.strictObject({
    type: z.literal('finish'),
    ...common,
    /** Encrypted by the worker. */
    result: z.string().max(RENEWAL_RESULT_CHARS_MAX),
  }),
])

/**
 * granted: the caller must renew the session. pending: another worker is renewing it. unknown: the refresh token may
 * have been used already, so the caller must not use it.
 */
export const renewalStateSchema = z.union([
  z.strictObject({ type: z.enum(['granted', 'pending', 'unknown']) }),
  z.strictObject({ type: z.literal('done'), result: z.string() }),
])

export type RenewalCall = z.infer<typeof renewalCallSchema>
export type RenewalState = z.infer<typeof renewalStateSchema>
