import type { CacheSettings } from '../settings.ts'

/** Returns a field by its lower-case name. Several of one name are joined by `, `. Undefined: there is none. */
export type FieldReader = (name: string) => string | undefined

/** The options of the plugin that the policy needs. */
export type PolicyOptions = Pick<
  CacheSettings,
  | 'defaultSeconds'
  | 'statuses'
  | 'isStoredType'
  | 'isCompressedHere'
  | 'perCaller'
  | 'staleIfErrorSeconds'
> & { readonly methods: readonly string[] }

/** A request as the target gets it: with the fields that the gateway sets, and without those that it drops. */
export type CacheRequest = {
  readonly method: string
  readonly hasBody: boolean
  /** Identifies the caller, if the target is told who calls. Null: it is not. */
  readonly caller: string | null
  /** Its Authorization is one of the gateway, not the client's. */
  readonly isAuthorizedByGateway?: boolean
  readonly get: FieldReader
}

/** The head of a target's response. `requestedAtMs` and `respondedAtMs` are on the clock of the store, which never jumps. */
export type TargetResponse = {
  readonly status: number
  readonly get: FieldReader
  /** When the request left. */
  readonly requestedAtMs: number
  /** When this head came. */
  readonly respondedAtMs: number
  /** The same moment in milliseconds since 1970. Only needed for a response without a Date. */
  readonly epochMs: number
}

/**
 * What the policy needs later to decide whether a stored response may answer. Plain data: the store may pack it as it likes.
 */
export type StoredRules = {
  /** When the response had the age 0, on the clock of the store (RFC 9111 4.2.3). */
  readonly bornAtMs: number
  /** How long it is fresh from there. 0: it needs a validation each time. */
  readonly freshMs: number
  /** How long after that it may answer while it is validated (RFC 5861 3). */
  readonly staleWhileRevalidateMs: number
  /** How long after that it may answer while the target fails (RFC 5861 4). Null: as the options say. */
  readonly staleIfErrorMs: number | null
  /** Only requests with the same `ownerOf` may get it. Null: the response says that it is for all. */
  readonly owner: string | null
  /** Lower-case names of the Vary field, sorted and joined by commas. Empty: none. */
  readonly vary: string
  /** What the request said in these fields: see `variantOf`. */
  readonly variant: string
  /** Lower-case names, joined by commas, of fields that only go out right after a validation (`no-cache="a, b"`). */
  readonly withheld: string
}

/** A stored response. */
export type StoredResponse = {
  readonly rules: StoredRules
  readonly status: number
  readonly get: FieldReader
  readonly bodyBytes: number
}

/** Why a response is not stored. Access records, metrics and Cache-Status say it. */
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
 * What a stored response is good for now. `fresh`: it answers. `stale`: it answers, and is validated meanwhile. `validate`: the
 * target must be asked first. `none`: it is not for this request.
 */
export type Reuse = 'fresh' | 'stale' | 'validate' | 'none'

/** What a client gets of a stored response, by its own conditions and ranges. */
export type ClientAnswer =
  | { readonly type: 'whole' }
  /** 304, without a body. */
  | { readonly type: 'not-modified' }
  /** 206 with the bytes from `from` up to, but without, `to`. */
  | { readonly type: 'part'; readonly from: number; readonly to: number }
  /** 416. */
  | { readonly type: 'no-such-part' }
