/** Shortest time between two clean-ups of series, when all are used up. */
export const SERIES_FORGET_MS = 1_000
/** Space for the name of a route or the key of an upstream, in UTF-8. A multiple of 8. */
export const SERIES_NAME_BYTES_MAX = 240
export const SERIES_GONE_CHECKS = 5

/** How many series of a kind a worker keeps, and how many numbers each one has. */
export type SeriesShape = { readonly seriesMax: number; readonly slots: number }

/** Whether the name still exists. `place` is where its numbers begin. */
type IsLive = (name: string, place: number) => boolean

/** The overflow series, for names that do not fit. */
export const OTHER = 'other'

/** Version of the names, number of series. */
const HEAD_BYTES = 8
const VERSION = 0
const COUNT = 1

/**
 * Counters by name of one worker, in memory that the supervisor reads. The names are stored with the numbers, so that
 * the successor of a dead worker can continue.
 *
 *     version, count │ name 0 = other │ name 1 … │ numbers of 0 │ numbers of 1 …
 *
 * Only the worker writes. The version is odd while names change. A reader that sees it change reads again.
 */
export class SeriesTable {
  /** Numbers of all series. Those of one series begin at its `place`. */
  readonly values: Float64Array
  readonly #shape: SeriesShape
  readonly #head: Int32Array
  readonly #names: Uint8Array
  /** Name → where its numbers begin. */
  readonly #places = new Map<string, number>()
  /** Name → how many checks in a row did not find it in the config. */
  #gone: ReadonlyMap<string, number> = new Map()

  constructor(memory: SharedArrayBuffer, worker: number, shape: SeriesShape) {
    const from = worker * measureBytes(shape)
    const namesBytes = shape.seriesMax * SERIES_NAME_BYTES_MAX
    this.#shape = shape
    this.#head = new Int32Array(memory, from, 2)
    this.#names = new Uint8Array(memory, from + HEAD_BYTES, namesBytes)
    this.values = new Float64Array(
      memory,
      from + HEAD_BYTES + namesBytes,
      shape.seriesMax * shape.slots,
    )
    // A worker that died while it changed names left an odd version.
    if (this.#version % 2 === 1) Atomics.add(this.#head, VERSION, 1)
    if (this.#count === 0) this.#write(0, OTHER)
    for (let at = 0; at < this.#count; at++) this.#places.set(this.#nameAt(at), at * shape.slots)
  }

  get isFull(): boolean {
    return this.#count === this.#shape.seriesMax
  }

  /** Returns the offset of a series in `values`, or that of `other` if the table is full. */
  place(name: string): number {
    const known = this.#places.get(name)
    if (known !== undefined) return known
    if (this.isFull || Buffer.byteLength(name) > SERIES_NAME_BYTES_MAX) return 0
    return this.#allocate(this.#count, name)
  }

  /** Frees space by dropping all series whose names no longer exist. */
  forget(isLive: IsLive): void {
    for (const [name, place] of Array.from(this.#places)) {
      if (name !== OTHER && !isLive(name, place)) this.#remove(name)
    }
  }

  /** Drops series whose names were missing for SERIES_GONE_CHECKS consecutive checks. The delay lets their final values be scraped. */
  prune(isLive: IsLive): void {
    const gone = new Map<string, number>()
    for (const [name, place] of Array.from(this.#places)) {
      if (name === OTHER || isLive(name, place)) continue
      const polls = (this.#gone.get(name) ?? 0) + 1
      if (polls < SERIES_GONE_CHECKS) gone.set(name, polls)
      else this.#remove(name)
    }
    this.#gone = gone
  }

  /** The numbers are dropped too. Added to `other`, they would look like current requests. */
  #remove(name: string): void {
    const { slots } = this.#shape
    const place = this.#places.get(name) ?? 0
    const last = this.#count - 1
    this.#places.delete(name)
    Atomics.add(this.#head, VERSION, 1)
    if (last * slots !== place) {
      // The last series moves into the gap.
      this.values.copyWithin(place, last * slots, (last + 1) * slots)
      this.#places.set(this.#nameAt(last), place)
      this.#copyName(last, place / slots)
    }
    Atomics.sub(this.#head, COUNT, 1)
    Atomics.add(this.#head, VERSION, 1)
  }

  get #version(): number {
    return Atomics.load(this.#head, VERSION)
  }

  get #count(): number {
    return Atomics.load(this.#head, COUNT)
  }

  #allocate(at: number, name: string): number {
    const { slots } = this.#shape
    this.values.fill(0, at * slots, (at + 1) * slots)
    this.#write(at, name)
    this.#places.set(name, at * slots)
    return at * slots
  }

  #write(at: number, name: string): void {
    const from = at * SERIES_NAME_BYTES_MAX
    this.#names.fill(0, from, from + SERIES_NAME_BYTES_MAX)
    this.#names.set(Buffer.from(name), from)
    // Write the complete name before incrementing the count.
    Atomics.store(this.#head, COUNT, at + 1)
  }

  #copyName(from: number, to: number): void {
    const size = SERIES_NAME_BYTES_MAX
    this.#names.copyWithin(to * size, from * size, (from + 1) * size)
  }

  #nameAt(at: number): string {
    return nameIn(this.#names, at)
  }
}

/** Creates the memory for the series of all workers. */
export function makeSeries(workers: number, shape: SeriesShape): SharedArrayBuffer {
  return new SharedArrayBuffer(workers * measureBytes(shape))
}

/** Returns the sums over all workers by name. `other` comes first. */
export function sumSeries(
  memory: SharedArrayBuffer,
  shape: SeriesShape,
): ReadonlyMap<string, Float64Array> {
  const sums = new Map<string, Float64Array>([[OTHER, new Float64Array(shape.slots)]])
  const bytes = measureBytes(shape)
  for (let from = 0; from < memory.byteLength; from += bytes) {
    for (const [name, values] of settled(memory, from, shape)) {
      const sum = sums.get(name) ?? new Float64Array(shape.slots)
      for (let slot = 0; slot < shape.slots; slot++) {
        sum[slot] = (sum[slot] ?? 0) + (values[slot] ?? 0)
      }
      sums.set(name, sum)
    }
  }
  return sums
}

const READS_MAX = 4

/** Reads the series of one worker, and repeats this if names change meanwhile. */
function settled(
  memory: SharedArrayBuffer,
  from: number,
  shape: SeriesShape,
): readonly (readonly [string, Float64Array])[] {
  const head = new Int32Array(memory, from, 2)
  const names = new Uint8Array(memory, from + HEAD_BYTES, shape.seriesMax * SERIES_NAME_BYTES_MAX)
  const values = new Float64Array(
    memory,
    names.byteOffset + names.length,
    shape.seriesMax * shape.slots,
  )
  let found: (readonly [string, Float64Array])[] = []
  for (let read = 0; read < READS_MAX; read++) {
    const version = Atomics.load(head, VERSION)
    found = Array.from({ length: Atomics.load(head, COUNT) }, (_, at) => {
      const own = values.slice(at * shape.slots, (at + 1) * shape.slots)
      return [nameIn(names, at), own] as const
    })
    if (version % 2 === 0 && Atomics.load(head, VERSION) === version) break
  }
  return found
}

function nameIn(names: Uint8Array, at: number): string {
  const from = at * SERIES_NAME_BYTES_MAX
  const end = names.indexOf(0, from)
  const whole = from + SERIES_NAME_BYTES_MAX
  return Buffer.from(names.subarray(from, end === -1 || end > whole ? whole : end)).toString()
}

function measureBytes({ seriesMax, slots }: SeriesShape): number {
  return HEAD_BYTES + seriesMax * (SERIES_NAME_BYTES_MAX + slots * Float64Array.BYTES_PER_ELEMENT)
}
