import type { OwnedPlan } from '#shared/callers/entitlements.ts'
import type { Consumer } from './consumer.ts'
import { Grants, type Entitlements } from './grants.ts'
import type { ReadonlyHeaders } from '../../http/headers.ts'

/**
 * The sender of a request, and the credential that proves it. There is one object per credential, not per request. It caches results
 * for the credential.
 */
export class Identity {
  /** Null: authenticated elsewhere, for example by a token issuer, but not a Consumer here. */
  readonly consumer: Consumer | null
  /** Name of the credential. Null if it has none. */
  readonly credential: string | null
  /** Identifies the credential. Limits by key use it. */
  readonly key: string
  readonly claims: Readonly<Record<string, unknown>> | null
  /** When the credential was created, in milliseconds since 1970. Null if unknown. */
  readonly createdAtMs: number | null
  /** Distinguishes a secret from its successor with the same name. Null if `key` already does. */
  readonly proof: string | null
  /** The only APIs that accept the credential. Null: all. */
  readonly apis: readonly string[] | null
  readonly validity: Validity
  readonly #grants: Grants
  /** The address from which it was last valid, and the `Attempts` object that recorded this. */
  goodFrom = ''
  goodFor: object | null = null
  /** The most recent header lines for a target, and the plugin that created them. */
  told: CallerHeaders | null = null

  constructor(parts: {
    readonly consumer: Consumer | null
    readonly credential: string | null
    readonly key: string
    readonly claims?: Readonly<Record<string, unknown>>
    /** Plans in addition to those of the Consumer. */
    readonly plans?: readonly string[]
    /** Of all its Plans, only these grant access and roles. The limits and quotas of the others still apply. It must not be empty. */
    readonly grantingPlans?: readonly string[] | undefined
    readonly createdAtMs?: number | null
    readonly proof?: string
    readonly apis?: readonly string[] | undefined
    readonly validity: Validity
  }) {
    this.consumer = parts.consumer
    this.credential = parts.credential
    this.key = parts.key
    this.claims = parts.claims ?? null
    this.createdAtMs = parts.createdAtMs ?? null
    this.proof = parts.proof ?? null
    this.apis = parts.apis ?? null
    this.validity = parts.validity
    const own = parts.consumer?.grants ?? NOTHING
    const { plans, grantingPlans } = parts
    this.#grants =
      (plans ?? grantingPlans) === undefined ? own : own.with(plans ?? [], grantingPlans)
  }

  /** Returns the entitlements for the current Plans. */
  entitlements(plans: ReadonlyMap<string, OwnedPlan>): Entitlements {
    return this.#grants.entitlements(plans)
  }
}

/** Headers that identify the client to a target. Valid for the given plugin options and entitlements. */
export type CallerHeaders = {
  readonly by: object
  readonly entitlements: Entitlements
  readonly headers: ReadonlyHeaders
}

const NOTHING = new Grants({})

/**
 * Returns the expiry time of a valid credential, given the current Consumers. In milliseconds since 1970. 0: it is no longer valid.
 * Infinity: it never expires.
 */
export type Validity = (identity: Identity) => number

/**
 * Returns the validity of a Consumer. `now` is the one that the credential belongs to now. If that is a different Consumer, the result
 * is 0.
 */
export function consumerValidUntil(
  { consumer }: Pick<Identity, 'consumer'>,
  now: Consumer | null | undefined,
): number {
  // Compare names: each lookup may return a new object.
  if (consumer?.name !== now?.name || consumer?.team !== now?.team) return 0
  if (now === null || now === undefined) return Infinity
  return now.isEnabled ? now.expiresAtMs : 0
}
