// The static and the dynamic table of HPACK, in one index space. RFC 7541 2.3 and 4.

/** RFC 7541 appendix A. The first entry has index 1. */
const STATIC: readonly (readonly [string, string])[] = [
  [':authority', ''],
  [':method', 'GET'],
  [':method', 'POST'],
  [':path', '/'],
  [':path', '/index.html'],
  [':scheme', 'http'],
  [':scheme', 'https'],
  [':status', '200'],
  [':status', '204'],
  [':status', '206'],
  [':status', '304'],
  [':status', '400'],
  [':status', '404'],
  [':status', '500'],
  ['accept-charset', ''],
  ['accept-encoding', 'gzip, deflate'],
  ['accept-language', ''],
  ['accept-ranges', ''],
  ['accept', ''],
  ['access-control-allow-origin', ''],
  ['age', ''],
  ['allow', ''],
  ['authorization', ''],
  ['cache-control', ''],
  ['content-disposition', ''],
  ['content-encoding', ''],
  ['content-language', ''],
  ['content-length', ''],
  ['content-location', ''],
  ['content-range', ''],
  ['content-type', ''],
  ['cookie', ''],
  ['date', ''],
  ['etag', ''],
  ['expect', ''],
  ['expires', ''],
  ['from', ''],
  ['host', ''],
  ['if-match', ''],
  ['if-modified-since', ''],
  ['if-none-match', ''],
  ['if-range', ''],
  ['if-unmodified-since', ''],
  ['last-modified', ''],
  ['link', ''],
  ['location', ''],
  ['max-forwards', ''],
  ['proxy-authenticate', ''],
  ['proxy-authorization', ''],
  ['range', ''],
  ['referer', ''],
  ['refresh', ''],
  ['retry-after', ''],
  ['server', ''],
  ['set-cookie', ''],
  ['strict-transport-security', ''],
  ['transfer-encoding', ''],
  ['user-agent', ''],
  ['vary', ''],
  ['via', ''],
  ['www-authenticate', ''],
]

/** The names of the static table. Index `n` is at position `n - 1`. */
export const STATIC_NAMES: readonly string[] = STATIC.map(([name]) => name)
const STATIC_VALUES: readonly string[] = STATIC.map(([, value]) => value)

/** The size of a dynamic table until a setting changes it. RFC 9113 6.5.2. */
export const TABLE_BYTES_DEFAULT = 4096

/** Returns the size of a field in a table (RFC 7541 4.1) and in a field list (RFC 9113 6.5.2). */
export function fieldBytes(name: string, value: string): number {
  return name.length + value.length + 32
}

/** The fields that one direction of a connection can reference by index. */
export class FieldTable {
  // Oldest first.
  readonly #names: string[] = []
  readonly #values: string[] = []
  #bytes = 0
  #bytesMax: number

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  /** The size that the dynamic table may reach. */
  get bytesMax(): number {
    return this.#bytesMax
  }

  /** Returns the name at an index, or `undefined` if the tables have no such index. */
  name(index: number): string | undefined {
    if (index <= STATIC.length) return STATIC_NAMES[index - 1]
    return this.#names[this.#names.length + STATIC.length - index]
  }

  /** Returns the value at an index, or `undefined` if the tables have no such index. */
  value(index: number): string | undefined {
    if (index <= STATIC.length) return STATIC_VALUES[index - 1]
    return this.#values[this.#values.length + STATIC.length - index]
  }

  /** Searches the dynamic table. Returns the field's index, else the negated index of its name, else 0. */
  find(name: string, value: string): number {
    const names = this.#names
    let found = 0
    for (let at = names.length - 1; at >= 0; at--) {
      if (names[at] !== name) continue
      const index = names.length + STATIC.length - at
      if (this.#values[at] === value) return index
      if (found === 0) found = -index
    }
    return found
  }

  /** Adds a field and evicts the oldest to make room. A field larger than the table empties it. RFC 7541 4.4. */
  add(name: string, value: string): void {
    this.#names.push(name)
    this.#values.push(value)
    this.#bytes += fieldBytes(name, value)
    this.#evict()
  }

  /** Changes the maximum size and evicts what no longer fits. RFC 7541 4.3. */
  resize(bytesMax: number): void {
    this.#bytesMax = bytesMax
    this.#evict()
  }

  #evict(): void {
    while (this.#bytes > this.#bytesMax) {
      this.#bytes -= fieldBytes(this.#names.shift() ?? '', this.#values.shift() ?? '')
    }
  }
}
