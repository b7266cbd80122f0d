import { hashOfShown, type LookupField } from './consumer-hash.ts'
import {
  BYTES,
  FROM,
  HEAD_BYTES,
  PLACE_BYTES,
  PLACE_WORDS,
  recordsOf,
  UNTIL,
  type ConsumerMemory,
  type ConsumerRecords,
} from './consumer-memory.ts'
import { ConsumerSearch, type ConsumerSlots } from './consumer-index.ts'
import { unpackText } from '../../../shared/callers/consumer-text.ts'

/** One worker's view of the Consumers: those that are valid at its config step. */
export class ConsumerView {
  readonly #memory: ConsumerMemory
  readonly #search = new ConsumerSearch()
  #words: ConsumerRecords['words']
  #bytes: ConsumerRecords['bytes']
  #slots: ConsumerSlots | null = null
  #step = 0

  constructor(memory: ConsumerMemory) {
    this.#memory = memory
    const { bytes, words } = recordsOf(memory)
    this.#words = words
    this.#bytes = bytes
  }

  /** Switches to a config step and its index. */
  adopt(step: number, slots: ConsumerSlots): void {
    this.#step = step
    this.#slots = slots
    if (this.#bytes.length === this.#memory.records.byteLength) return
    const { bytes, words } = recordsOf(this.#memory)
    this.#words = words
    this.#bytes = bytes
  }

  /**
   * Returns the place of the first record that may have this value, or 0. In rare cases the hash of another value is
   * the same. So compare the value, and continue with `next`.
   */
  first(shown: LookupField, value: string): number {
    if (this.#slots === null) return 0
    this.#search.start(this.#slots, hashOfShown(shown, value, this.#memory.seed))
    return this.next()
  }

  next(): number {
    for (;;) {
      const place = this.#search.next()
      if (place === 0 || this.#isInForce(place)) return place
    }
  }

  /** The step that added a record. A place may be reused, but never with the same step. */
  since(place: number): number {
    return this.#words[place * PLACE_WORDS + FROM] ?? 0
  }

  /** Returns the text of a record that `first` or `next` returned. */
  text(place: number): string {
    const from = place * PLACE_BYTES + HEAD_BYTES
    return unpackText(this.#bytes, from, from + (this.#words[place * PLACE_WORDS + BYTES] ?? 0))
  }

  /**
   * Whether a record is valid at this worker's step. The supervisor may be reusing the place of an old record, so UNTIL
   * is read first.
   */
  #isInForce(place: number): boolean {
    const head = place * PLACE_WORDS
    // The record was added after this worker's step.
    if (head >= this.#words.length) return false
    const until = Atomics.load(this.#words, head + UNTIL)
    return this.#step < until && Atomics.load(this.#words, head + FROM) <= this.#step
  }
}
