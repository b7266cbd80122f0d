import { ENVELOPE_HEAD_BYTES } from './grpc-envelope.ts'
import { CONNECT_CODES } from '#shared/records/grpc-status.ts'
import type { GrpcError } from './grpc.ts'

/** The flags of the last envelope: the trailers of gRPC-Web, and the end of a Connect stream. Neither is compressed. */
const TRAILERS = 0x80
const END_OF_STREAM = 2
/** The status comes first in practice, and error details may be long. */
const END_CHARS_MAX = 4_096
const ENVELOPED_TYPE = /^application\/(?:grpc-web(?!-text)|connect\+)/i

/** Reads the status of a call while its response passes. gRPC-Web and Connect streams send it in the last envelope of the body. */
export class RpcEndReader {
  /** Bytes of the current envelope's head that have passed. */
  #headBytes = 0
  /** Bytes of the current message that are still to come. Incomplete while its head is. */
  #missingBytes = 0
  #flags = 0
  #text = ''

  /** Returns null for other content types. */
  static for(contentType: string): RpcEndReader | null {
    return ENVELOPED_TYPE.test(contentType) ? new RpcEndReader() : null
  }

  read(bytes: Buffer, from: number, to: number): void {
    for (let at = from; at < to;) {
      if (this.#headBytes > 0 || this.#missingBytes === 0) {
        const byte = bytes[at++] ?? 0
        if (this.#headBytes === 0) this.#flags = byte
        else this.#missingBytes = this.#missingBytes * 256 + byte
        this.#headBytes = (this.#headBytes + 1) % ENVELOPE_HEAD_BYTES
        continue
      }
      const end = Math.min(to, at + this.#missingBytes)
      if (this.#flags > 1 && this.#text.length < END_CHARS_MAX)
        this.#text += bytes.toString('latin1', at, Math.min(end, at + END_CHARS_MAX))
      this.#missingBytes -= end - at
      at = end
    }
  }

  /** Null: the body has no status that can be read. */
  get status(): GrpcError | null {
    const find = (pattern: RegExp): string | undefined => pattern.exec(this.#text)?.[1]
    if (this.#flags === TRAILERS) {
      const status = find(/^grpc-status: *(\d+)/im)
      const message = find(/^grpc-message: *(.*)/im) ?? ''
      return status === undefined ? null : { status: Number(status), message }
    }
    if (this.#flags !== END_OF_STREAM) return null
    const code = /"error"\s*:\s*\{/.test(this.#text) ? find(/"code"\s*:\s*"(\w+)"/) : 'ok'
    return { status: CONNECT_CODES.indexOf(code ?? 'unknown'), message: '' }
  }
}
