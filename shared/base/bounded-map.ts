import { detachText } from './detach.ts'

/** An additional bound on the total size of the values, in any unit. */
type SizeBound<V> = { readonly sizeMax: number; readonly sizeOf: (value: V) => number }

/**
 * A map for caches. When it is full, it evicts the entries that were set earliest. Reading does not change the order. It detaches
 * keys, so they may be slices of a request.
 *
 * @example
 * const verdicts = new BoundedMap<string, boolean>(10_000)
 * verdicts.set(token, true)
 */
export class BoundedMap<K, V> {
  readonly #entries = new Map<K, V>()
  readonly #entriesMax: number
  readonly #bound: SizeBound<V> | undefined
  #size = 0

  constructor(entriesMax: number, bound?: SizeBound<V>) {
    this.#entriesMax = entriesMax
    this.#bound = bound
  }

  get(key: K): V | undefined {
    return this.#entries.get(key)
  }

  /** The keys, oldest first. */
  keys(): Iterable<K> {
    return this.#entries.keys()
  }

  /** Adds or replaces an entry, which becomes the newest. Returns `value`. */
  set(key: K, value: V): V {
    this.delete(key)
    this.#entries.set(typeof key === 'string' ? (detachText(key) as K) : key, value)
    this.#size += this.#bound?.sizeOf(value) ?? 0
    if (this.#exceeds(this.#entriesMax)) this.#evict()
    return value
  }

  delete(key: K): void {
    const value = this.#entries.get(key)
    if (value !== undefined) this.#size -= this.#bound?.sizeOf(value) ?? 0
    this.#entries.delete(key)
  }

  clear(): void {
    this.#entries.clear()
    this.#size = 0
  }

  #exceeds(entriesMax: number): boolean {
    return this.#entries.size > entriesMax || this.#size > (this.#bound?.sizeMax ?? Infinity)
  }

  /** Large maps evict 1 % at once, because V8 scans past all deleted entries to find the oldest one. */
  #evict(): void {
    const kept = Math.ceil(this.#entriesMax * 0.99)
    for (const key of this.#entries.keys()) {
      if (!this.#exceeds(kept)) return
      this.delete(key)
    }
  }
}
