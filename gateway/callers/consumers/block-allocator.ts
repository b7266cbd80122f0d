import { PLACE_BYTES } from './consumer-memory.ts'

/**
 * Up to this size each number of units has its own free list. Larger sizes are rounded up to an eighth of a power of
 * two.
 */
const EXACT_UNITS_MAX = 64

/** Allocates places in the shared memory, in units of PLACE_BYTES. A freed place is reused for the same size. */
export class BlockAllocator {
  readonly #free = new Map<number, number[]>()
  readonly #unitsMax: number
  /** Place 0 is never used. */
  #end = 1

  constructor(bytesMax: number) {
    this.#unitsMax = Math.floor(bytesMax / PLACE_BYTES)
  }

  /** Returns a place for this many bytes, or -1 if there is none left. */
  take(bytes: number): number {
    const units = unitsOf(bytes)
    const known = this.#free.get(units)?.pop()
    if (known !== undefined) return known
    if (this.#end + units > this.#unitsMax) return -1
    const place = this.#end
    this.#end += units
    return place
  }

  /** Frees a place that `take` returned for this many bytes. */
  give(place: number, bytes: number): void {
    const units = unitsOf(bytes)
    const known = this.#free.get(units)
    if (known === undefined) this.#free.set(units, [place])
    else known.push(place)
  }
}

function unitsOf(bytes: number): number {
  const units = Math.ceil(bytes / PLACE_BYTES)
  if (units <= EXACT_UNITS_MAX) return units
  const eighth = 2 ** (Math.floor(Math.log2(units)) - 3)
  return Math.ceil(units / eighth) * eighth
}
