import { MessageChannel, type MessagePort } from 'node:worker_threads'
import { KeyHash } from 'raftway/counters'
import { normalPath } from 'raftway/routing'
import { BoundedMap } from 'raftway/util'
import type { PurgeSelection, PurgeSpec } from '../purge.ts'
import type { CacheMemory } from './cache-memory.ts'
import { CacheFiles } from './cache-files.ts'
import { CacheStore } from './cache-store.ts'
import { FetchClaims } from './fetch-claims.ts'

const DELETED_APIS_MAX = 10_000

/** Asks the supervisor to pass a port to another worker. It closes the port if there is no such worker. */
type SendPort = (worker: number, key: string, port: MessagePort) => void

/** One worker's handle on the shared cache. */
export class WorkerCache {
  /** Index of the worker. */
  readonly worker: number
  /** Milliseconds on a monotonic clock that all workers share. */
  readonly nowMs: () => number
  readonly store: CacheStore
  /** Null: large bodies are not stored. */
  readonly files: CacheFiles | null
  readonly claims: FetchClaims
  readonly outdated: OutdatedUrls
  readonly purges = new PurgeLog()
  /** When APIs were deleted, by name. Definitions from files have no revision that would tell a new API from the old one. */
  readonly deletedAtMs = new BoundedMap<string, number>(DELETED_APIS_MAX)
  readonly #sendPort: SendPort

  constructor(memory: CacheMemory, worker: number, sendPort: SendPort, nowMs: () => number) {
    this.worker = worker
    this.nowMs = nowMs
    const files =
      memory.files === null ? null : new CacheFiles(memory, memory.files, { worker, nowMs })
    this.files = files
    this.store = new CacheStore(memory, worker, (file) => files?.drop(file))
    this.claims = new FetchClaims(memory, worker)
    this.outdated = new OutdatedUrls(memory)
    this.#sendPort = sendPort
  }

  /** Joins another worker's fetch. */
  join(worker: number, key: string): MessagePort {
    const { port1, port2 } = new MessageChannel()
    this.#sendPort(worker, key, port2)
    return port1
  }
}

/**
 * When each URL was last modified through the gateway (RFC 9111 4.4). Responses requested before then are invalid, in all variants.
 * URLs share timestamps, so a response may be invalidated too early.
 */
class OutdatedUrls {
  readonly #moments: Float64Array
  readonly #seed: readonly [number, number]
  readonly #hash = new KeyHash()

  constructor({ outdated, seed }: CacheMemory) {
    this.#moments = new Float64Array(outdated)
    this.#seed = seed
  }

  /** The index of a URL's timestamp, for `sinceMs`. */
  timestampIndex(url: string): number {
    this.#hash.start(...this.#seed)
    this.#hash.text(url)
    return (this.#hash.a >>> 0) % this.#moments.length
  }

  /** On the cache's clock. 0: never. */
  sinceMs(place: number): number {
    return this.#moments[place] ?? 0
  }

  mark(url: string, nowMs: number): void {
    this.#moments[this.timestampIndex(url)] = nowMs
  }
}

/** Distinct purges that a worker remembers. Responses stored before a forgotten purge count as purged. */
export const PURGES_KNOWN_MAX = 10_000

/** A stored response, as purges select it. */
type Purgeable = {
  readonly api: string
  /** As the client requested it: `http://shop.example/a?b=1`, the host in lower case. */
  readonly url: string
  readonly tags: readonly string[]
}

/**
 * One worker's record of the purges in the config. Purges are numbered in ascending order. A response requested when purge 5 was the
 * newest is invalid if a later purge matches it.
 */
export class PurgeLog {
  /** The number of the newest purge. 0: there was none. */
  newest = 0
  /** All responses from before this purge are invalid. */
  #floor = 0
  /** Selector → its latest purge, in ascending order. */
  readonly #latest = new Map<string, number>()
  /** The distinct lengths of the prefixes in `#latest`. */
  #lengths: readonly number[] = []

  /** Extracts new purges from changed definitions. */
  adopt(puts: readonly { readonly kind: string; readonly spec: unknown }[]): void {
    const specs = puts.flatMap(({ kind, spec }) => (kind === 'Purge' ? (spec as PurgeSpec) : []))
    if (specs.length > 0) this.#applyPurges(specs)
  }

  /** Whether a response was purged. `since` is the newest known purge when it was requested. */
  covers({ api, url, tags }: Purgeable, since: number): boolean {
    if (since < this.#floor) return true
    const path = url.slice(url.indexOf('/', url.indexOf('//') + 2))
    const normal = normalPath(path)
    const origin = url.slice(0, url.length - path.length)
    const prefixes = [
      undefined,
      ...this.#listPrefixes(normal),
      ...this.#listPrefixes(origin + normal),
    ]
    return [undefined, api].some((ofApi) =>
      [undefined, ...tags].some((tag) =>
        prefixes.some(
          (prefix) => (this.#latest.get(purgeKey({ api: ofApi, prefix, tag })) ?? 0) > since,
        ),
      ),
    )
  }

  #applyPurges(specs: readonly PurgeSpec[]): void {
    const seen = this.newest
    for (const { forgotten, known = 0 } of specs) {
      // There were purges that this worker has never seen.
      if (forgotten > seen) this.#floor = forgotten
      this.newest = Math.max(this.newest, known)
    }
    // An API that joins the gateway's group may bring purges that are older than the newest.
    for (const { at, ...selection } of specs
      .flatMap(({ purges }) => purges)
      .toSorted((a, b) => a.at - b.at)) {
      const key = purgeKey(selection)
      if (at <= (this.#latest.get(key) ?? this.#floor)) continue
      this.newest = Math.max(this.newest, at)
      this.#latest.delete(key)
      this.#latest.set(key, at)
    }
    for (const [key, at] of this.#latest) {
      if (this.#latest.size <= PURGES_KNOWN_MAX) break
      this.#latest.delete(key)
      this.#floor = Math.max(this.#floor, at)
    }
    const prefixes = [...this.#latest.keys()].map((key) => key.slice(key.lastIndexOf(' ') + 1))
    this.#lengths = [...new Set(prefixes.map(({ length }) => length))].filter((each) => each > 0)
  }

  #listPrefixes(text: string): readonly string[] {
    return this.#lengths.flatMap((length) => (length <= text.length ? text.slice(0, length) : []))
  }
}

/** None of the fields contains a space. */
function purgeKey({ api = '', prefix = '', tag = '' }: PurgeSelection): string {
  return `${api} ${tag} ${normalPrefix(prefix)}`
}

function normalPrefix(prefix: string): string {
  const at = prefix.indexOf('/', prefix.indexOf('//') + 2)
  if (prefix.startsWith('/') || at < 0) return normalPath(prefix)
  return prefix.slice(0, at).toLowerCase() + normalPath(prefix.slice(at))
}
