import { BoundedMap } from 'raftway/util'
import type { WorkerCache } from '../store/worker-cache.ts'
import { responseOwner } from '../policy/storage.ts'
import { selectVariant } from '../policy/variant.ts'
import { listsTarget, type LookupRequest } from './lookup-request.ts'
import type { KeptBody } from './body-keeper.ts'
import {
  entryText,
  readEntry,
  type Reason,
  type StoredEntry,
  type StoredHead,
} from './stored-entry.ts'

/** The result of a cache lookup. */
export type LookupResult = {
  /** The key for a response to this request, as far as it is known. */
  readonly key: string
  /** Null: there is no stored response. */
  readonly head: StoredHead | null
  /** The number of the entry under the key. 0: there is none. */
  readonly number: number
  /** Why responses for the URL currently cannot be stored. Null: no known reason. */
  readonly reason: Reason | null
  /** The entry under the key, even if it has expired or was purged. */
  readonly last?: StoredEntry
}

/** Reasons caused by the request. */
const OF_REQUEST: ReadonlySet<Reason> = new Set<Reason>([
  'authorization',
  'condition',
  'cookie',
  'partial',
  'request-no-store',
])

/** Number of recently read entries that this worker keeps parsed. */
const KNOWN_MAX = 2_000

type CachedEntry = {
  readonly number: number
  readonly slot: number
  readonly entry: StoredEntry
  readonly place: number
  /** The entry has survived all purges up to this one. */
  livesAt: number
}

/** The stored responses, by request. */
export class Responses {
  readonly #cache: WorkerCache
  readonly #known = new BoundedMap<string, CachedEntry>(KNOWN_MAX)

  constructor(cache: WorkerCache) {
    this.#cache = cache
  }

  /** Finds the stored response for a request. Its body stays in the store until `release`, which must follow in the same turn. */
  find(lookup: LookupRequest, nowMs: number): LookupResult {
    const { key } = lookup
    const known = this.#read(key, lookup.url)
    if (known === null) return { key, head: null, number: 0, reason: null }
    const { entry, number } = known
    if (entry.type === 'response') {
      return {
        key,
        number,
        head: this.#isDead(known, entry, lookup) ? null : entry,
        reason: null,
        last: entry,
      }
    }
    if (entry.type === 'not-stored') {
      return {
        key,
        number,
        head: null,
        reason: entry.untilMs > nowMs ? entry.reason : null,
        last: entry,
      }
    }
    const own = variantKey(lookup, entry, number)
    const variant = this.#read(own, lookup.url)
    if (variant?.entry.type === 'not-stored') {
      const reason = variant.entry.untilMs > nowMs ? variant.entry.reason : null
      return { key: own, number: variant.number, head: null, reason, last: variant.entry }
    }
    if (variant?.entry.type !== 'response') return { key: own, head: null, number: 0, reason: null }
    const head = this.#isDead(variant, variant.entry, lookup) ? null : variant.entry
    return { key: own, number: variant.number, head, reason: null, last: variant.entry }
  }

  /** The last refusal to store the response to a similar request, even if it has expired. Others for the URL may be stored. */
  refusalFor(
    lookup: LookupRequest,
    key: string,
  ): Extract<StoredEntry, { type: 'not-stored' }> | null {
    const entry = this.#read(likeKey(lookup, key), lookup.url)?.entry
    this.release()
    return entry?.type === 'not-stored' ? entry : null
  }

  release(): void {
    this.#cache.store.release()
  }

  /** Stores a response. Its key may differ from the one in `LookupResult`, because the response specifies what it varies by. */
  put(lookup: LookupRequest, head: StoredHead, body: KeptBody): void {
    const { files, store } = this.#cache
    const isStored = store.put(this.keyFor(lookup, head), { text: entryText(head), body })
    if (!isStored && typeof body === 'number') files?.drop(body)
  }

  /**
   * Returns the key for a response, and records what it varies by for other requests to the URL. Fields from earlier responses still
   * count, because an error often has no Vary.
   */
  keyFor(lookup: LookupRequest, { rules }: StoredHead): string {
    const { key, url } = lookup
    const known = this.#read(key, url)
    this.release()
    const standing = known?.entry.type === 'variants' ? known.entry : null
    const names = `${standing?.vary ?? ''},${rules.vary}`.split(',').filter((name) => name !== '')
    const vary = [...new Set(names)].toSorted().join(',')
    // A public response replaces those of individual callers. An anonymous one does not.
    const isOwned = rules.owner !== null && rules.owner !== lookup.route.nobody
    const hasOwner = isOwned || (rules.owner !== null && standing?.hasOwner === true)
    if (vary === '' && !hasOwner) return key
    if (standing?.vary === vary && standing.hasOwner === hasOwner) {
      return variantKey(lookup, standing, known?.number ?? 0)
    }
    const marker = { type: 'variants', vary, hasOwner } as const
    this.#cache.store.put(key, { text: entryText(marker), body: [] })
    const number = this.#cache.store.find(key)
    this.release()
    return variantKey(lookup, marker, number)
  }

  /**
   * Disables coalescing for this key until the given time. If the request caused the reason, or the key has a response for others,
   * this only applies to similar requests: one client must not disable the cache for others.
   */
  refuse(
    lookup: LookupRequest,
    {
      key,
      reason,
      isOwn,
    }: { readonly key: string; readonly reason: Reason; readonly isOwn: boolean },
    untilMs: number,
  ): void {
    const standing = this.#read(key, lookup.url)?.entry.type
    this.release()
    const isOfOthers = standing === 'variants' || (standing === 'response' && !isOwn)
    const isShared = !isOfOthers && !OF_REQUEST.has(reason)
    this.#cache.store.put(isShared ? key : likeKey(lookup, key), {
      text: entryText({ type: 'not-stored', untilMs, reason }),
      body: [],
    })
  }

  #read(key: string, url: string): CachedEntry | null {
    const { outdated, store } = this.#cache
    const known = this.#known.get(key)
    if (known !== undefined && store.findAgain(known.slot, known.number)) return known
    const number = store.find(key)
    if (number === 0) return null
    const place = outdated.timestampIndex(url)
    const read = { number, slot: store.slot, entry: readEntry(store.text), place, livesAt: 0 }
    return this.#known.set(key, read)
  }

  /** Whether the response was requested before a purge that matches it, or before its URL was invalidated. */
  isOutdated({ route, url }: LookupRequest, { requestedAtMs, purge, tags }: StoredHead): boolean {
    const { outdated, purges } = this.#cache
    if (outdated.sinceMs(outdated.timestampIndex(url)) >= requestedAtMs) return true
    return purges.newest > purge && purges.covers({ api: route.api, url, tags }, purge)
  }

  /** The same check for an entry, which also ends with its API and its target. Each purge is evaluated once. */
  #isDead(known: CachedEntry, head: StoredHead, lookup: LookupRequest): boolean {
    const { deletedAtMs, outdated, purges } = this.#cache
    if (outdated.sinceMs(known.place) >= head.requestedAtMs) return true
    if ((deletedAtMs.get(lookup.route.api) ?? -1) >= head.requestedAtMs) return true
    if (head.target !== '' && !listsTarget(lookup, head.target)) return true
    const { newest } = purges
    if (newest <= head.purge || newest === known.livesAt) return false
    if (this.isOutdated(lookup, head)) return true
    known.livesAt = newest
    return false
  }
}

/** The key of one variant of a URL. `number` identifies the entry that lists the Vary fields, so a new entry starts new variants. */
function variantKey(
  { key, request, route }: LookupRequest,
  { vary, hasOwner }: { readonly vary: string; readonly hasOwner: boolean },
  number: number,
): string {
  const owner = hasOwner ? responseOwner(request, route.options) : ''
  const variant = Buffer.from(selectVariant(vary, request)).toString('latin1')
  return `${key}\n${number}\n${owner}\n${variant}`
}

/** The key for similar requests: the same credentials, and the same presence of a cookie. */
function likeKey({ request, route }: LookupRequest, key: string): string {
  const cookie = request.get('cookie') === undefined ? '' : ' cookie'
  return `${key}\n\n${responseOwner(request, route.options)}${cookie}`
}
