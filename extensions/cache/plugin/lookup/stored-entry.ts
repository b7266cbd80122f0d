import { HttpHeaders, type ReadonlyHeaders } from 'raftway/plugin'
import { containsAddresses } from 'raftway/routing'
import type { NotStored, StoredRules } from '../policy/types.ts'

/** The head of a stored response. Its body is stored separately. */
export type StoredHead = {
  readonly type: 'response'
  readonly rules: StoredRules
  readonly status: number
  /** The headers for all clients. */
  readonly headers: ReadonlyHeaders
  /** Whether addresses in `headers` may have to be translated for each client. */
  readonly hasAddresses: boolean
  /** Number of the newest known purge when the request was sent. */
  readonly purge: number
  /** When the request was sent, on the cache's clock. */
  readonly requestedAtMs: number
  /** The origin of the target that sent it, if the upstream lists that target. Otherwise empty. */
  readonly target: string
  readonly tags: readonly string[]
}

/** The head for clients whose own request was not sent. It omits fields that require validation (`no-cache="…"`, RFC 9111 5.2.2.4). */
export function forOthers(head: StoredHead): StoredHead {
  const { withheld } = head.rules
  return withheld === '' ? head : { ...head, headers: head.headers.omit(withheld.split(',')) }
}

/** The value stored under a key. */
export type StoredEntry =
  | StoredHead
  /** The URL has several variants. Each has its own key, derived from these fields and its owner. */
  | { readonly type: 'variants'; readonly vary: string; readonly hasOwner: boolean }
  /** The last response could not be stored, so requests are not coalesced until this time. */
  | { readonly type: 'not-stored'; readonly untilMs: number; readonly reason: Reason }

/**
 * Why a response is not stored: the policy forbids it, its body is too large or is delimited by connection close, or the disk is full
 * or not writable.
 */
export type Reason = NotStored | 'too-large' | 'no-end' | 'no-disk'

/** Serializes an entry with one character per byte. Field names are omitted, because they would use a fifth of the memory. */
export function entryText(entry: StoredEntry): string {
  if (entry.type === 'variants') return ascii(['v', entry.vary, entry.hasOwner])
  if (entry.type === 'not-stored') return ascii(['n', Math.round(entry.untilMs), entry.reason])
  const { rules, status, headers, purge, requestedAtMs, target, tags } = entry
  const { bornAtMs, freshMs, staleWhileRevalidateMs, staleIfErrorMs } = rules
  const times = [Math.round(bornAtMs), freshMs, staleWhileRevalidateMs, staleIfErrorMs]
  const texts = [rules.owner, rules.vary, rules.variant, rules.withheld, target, ...tags]
  return `${ascii(['r', status, purge, Math.floor(requestedAtMs), ...times, ...texts])}\n${headers.serialize()}`
}

/** Parses the output of `entryText`. */
export function readEntry(text: string): StoredEntry {
  const end = text.indexOf('\n')
  const values = JSON.parse(end < 0 ? text : text.slice(0, end)) as Values
  if (values[0] === 'v') return { type: 'variants', vary: values[1], hasOwner: values[2] }
  if (values[0] === 'n') return { type: 'not-stored', untilMs: values[1], reason: values[2] }
  const [, status, purge, requestedAtMs, bornAtMs, freshMs, staleWhileRevalidateMs, ...more] =
    values
  const [staleIfErrorMs, owner, vary, variant, withheld, target, ...tags] = more
  const times = { bornAtMs, freshMs, staleWhileRevalidateMs, staleIfErrorMs }
  const rules = { ...times, owner, vary, variant, withheld }
  const headers = HttpHeaders.deserialize(text.slice(end + 1))
  const hasAddresses = containsAddresses(headers)
  return {
    type: 'response',
    rules,
    status,
    purge,
    requestedAtMs,
    target,
    tags,
    headers,
    hasAddresses,
  }
}

/** Only `entryText` writes it. */
type Values =
  | ['v', vary: string, hasOwner: boolean]
  | ['n', untilMs: number, reason: Reason]
  | [
      'r',
      status: number,
      purge: number,
      requestedAtMs: number,
      bornAtMs: number,
      freshMs: number,
      staleWhileRevalidateMs: number,
      staleIfErrorMs: number | null,
      owner: string | null,
      vary: string,
      variant: string,
      withheld: string,
      target: string,
      ...tags: string[],
    ]

function ascii(values: readonly unknown[]): string {
  return JSON.stringify(values).replaceAll(
    /[\x7f-\uffff]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  )
}
