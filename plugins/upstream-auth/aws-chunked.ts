// S3 clients may frame a body in chunks that each have a signature, which derives from the signature of the request. After the gateway
// has signed the request anew, these are worthless, so they are removed. Source: "Transferring Payload in Multiple Chunks", S3 API.
import {
  type BodyFilter,
  type PluginRequest,
  type Reply,
  type StreamedBody,
  type ByteSink,
} from 'raftway/plugin'
import { ownError } from './error-messages.ts'
import { UNSIGNED_CHUNKS } from './sigv4.ts'

const SIGNED_CHUNKS = /^STREAMING-AWS4-(?:HMAC|ECDSA-P256)-SHA256-PAYLOAD(-TRAILER)?$/
const DECODED_LENGTH = 'x-amz-decoded-content-length'
const LINE_CHARS_MAX = 1_024
const TRAILERS_MAX = 8
const LF = 10

const UNKNOWN_FORM = ownError('BAD_REQUEST.signed-payload')
const WRONG_LENGTH = ownError('BAD_REQUEST.decoded-length')
const MALFORMED = ownError('BAD_REQUEST.signed-chunk')
const INCOMPLETE = ownError('BAD_REQUEST.last-chunk')

/**
 * Edits the headers of a request whose body has signed chunks, and returns the filter that converts the body. Null: the body can pass as
 * it is. A reply: it cannot be converted.
 */
export function convertChunks(
  { headers, receivedHeaders }: PluginRequest,
  { isS3 }: { readonly isS3: boolean },
): BodyFilter | Reply | null {
  const form = receivedHeaders.get('x-amz-content-sha256') ?? ''
  if (!/STREAMING-/i.test(form) || (isS3 && form === UNSIGNED_CHUNKS)) return null
  const match = isS3 ? SIGNED_CHUNKS.exec(form) : null
  if (match === null) return UNKNOWN_FORM
  const declared = receivedHeaders.get(DECODED_LENGTH) ?? ''
  if (!/^\d{1,15}$/.test(declared)) return WRONG_LENGTH
  const length = Number(declared)
  // The trailer has the checksum, which S3 verifies and stores. It can only follow chunks.
  if (match[1] !== undefined) {
    headers.set('x-amz-content-sha256', UNSIGNED_CHUNKS)
    return new ChunkFilter(length, 'unsigned chunks')
  }
  const codings = (receivedHeaders.get('content-encoding') ?? '')
    .split(',')
    .map((each) => each.trim())
  const others = codings.filter((each) => each !== '' && each.toLowerCase() !== 'aws-chunked')
  headers.deleteAll(['x-amz-content-sha256', DECODED_LENGTH, 'content-encoding'])
  if (others.length > 0) headers.set('content-encoding', others.join(', '))
  const filter = new ChunkFilter(length, 'plain')
  if (length > 0) return filter
  // A request of length 0 is complete with its head, so the body must be checked before that is sent.
  return {
    bytesMax: LINE_CHARS_MAX,
    whole(body) {
      const result = filter.data(body, 0, body.length, () => true)
      return (typeof result === 'boolean' ? filter.end(() => true) : result) ?? Buffer.alloc(0)
    },
  }
}

class ChunkFilter implements StreamedBody {
  readonly length?: number
  readonly #isPlain: boolean
  #expected: 'size' | 'end of data' | 'trailers' = 'size'
  #line = ''
  /** Bytes of the object that no chunk has announced yet. */
  #unannounced: number
  /** Bytes of the current chunk that are still to come. */
  #missing = 0
  #trailers = 0
  /** The end of the output, which waits for the end of the input. Otherwise the target could store an upload that is refused. */
  #held = ''

  constructor(length: number, output: 'plain' | 'unsigned chunks') {
    this.#unannounced = length
    this.#isPlain = output === 'plain'
    if (this.#isPlain) this.length = length
  }

  data(bytes: Buffer, from: number, to: number, pass: ByteSink): boolean | Reply {
    let mayContinue = true
    const send: ByteSink = (piece, start, end) =>
      (mayContinue = (start === end || pass(piece, start, end)) && mayContinue)
    for (let at = from; at < to;) {
      if (this.#missing > 0) {
        const end = Math.min(to, at + this.#missing)
        this.#missing -= end - at
        const isLast = this.#isPlain && this.#missing === 0 && this.#unannounced === 0
        if (isLast) this.#held = bytes.toString('latin1', end - 1, end)
        send(bytes, at, isLast ? end - 1 : end)
        at = end
        continue
      }
      const byte = bytes[at++] ?? 0
      const result = byte === LF ? this.#endLine() : void (this.#line += String.fromCharCode(byte))
      if (this.#line.length > LINE_CHARS_MAX) return MALFORMED
      if (typeof result === 'object') return result
      if (result && !this.#isPlain) send(Buffer.from(result), 0, result.length)
    }
    return mayContinue
  }

  end(pass: ByteSink): Reply | undefined {
    if (this.#expected !== 'trailers' || this.#line !== '') return INCOMPLETE
    const rest = this.#isPlain ? this.#held : `0\r\n${this.#held}\r\n`
    pass(Buffer.from(rest, 'latin1'), 0, rest.length)
    return undefined
  }

  /** Returns the framing that replaces the line in unsigned chunks. */
  #endLine(): string | Reply {
    const line = this.#line.trimEnd()
    this.#line = ''
    if (this.#expected === 'end of data') {
      this.#expected = 'size'
      return line === '' ? '\r\n' : MALFORMED
    }
    if (this.#expected === 'trailers') {
      if (++this.#trailers > TRAILERS_MAX || (this.#isPlain && line !== '')) return MALFORMED
      if (line !== '' && !/^x-amz-trailer-signature:/i.test(line)) this.#held += `${line}\r\n`
      return ''
    }
    const size = Number.parseInt(/^([\da-f]{1,12})(?:;|$)/i.exec(line)?.[1] ?? '', 16)
    if (Number.isNaN(size)) return MALFORMED
    if (size === 0 ? this.#unannounced > 0 : size > this.#unannounced) return WRONG_LENGTH
    this.#unannounced -= size
    this.#missing = size
    this.#expected = size === 0 ? 'trailers' : 'end of data'
    return size === 0 ? '' : `${size.toString(16)}\r\n`
  }
}
