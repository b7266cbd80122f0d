import type { Write } from '#control-plane/storage/disk.ts'
import type { KeyRange } from '#control-plane/storage/keys.ts'
import type { Random } from '#shared/base/random.ts'

type Undo = { readonly key: string; readonly before: Buffer | null }

/** An immutable, sorted list of keys and values. */
export type Content = { readonly keys: readonly string[]; readonly values: readonly Buffer[] }

/** Keys as text with one character per byte, so they sort like their bytes. */
function textOf(key: Buffer): string {
  return key.toString('latin1')
}

/**
 * The content of a machine's disk, with the guarantees of LevelDB: batches are atomic and ordered. A crash of the
 * process loses no written data. A power failure loses any number of the last unsynced batches.
 */
export class DiskContent {
  #keys: string[] = []
  #values: Buffer[] = []
  /** The arrays are in use by a reader, so the next write copies them. */
  #isShared = false
  /** How to undo each batch since the last sync, oldest first. */
  #unsynced: Undo[][] = []
  /** Size of all values in bytes. It decides when the disk is full. */
  #bytes = 0

  get bytes(): number {
    return this.#bytes
  }

  get count(): number {
    return this.#keys.length
  }

  get unsynced(): number {
    return this.#unsynced.length
  }

  write(batch: readonly Write[]): void {
    const undo: Undo[] = []
    for (const write of batch) {
      const key = textOf(write.key)
      // Copies the value, because its owner may reuse the buffer.
      undo.push({
        key,
        before: this.#put(key, write.type === 'put' ? Buffer.from(write.value) : null),
      })
    }
    this.#unsynced.push(undo)
  }

  /** Makes everything durable that was written so far. */
  sync(): void {
    this.#unsynced = []
  }

  /** Simulates a power failure: the first `kept` unsynced batches survive. */
  lose(kept: number): void {
    while (this.#unsynced.length > kept) {
      for (const { key, before } of (this.#unsynced.pop() ?? []).toReversed())
        this.#put(key, before)
    }
    this.#unsynced = []
  }

  wipe(): void {
    this.#keys = []
    this.#values = []
    this.#unsynced = []
    this.#bytes = 0
    this.#isShared = false
  }

  get(key: Buffer): Buffer | null {
    const text = textOf(key)
    const at = this.#placeOf(text)
    return this.#keys[at] === text ? (this.#values[at] ?? null) : null
  }

  /** A snapshot that later writes do not change. */
  view(): Content {
    this.#isShared = true
    return { keys: this.#keys, values: this.#values }
  }

  /** Flips one bit of one value whose key starts with `prefix`. Returns the key; null if there is none. */
  rot(prefix: string, random: Random): string | null {
    const fitting = this.#keys.filter((key) => key.startsWith(prefix))
    const key = fitting[random.below(Math.max(1, fitting.length))]
    const at = key === undefined ? -1 : this.#keys.indexOf(key)
    const value = this.#values[at]
    if (key === undefined || value === undefined || value.length === 0) return null
    const flipped = Buffer.from(value)
    const byte = random.below(value.length)
    flipped[byte] = (flipped[byte] ?? 0) ^ (1 << random.below(8))
    this.#own()
    this.#values[at] = flipped
    return key
  }

  /** Writes or deletes a value, and returns the previous one. */
  #put(key: string, value: Buffer | null): Buffer | null {
    this.#own()
    const at = this.#placeOf(key)
    const isThere = this.#keys[at] === key
    const before = isThere ? (this.#values[at] ?? null) : null
    this.#bytes += (value?.length ?? 0) - (before?.length ?? 0)
    if (value === null) {
      if (!isThere) return null
      this.#keys.splice(at, 1)
      this.#values.splice(at, 1)
    } else if (isThere) {
      this.#values[at] = value
    } else {
      this.#keys.splice(at, 0, key)
      this.#values.splice(at, 0, value)
    }
    return before
  }

  #own(): void {
    if (!this.#isShared) return
    this.#keys = [...this.#keys]
    this.#values = [...this.#values]
    this.#isShared = false
  }

  #placeOf(key: string): number {
    return placeOf(this.#keys, key)
  }
}

/** The part of `content` in a range, as half-open indexes. */
export function placesOf(content: Content, { gte, lt }: KeyRange): readonly [number, number] {
  return [placeOf(content.keys, textOf(gte)), placeOf(content.keys, textOf(lt))]
}

function placeOf(keys: readonly string[], key: string): number {
  let low = 0
  let high = keys.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if ((keys[middle] ?? '') < key) low = middle + 1
    else high = middle
  }
  return low
}
