import type { FieldReader } from 'raftway/http'
import type { CacheSettings } from '../settings.ts'

/** The options of the plugin that the policy needs. */
export type PolicyOptions = Pick<
  CacheSettings,
  'defaultTtlMs' | 'statuses' | 'isStoredType' | 'isCompressedHere' | 'perCaller' | 'defaultStaleMs'
> & { readonly methods: readonly string[] }

/** A request as the target receives it: with the fields that the gateway sets, and without those that it drops. */
export type CacheRequest = {
  readonly method: string
  readonly hasBody: boolean
  /** Identifies the caller, if the target receives the caller's identity. Otherwise null. */
  readonly caller: string | null
  /** Its Authorization header comes from the gateway, not the client. */
  readonly isAuthorizedByGateway?: boolean
  readonly get: FieldReader
}

/** The head of a target's response. `requestedAtMs` and `respondedAtMs` are on the store's monotonic clock. */
export type TargetResponse = {
  readonly status: number
  readonly get: FieldReader
  /** When the request was sent. */
  readonly requestedAtMs: number
  /** When this head arrived. */
  readonly respondedAtMs: number
  /** The same moment in milliseconds since 1970. Only needed for a response without a Date. */
  readonly epochMs: number
}

/**
 * The data that the policy needs later to decide whether a stored response may be served. Plain data, which the store may serialize in
 * any way.
 */
export type StoredRules = {
  /** When the response's age was 0, on the store's clock (RFC 9111 4.2.3). */
  readonly bornAtMs: number
  /** The freshness lifetime. 0: it must be validated each time. */
  readonly freshMs: number
  /** How long it may then be served stale during revalidation (RFC 5861 3). */
  readonly staleWhileRevalidateMs: number
  /** How long it may then be served stale while the target fails (RFC 5861 4). Null: use the options. */
  readonly staleIfErrorMs: number | null
  /** Only requests with the same `ownerOf` may receive it. Null: the response is public. */
  readonly owner: string | null
  /** Lower-case names of the Vary field, sorted and joined by commas. Empty: none. */
  readonly vary: string
  /** The request's values for these fields: see `selectVariant`. */
  readonly variant: string
  /** Lower-case names, joined by commas, of fields that are only sent right after a validation (`no-cache="a, b"`). */
  readonly withheld: string
}

/** A stored response. */
export type StoredResponse = {
  readonly rules: StoredRules
  readonly status: number
  readonly get: FieldReader
  readonly bodyBytes: number
}

/** Why a response is not stored. Access records, metrics and Cache-Status report it. */
export type NotStored =
  | 'method'
  | 'request-body'
  | 'request-no-store'
  | 'partial'
  | 'condition'
  | 'status'
  | 'no-store'
  | 'private'
  | 'vary'
  | 'set-cookie'
  | 'authorization'
  | 'cookie'
  | 'no-freshness'
  | 'not-understood'
  | 'event-stream'
  | 'type'
  | 'signed'

/** Whether a response may be stored, and under which rules. */
export type StorageDecision =
  | {
      readonly type: 'store'
      readonly rules: StoredRules
      /** Lower-case names of fields that must not be stored. */
      readonly dropped: readonly string[]
    }
  | { readonly type: 'pass'; readonly reason: NotStored }

/**
 * How a stored response may be used now. `fresh`: serve it. `stale`: serve it and revalidate in the background. `validate`: revalidate
 * first. `none`: it does not match this request.
 */
export type Reuse = 'fresh' | 'stale' | 'validate' | 'none'
