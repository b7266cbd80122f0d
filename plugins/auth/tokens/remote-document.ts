import { describeConnectionFailure } from 'raftway/http'
import { backoffMs } from 'raftway/util'
import { REMOTE_RETRY_MS_MIN } from '../bounds.ts'

/** Shortest time between two fetches of an issuer's keys when a token references an unknown one. */
const KEY_ROTATION_MS = 10_000
const REMOTE_RETRY_MS_MAX = 30_000

/** Where to load a document, and how long it is valid. Times in milliseconds. */
export type DocumentOptions = {
  readonly url: string
  readonly cacheMs: number
  /** How much longer than `cacheMs` the document is used if loading a new one fails. */
  readonly staleMs: number
  readonly timeoutMs: number
}

/** The dependencies of a remote document. */
type DocumentParts<T> = {
  readonly options: DocumentOptions
  /** Loads the document. Rejects if that fails, or if the content is invalid. */
  readonly load: (options: DocumentOptions) => Promise<T>
  /** Whether two versions have the same content. */
  readonly isSame: (a: T, b: T) => boolean
  /** Milliseconds since 1970. */
  readonly epochMs: () => number
}

/**
 * A document of an authorization server, such as its keys. Loaded on first use and again when it is old, one request at
 * a time. After failures it is retried less and less often. Meanwhile the old version stays in use for a while.
 */
export class RemoteDocument<T> {
  readonly #parts: DocumentParts<T>
  #value: T | null = null
  #loadedAtMs = -Infinity
  #triedAtMs = -Infinity
  #failures = 0
  #loading: Promise<void> | null = null
  #version = 0
  #loads = 0
  #failure: string | null = null

  constructor(parts: DocumentParts<T>) {
    this.#parts = parts
  }

  /** Changes whenever the content changes. Results based on older content are then invalid. */
  get version(): number {
    return this.#version
  }

  /** Reloads an old document in the background. Does nothing before its first use. */
  keepFresh(): void {
    if (this.#usable() === null || this.#isFresh()) return
    // It never rejects. The next `get` shows the result.
    void this.#refresh()
  }

  /** Returns the document, and reloads it first if it is old. Null if it cannot be loaded. */
  async get(): Promise<T | null> {
    if (!this.#isFresh()) await this.#refresh()
    return this.#usable()
  }

  /** The document, unless `get` would have to load it first. */
  get fresh(): T | null {
    return this.#isFresh() ? this.#value : null
  }

  /** Why the last load failed, with the URL. Null if it succeeded. */
  get failure(): string | null {
    return this.#failure
  }

  /** How often the document was loaded. */
  get loads(): number {
    return this.#loads
  }

  /**
   * Returns a newer version, for a caller that cannot find something in the current one. Loads at most once per KEY_ROTATION_MS. Null
   * if nothing newer than `loads` is available: then the missing part may still exist.
   */
  async getNewer(loads: number): Promise<T | null> {
    const mayLoad = this.#sinceMs(this.#triedAtMs) >= KEY_ROTATION_MS || this.#loading !== null
    if (this.#loads === loads && mayLoad) await this.#refresh()
    return this.#loads === loads ? null : this.#usable()
  }

  /** A time from the future counts as old, or a clock that was ahead would prevent reloading. */
  #sinceMs(atMs: number): number {
    return Math.abs(this.#parts.epochMs() - atMs)
  }

  #isFresh(): boolean {
    return this.#sinceMs(this.#loadedAtMs) < this.#parts.options.cacheMs
  }

  #usable(): T | null {
    const { cacheMs, staleMs } = this.#parts.options
    if (this.#value !== null && this.#sinceMs(this.#loadedAtMs) >= cacheMs + staleMs) {
      this.#value = null
      this.#version += 1
    }
    return this.#value
  }

  /** Never rejects. */
  async #refresh(): Promise<void> {
    if (this.#loading !== null) return this.#loading
    const waitMs = backoffMs(this.#failures - 1, REMOTE_RETRY_MS_MIN, REMOTE_RETRY_MS_MAX)
    if (this.#failures > 0 && this.#sinceMs(this.#triedAtMs) < waitMs) return undefined
    this.#loading = this.#load().finally(() => {
      this.#loading = null
    })
    return this.#loading
  }

  async #load(): Promise<void> {
    const { options, load, isSame, epochMs } = this.#parts
    this.#triedAtMs = epochMs()
    try {
      const value = await load(options)
      if (this.#value === null || !isSame(this.#value, value)) this.#version += 1
      this.#value = value
      this.#loadedAtMs = epochMs()
      this.#failures = 0
      this.#failure = null
      this.#loads += 1
    } catch (error) {
      this.#failure = `${withoutSecrets(options.url)}: ${describeConnectionFailure(error)}`
      this.#failures += 1
    }
  }
}

/** Returns a URL without user, password and query, for a reason or a log line. */
export function withoutSecrets(url: string): string {
  const parsed = URL.parse(url)
  return parsed === null ? 'an invalid URL' : parsed.origin + parsed.pathname
}
