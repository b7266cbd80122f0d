import { BoundedMap } from '#shared/base/bounded-map.ts'
import { detachText } from '#shared/base/detach.ts'

/** Results that a plugin caches by a text that clients send, such as User-Agent. Longer texts are not cached. */
const CACHED_DECISIONS_MAX = 1_000
const CACHED_DECISION_CHARS_MAX = 1_024

type Bounds = { readonly entriesMax: number; readonly charsMax: number }

const USUAL: Bounds = { entriesMax: CACHED_DECISIONS_MAX, charsMax: CACHED_DECISION_CHARS_MAX }

/** Caches decisions about texts that clients send, such as header values. Bounded. */
export class DecisionCache<T> {
  readonly #decide: (text: string) => T
  readonly #bounds: Bounds
  readonly #known: BoundedMap<string, T>

  constructor(decide: (text: string) => T, bounds: Bounds = USUAL) {
    this.#decide = decide
    this.#bounds = bounds
    this.#known = new BoundedMap(bounds.entriesMax)
  }

  of(text: string): T {
    const known = this.#known.get(text)
    if (known !== undefined) return known
    if (text.length > this.#bounds.charsMax) return this.#decide(text)
    // The decision may quote the text.
    return this.#known.set(text, this.#decide(detachText(text)))
  }
}
