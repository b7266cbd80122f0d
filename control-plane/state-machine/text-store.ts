import { assert } from '#shared/base/assert.ts'

// Stores texts in segments of memory outside the JavaScript heap. A million strings would be a million objects for the
// garbage collector, with more overhead than content.
//
//   segment: record, record …        written once, front to back, then never modified
//   record:  id: 4 | bytes: 4 | text | padding to a multiple of 8
//
// A changed text is appended to the last segment. When most texts of a segment are obsolete, the rest is moved to the
// end too, and the segment is dropped. Views keep old segments as long as they need them.

const SEGMENT_BYTES = 256 * 1024
const HEAD_BYTES = 8
/** A larger text gets its own segment. */
const LARGE_BYTES = SEGMENT_BYTES / 8
/** Records start at multiples of this. */
const UNIT = 8
const UNITS = SEGMENT_BYTES / UNIT
/** A segment is dropped when at most this share of it is in use. This bounds the cost of moving texts. */
const LIVE_MIN = 0.75
const PAGE_IDS = 1_024

type Segment = { readonly bytes: Buffer; end: number; live: number }

/**
 * The location of each text by id: its segment number times UNITS, plus its unit in the segment. 0: no text. Pages that a view uses
 * are copied before a change.
 */
type Locations = readonly Uint32Array[]

/** Maps ids to bytes. `set` and `delete` cost the size of the text, and sometimes that of a segment. */
export class TextStore {
  /** The first segment is unused, so that location 0 is free. */
  #segments: (Segment | null)[] = [null]
  readonly #freeSegments: number[] = []
  #current = 0
  readonly #places: Uint32Array[] = []
  /** Whether a page is not shared with any view. */
  readonly #isOwn: boolean[] = []
  readonly #liveMin: number
  #liveBytes = 0

  /**
   * `liveMin`: a segment is dropped when at most this share of it is in use. Use 0 if texts are deleted in the order in
   * which they were added.
   */
  constructor(liveMin = LIVE_MIN) {
    this.#liveMin = liveMin
  }

  /** Stores a copy of `text` under an id, replacing an earlier text. */
  set(id: number, text: Buffer): void {
    this.#liveBytes += text.length
    const last = this.#current
    const place = this.#append(id, text)
    const before = this.#placeOf(id)
    this.#place(id, place)
    if (before !== 0) this.#release(before)
    if (last !== this.#current) this.#releaseSegment(last)
  }

  delete(id: number): void {
    const before = this.#placeOf(id)
    if (before === 0) return
    this.#place(id, 0)
    this.#release(before)
  }

  /** Total size of all texts. */
  get liveBytes(): number {
    return this.#liveBytes
  }

  /** Total size of all segments. */
  get bytes(): number {
    return this.#segments.reduce((sum, segment) => sum + (segment?.bytes.length ?? 0), 0)
  }

  /** Whether a text with this id exists. */
  has(id: number): boolean {
    return this.#placeOf(id) !== 0
  }

  /** The bytes of an existing id. Read only. */
  get(id: number): Buffer {
    return textAt(this.#segments, this.#placeOf(id))
  }

  /** A view of the current content. Later writes do not affect it. Costs a few thousand pointers. */
  view(): TextView {
    this.#isOwn.fill(false)
    return new TextView([...this.#segments], [...this.#places])
  }

  #append(id: number, text: Buffer): number {
    const bytes = recordBytes(text.length)
    if (bytes > LARGE_BYTES) return this.#write(this.#open(bytes), id, text)
    const current = this.#segments[this.#current] ?? null
    if (current === null || current.end + bytes > SEGMENT_BYTES)
      this.#current = this.#open(SEGMENT_BYTES)
    return this.#write(this.#current, id, text)
  }

  /** Creates a segment and returns its number. */
  #open(bytes: number): number {
    const number = this.#freeSegments.pop() ?? this.#segments.length
    this.#segments[number] = { bytes: Buffer.allocUnsafeSlow(bytes), end: 0, live: 0 }
    return number
  }

  #write(number: number, id: number, text: Buffer): number {
    const segment = this.#segments[number] ?? null
    assert(segment !== null, 'texts are written to a segment that is open')
    const at = segment.end
    segment.bytes.writeUInt32LE(id, at)
    segment.bytes.writeUInt32LE(text.length, at + 4)
    text.copy(segment.bytes, at + HEAD_BYTES)
    segment.end += recordBytes(text.length)
    segment.live += recordBytes(text.length)
    return number * UNITS + at / UNIT
  }

  /** Marks the text at a location as obsolete. */
  #release(place: number): void {
    const number = Math.floor(place / UNITS)
    const segment = this.#segments[number]
    assert(segment !== null && segment !== undefined, 'a text lies in a segment')
    const bytes = segment.bytes.readUInt32LE((place % UNITS) * UNIT + 4)
    segment.live -= recordBytes(bytes)
    this.#liveBytes -= bytes
    this.#releaseSegment(number)
  }

  /** Drops a segment if most of it is obsolete, and moves the rest. */
  #releaseSegment(number: number): void {
    const segment = this.#segments[number] ?? null
    if (segment === null || number === this.#current) return
    if (segment.live > segment.end * this.#liveMin) return
    const last = this.#current
    for (let at = 0; at < segment.end;) {
      const id = segment.bytes.readUInt32LE(at)
      const from = at + HEAD_BYTES
      const end = from + segment.bytes.readUInt32LE(at + 4)
      if (this.#placeOf(id) === number * UNITS + at / UNIT)
        this.#place(id, this.#append(id, segment.bytes.subarray(from, end)))
      at += recordBytes(end - from)
    }
    this.#segments[number] = null
    this.#freeSegments.push(number)
    // The current segment filled up in the meantime, and may itself be mostly obsolete.
    if (last !== this.#current) this.#releaseSegment(last)
  }

  #placeOf(id: number): number {
    return this.#places[Math.floor(id / PAGE_IDS)]?.[id % PAGE_IDS] ?? 0
  }

  #place(id: number, place: number): void {
    const at = Math.floor(id / PAGE_IDS)
    while (this.#places.length <= at) {
      this.#places.push(new Uint32Array(PAGE_IDS))
      this.#isOwn.push(true)
    }
    let page = this.#places[at]
    assert(page !== undefined, 'every id has its page')
    if (this.#isOwn[at] !== true) {
      page = page.slice()
      this.#places[at] = page
      this.#isOwn[at] = true
    }
    page[id % PAGE_IDS] = place
  }
}

/** The content of a store at one moment. */
export class TextView {
  readonly #segments: readonly (Segment | null)[]
  readonly #places: Locations

  constructor(segments: readonly (Segment | null)[], places: Locations) {
    this.#segments = segments
    this.#places = places
  }

  /** The bytes of an id that existed at that moment. */
  get(id: number): Buffer {
    const place = this.#places[Math.floor(id / PAGE_IDS)]?.[id % PAGE_IDS] ?? 0
    return textAt(this.#segments, place)
  }
}

function textAt(segments: readonly (Segment | null)[], place: number): Buffer {
  const bytes = segments[Math.floor(place / UNITS)]?.bytes
  assert(bytes !== undefined, 'there is a text at every place')
  const at = (place % UNITS) * UNIT
  return bytes.subarray(at + HEAD_BYTES, at + HEAD_BYTES + bytes.readUInt32LE(at + 4))
}

/** Size of a record with its header. */
function recordBytes(textBytes: number): number {
  return Math.ceil((HEAD_BYTES + textBytes) / UNIT) * UNIT
}
