/**
 * A hash table from hashes to records, with linear probing. A slot has two words: the hash, and the id (the place of
 * the record). The id is 0 in a slot that was never used. It is GONE in a slot that was freed, where a search must
 * continue.
 *
 * One thread writes while others read. A reader may see foreign entries, so it must check what it finds. It never
 * misses a record that it may see, because such records stay where they are. A full table is replaced by a larger one.
 * Readers get it with the step that needs it, and the old table stays correct for older steps.
 */
export type ConsumerSlots = Int32Array<SharedArrayBuffer>

const GONE = -1
const SLOTS_MIN = 64
/** Maximum share of used slots. */
const FILLED_MAX = 3 / 4

/** The writer's side. */
export class ConsumerIndex {
  #slots = makeSlots(SLOTS_MIN)
  /** Slots with an id. */
  #held = 0
  /** Slots with an id, and freed ones. */
  #used = 0

  /** Changes when the table was full. */
  get slots(): ConsumerSlots {
    return this.#slots
  }

  /** Reserves capacity for this many more entries. */
  reserve(more: number): void {
    const wanted = this.#held + more
    if (this.#used + more > FILLED_MAX * (this.#slots.length / 2)) this.#renew(wanted)
  }

  insert(hash: number, id: number): void {
    // Grow by half, so that the table is rarely copied.
    if (this.#used + 1 > FILLED_MAX * (this.#slots.length / 2)) this.#renew(this.#held * 1.5 + 1)
    if (put(this.#slots, hash, id)) this.#used += 1
    this.#held += 1
  }

  remove(hash: number, id: number): void {
    const slots = this.#slots
    for (let at = slotIndex(slots, hash); slots[at + 1] !== 0; at = after(slots, at)) {
      if (slots[at + 1] !== id || slots[at] !== hash) continue
      Atomics.store(slots, at + 1, GONE)
      this.#held -= 1
      return
    }
  }

  #renew(wanted: number): void {
    const old = this.#slots
    const next = makeSlots(Math.max(SLOTS_MIN, Math.ceil(wanted / FILLED_MAX) + 1))
    for (let at = 0; at < old.length; at += 2) {
      const id = old[at + 1] ?? 0
      if (id > 0) put(next, old[at] ?? 0, id)
    }
    this.#slots = next
    this.#used = this.#held
  }
}

/** Iterates over the records with a hash. Reuse one object for all searches, one at a time. */
export class ConsumerSearch {
  #slots: ConsumerSlots = makeSlots(1)
  #hash = 0
  #at = 0

  start(slots: ConsumerSlots, hash: number): void {
    this.#slots = slots
    this.#hash = hash
    this.#at = slotIndex(slots, hash)
  }

  /** Returns the next id, or 0 at the end. */
  next(): number {
    const slots = this.#slots
    for (;;) {
      const at = this.#at
      const id = Atomics.load(slots, at + 1)
      if (id === 0) return 0
      this.#at = after(slots, at)
      if (id > 0 && slots[at] === this.#hash) return id
    }
  }
}

function makeSlots(count: number): ConsumerSlots {
  return new Int32Array(new SharedArrayBuffer(count * 8))
}

/** Returns whether it used a slot that was never used before. */
function put(slots: ConsumerSlots, hash: number, id: number): boolean {
  let at = slotIndex(slots, hash)
  while ((slots[at + 1] ?? 0) > 0) at = after(slots, at)
  const isNew = slots[at + 1] === 0
  // Write the hash first: a reader that sees the id must see its hash.
  slots[at] = hash
  Atomics.store(slots, at + 1, id)
  return isNew
}

function slotIndex(slots: ConsumerSlots, hash: number): number {
  return 2 * Math.floor(((hash >>> 0) / 2 ** 32) * (slots.length / 2))
}

function after(slots: ConsumerSlots, at: number): number {
  return at + 2 === slots.length ? 0 : at + 2
}
