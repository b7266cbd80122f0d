import { BoundedMap } from '../../../shared/bounded-map.ts'
import type { WorkerCache } from '../store/worker-cache.ts'
import { ownerOf } from '../policy/storage.ts'
import { variantOf } from '../policy/variant.ts'
import type { Asked } from './asked.ts'
import type { KeptBody } from './body-keeper.ts'
import {
  entryText,
  readEntry,
  type Reason,
  type StoredEntry,
  type StoredHead,
} from './stored-entry.ts'

/** What the cache knows of a request. */
export type Found = {
  /** What a response to this request is stored under, as far as is known. */
  readonly key: string
  /** Null: there is no stored response. */
  readonly head: StoredHead | null
  /** Of the entry under the key. 0: there is none. */
  readonly number: number
  /** Why responses for the URL cannot be stored at the moment. Null: maybe they can. */
  readonly reason: Reason | null
}

/** Reasons that lie in a request. */
const OF_REQUEST: ReadonlySet<Reason> = new Set<Reason>([
  'authorization',
  'condition',
  'cookie',
  'partial',
  'request-no-store',
])

/** Entries that this worker has read lately. */
const KNOWN_MAX = 2_000

type Known = {
  readonly number: number
  readonly slot: number
  readonly entry: StoredEntry
  readonly place: number
  /** No purge up to this one has dropped the entry. */
  livesAt: number
}

/** The stored responses, by request. */
export class Responses {
  readonly #cache: WorkerCache
  readonly #known = new BoundedMap<string, Known>(KNOWN_MAX)

  constructor(cache: WorkerCache) {
    this.#cache = cache
  }

  /** Finds the stored response for a request. Its body stays in the store until `release`, which must follow in the same turn. */
  find(asked: Asked, nowMs: number): Found {
    const { key } = asked
    const known = this.#read(key, asked.url)
    if (known === null) return { key, head: null, number: 0, reason: null }
    const { entry, number } = known
    if (entry.type === 'response') {
      return { key, number, head: this.#isDead(known, entry, asked) ? null : entry, reason: null }
    }
    if (entry.type === 'not-stored') {
      return { key, number, head: null, reason: entry.untilMs > nowMs ? entry.reason : null }
    }
    const own = variantKey(asked, entry, number)
    const variant = this.#read(own, asked.url)
    if (variant?.entry.type === 'not-stored') {
      const reason = variant.entry.untilMs > nowMs ? variant.entry.reason : null
      return { key: own, number: variant.number, head: null, reason }
    }
    if (variant?.entry.type !== 'response') return { key: own, head: null, number: 0, reason: null }
    const head = this.#isDead(variant, variant.entry, asked) ? null : variant.entry
    return { key: own, number: variant.number, head, reason: null }
  }

  /** Why responses to requests like this one were not stored lately, though others for the URL may be. Null: nobody knows. */
  refusalFor(asked: Asked, key: string, nowMs: number): Reason | null {
    const entry = this.#read(likeKey(asked, key), asked.url)?.entry
    this.release()
    return entry?.type === 'not-stored' && entry.untilMs > nowMs ? entry.reason : null
  }

  release(): void {
    this.#cache.store.release()
  }

  /** Stores a response. Its key may be another one than `Found` had: the response says what it depends on. */
  put(asked: Asked, head: StoredHead, body: KeptBody): void {
    const { files, store } = this.#cache
    const isStored = store.put(this.keyFor(asked, head), { text: entryText(head), body })
    if (!isStored && typeof body === 'number') files?.drop(body)
  }

  /**
   * What a response is stored under. From here on other requests for the URL know what it depends on. Fields that earlier responses
   * depended on still count: an error often has no Vary.
   */
  keyFor(asked: Asked, { rules }: StoredHead): string {
    const { key, url } = asked
    const known = this.#read(key, url)
    this.release()
    const standing = known?.entry.type === 'variants' ? known.entry : null
    const names = `${standing?.vary ?? ''},${rules.vary}`.split(',').filter((name) => name !== '')
    const vary = [...new Set(names)].toSorted().join(',')
    // A response for all replaces those of single callers. One for nobody in particular does not.
    const isOwned = rules.owner !== null && rules.owner !== asked.route.nobody
    const hasOwner = isOwned || (rules.owner !== null && standing?.hasOwner === true)
    if (vary === '' && !hasOwner) return key
    if (standing?.vary === vary && standing.hasOwner === hasOwner) {
      return variantKey(asked, standing, known?.number ?? 0)
    }
    const marker = { type: 'variants', vary, hasOwner } as const
    this.#cache.store.put(key, { text: entryText(marker), body: [] })
    const number = this.#cache.store.find(key)
    this.release()
    return variantKey(asked, marker, number)
  }

  /**
   * Requests with this key need not wait for each other until then. If the reason lies in the request, or others have a response under
   * the key, that only holds for requests like this one: nobody may switch the cache off for others.
   */
  refuse(
    asked: Asked,
    {
      key,
      reason,
      isOwn,
    }: { readonly key: string; readonly reason: Reason; readonly isOwn: boolean },
    untilMs: number,
  ): void {
    const standing = this.#read(key, asked.url)?.entry.type
    this.release()
    const isOfOthers = standing === 'variants' || (standing === 'response' && !isOwn)
    const isShared = !isOfOthers && !OF_REQUEST.has(reason)
    this.#cache.store.put(isShared ? key : likeKey(asked, key), {
      text: entryText({ type: 'not-stored', untilMs, reason }),
      body: [],
    })
  }

  #read(key: string, url: string): Known | null {
    const { outdated, store } = this.#cache
    const known = this.#known.get(key)
    if (known !== undefined && store.findAgain(known.slot, known.number)) return known
    const number = store.find(key)
    if (number === 0) return null
    const place = outdated.placeOf(url)
    const read = { number, slot: store.slot, entry: readEntry(store.text), place, livesAt: 0 }
    return this.#known.set(key, read)
  }

  /** Whether the response was asked for before a purge of it, or before a change behind its URL. */
  isOutdated({ route, url }: Asked, { askedAtMs, purge, tags }: StoredHead): boolean {
    const { outdated, purges } = this.#cache
    if (outdated.sinceMs(outdated.placeOf(url)) >= askedAtMs) return true
    return purges.newest > purge && purges.covers({ api: route.api, url, tags }, purge)
  }

  /** The same for an entry, each purge judged once. */
  #isDead(known: Known, head: StoredHead, asked: Asked): boolean {
    const { outdated, purges } = this.#cache
    if (outdated.sinceMs(known.place) >= head.askedAtMs) return true
    const { newest } = purges
    if (newest <= head.purge || newest === known.livesAt) return false
    if (this.isOutdated(asked, head)) return true
    known.livesAt = newest
    return false
  }
}

/** The key of one of several responses for a URL. `number` is that of the entry that names the fields: a new one has new variants. */
function variantKey(
  { key, request, route }: Asked,
  { vary, hasOwner }: { readonly vary: string; readonly hasOwner: boolean },
  number: number,
): string {
  const owner = hasOwner ? ownerOf(request, route.options) : ''
  const variant = Buffer.from(variantOf(vary, request)).toString('latin1')
  return `${key}\n${number}\n${owner}\n${variant}`
}

/** For requests of one kind: with the same credentials, with or without a cookie. */
function likeKey({ request, route }: Asked, key: string): string {
  const cookie = request.get('cookie') === undefined ? '' : ' cookie'
  return `${key}\n\n${ownerOf(request, route.options)}${cookie}`
}
