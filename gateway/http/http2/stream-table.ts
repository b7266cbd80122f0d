import type { Http2Stream } from './stream.ts'

/**
 * The open streams of a connection, in the order of their ids.
 *
 * Not a `Map`: V8 rebuilds one all the time as entries come and go, and the old tables keep finished requests alive
 * until a full collection (test/bench/proxy.ts, HTTP/2).
 */
export class StreamTable {
  readonly #streams: Http2Stream[] = []

  get size(): number {
    return this.#streams.length
  }

  /** Returns a copy, so that streams may close during a loop. */
  list(): readonly Http2Stream[] {
    return this.#streams.slice()
  }

  get(id: number): Http2Stream | undefined {
    const streams = this.#streams
    let from = 0
    let to = streams.length
    while (from < to) {
      const middle = (from + to) >>> 1
      const stream = streams[middle]
      if (stream === undefined || stream.id === id) return stream
      if (stream.id < id) from = middle + 1
      else to = middle
    }
    return undefined
  }

  /** The stream's id must be higher than all others (RFC 9113 5.1.1). */
  add(stream: Http2Stream): void {
    this.#streams.push(stream)
  }

  /** The stream must be in the table. */
  remove(stream: Http2Stream): void {
    const at = this.#streams.indexOf(stream)
    if (at === 0) this.#streams.shift()
    else this.#streams.splice(at, 1)
  }
}
