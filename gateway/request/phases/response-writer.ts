import type { LineWriter } from '../../http/exchange.ts'
import { fromLines, toLines, type ReadonlyHeaders } from '../../http/headers.ts'

/** Receives a response on its way to the client. */
export type ResponseWriter = {
  /** Starts the response. `length` is that of the body; for HEAD and 304, of the body that is omitted. Null: unknown. Call it once. */
  start(status: number, headers: ReadonlyHeaders, length: number | null): void
  /** Sends a piece of the body. If it returns false, wait for `onDrain`. The caller may reuse the bytes afterwards. */
  write(bytes: Buffer, from: number, to: number): boolean
  /** Sends everything that was buffered. */
  flush(): void
  /** Ends the response while the client may still send the request body. Call `end` or `abort` after it. */
  endResponse(trailers: ReadonlyHeaders): void
  /** Ends the response, and drops the rest of the request body. */
  end(trailers?: ReadonlyHeaders): void
  /** Closes the connection, so that the client cannot mistake a partial response for a complete one. */
  abort(): void
  /** Drops a response whose body a plugin is still buffering, so that a reply can replace it. Returns false if there is none. */
  withdraw?(): boolean
}

/** Lets plugins write to a writer of the gateway. */
export class WriterForPlugins implements ResponseWriter {
  readonly out: LineWriter

  constructor(out: LineWriter) {
    this.out = out
  }

  start(status: number, headers: ReadonlyHeaders, length: number | null): void {
    this.out.start(status, toLines(headers), length)
  }

  write(bytes: Buffer, from: number, to: number): boolean {
    return this.out.write(bytes, from, to)
  }

  flush(): void {
    this.out.flush()
  }

  endResponse(trailers: ReadonlyHeaders): void {
    this.out.endResponse(toLines(trailers))
  }

  end(trailers?: ReadonlyHeaders): void {
    this.out.end(trailers && toLines(trailers))
  }

  abort(): void {
    this.out.abort()
  }

  withdraw(): boolean {
    return this.out.withdraw?.() === true
  }
}

/** Lets the gateway write to the writer of a plugin. */
export class WriterForGateway implements LineWriter {
  readonly #out: ResponseWriter

  constructor(out: ResponseWriter) {
    this.#out = out
  }

  start(status: number, lines: string, length: number | null): void {
    this.#out.start(status, fromLines(lines), length)
  }

  write(bytes: Buffer, from: number, to: number): boolean {
    return this.#out.write(bytes, from, to)
  }

  flush(): void {
    this.#out.flush()
  }

  endResponse(trailers: string): void {
    this.#out.endResponse(fromLines(trailers))
  }

  end(trailers?: string): void {
    this.#out.end(trailers === undefined ? undefined : fromLines(trailers))
  }

  abort(): void {
    this.#out.abort()
  }

  withdraw(): boolean {
    return this.#out.withdraw?.() === true
  }
}
