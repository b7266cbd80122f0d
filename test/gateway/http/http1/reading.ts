import { USUAL_BOUNDS, type Refusal } from '#gateway/http/http1/head-bounds.ts'
import { BODY, BodyReader } from '#gateway/http/body-reader.ts'
import type { Fields } from '#gateway/http/http1/fields.ts'
import { HostCache } from '#gateway/downstream/host-cache.ts'
import { isRefusal, readTargetFor } from '#gateway/downstream/request-target.ts'
import { HeadReader, MORE, REFUSED } from '#gateway/http/http1/head-reader.ts'
import { RequestHead } from '#gateway/http/http1/request-head.ts'
import { ResponseHead, type ResponseFault } from '#gateway/http/response-head.ts'

/** A parsed message. */
export type ReadMessage = {
  /** `GET /path 1` or `200 1`: the content of the start line. */
  readonly line: string
  readonly fields: readonly (readonly [name: string, value: string])[]
  readonly body: string
  readonly trailers: readonly (readonly [name: string, value: string])[]
}

/** Errors in requests have a code. Some errors in responses have none. */
type Refused = Partial<Pick<Refusal, 'code'>> & ResponseFault

/** The result of reading a byte stream: complete messages, and how it ended. */
export type Reading = {
  readonly messages: readonly ReadMessage[]
  /** `refused`: an error with code and reason. `more`: the last message is incomplete. `end`: nothing is left. */
  readonly outcome: 'end' | 'more' | 'refused'
  readonly refusal: Refused | null
}

/** Reads consecutive requests from pieces, as a connection does. */
export function readRequests(pieces: readonly Buffer[]): Reading {
  const head = new RequestHead(USUAL_BOUNDS)
  const hostCache = new HostCache('192.0.2.1')
  return new StreamReader(head, {
    line: () => `${head.method} ${head.target} ${head.minor}`,
    refused: () => {
      const target = readTargetFor(head.method, head, 'http', hostCache)
      return isRefusal(target) ? target : null
    },
    begin: (body) => {
      if (head.bodyLength === null) body.beginChunks()
      else body.beginLength(head.bodyLength)
    },
  }).read(pieces)
}

/** Reads responses to requests with a method from pieces. */
export function readResponses(method: string, pieces: readonly Buffer[]): Reading {
  const head = new ResponseHead()
  return new StreamReader(head, {
    line: () => `${head.status} ${head.minor}`,
    refused: () => null,
    begin: (body) => {
      const end = head.bodyEnd(method)
      if (end === 'chunks') body.beginChunks()
      else if (end === 'close') body.beginClose()
      else body.beginLength(end === 'length' ? (head.framing.contentLength ?? 0) : 0)
    },
  }).read(pieces)
}

type Kind = {
  readonly line: () => string
  readonly refused: () => Refusal | null
  readonly begin: (body: BodyReader) => void
}

class StreamReader {
  readonly #head: RequestHead | ResponseHead
  readonly #kind: Kind
  readonly #reader: HeadReader<ResponseFault>
  readonly #body = new BodyReader()
  readonly #messages: ReadMessage[] = []
  #isInBody = false
  #text = ''
  #refusal: Refused | null = null

  constructor(head: RequestHead | ResponseHead, kind: Kind) {
    this.#head = head
    this.#kind = kind
    this.#reader = new HeadReader(head)
  }

  read(pieces: readonly Buffer[]): Reading {
    for (const piece of pieces) {
      if (this.#refusal === null) this.#take(piece)
    }
    const isOpen = this.#isInBody ? !this.#body.endsWithConnection : this.#reader.isPartial
    if (this.#isInBody && !isOpen) this.#finish()
    const outcome = this.#refusal !== null ? 'refused' : isOpen ? 'more' : 'end'
    return { messages: this.#messages, outcome, refusal: this.#refusal }
  }

  #take(piece: Buffer): void {
    for (let at = 0; at < piece.length;) {
      if (!this.#isInBody) {
        const next = this.#reader.read(piece, at, piece.length)
        if (next === MORE) return
        if (next === REFUSED) {
          this.#refusal = this.#head.refusal
          return
        }
        at = next
        this.#refusal = this.#kind.refused()
        if (this.#refusal !== null) return
        this.#isInBody = true
        this.#text = ''
        this.#kind.begin(this.#body)
      }
      for (;;) {
        const event = this.#body.next(piece, at, piece.length)
        at = this.#body.at
        if (event === BODY.PIECE) {
          this.#text += piece.toString('latin1', this.#body.start, this.#body.end)
        } else if (event === BODY.END) {
          this.#finish()
          break
        } else if (event === BODY.MORE) {
          return
        } else {
          this.#refusal = this.#body.refusal
          return
        }
      }
    }
  }

  #finish(): void {
    const { trailers } = this.#body
    this.#messages.push({
      line: this.#kind.line(),
      fields: pairsOf(this.#head.fields),
      body: this.#text,
      trailers: trailers === null ? [] : pairsOf(trailers),
    })
    this.#isInBody = false
    this.#reader.reset()
  }
}

function pairsOf(fields: Fields): [string, string][] {
  return Array.from({ length: fields.count }, (_, i) => [fields.nameAt(i), fields.valueAt(i)])
}

/** Splits bytes at the given positions. */
export function split(bytes: Buffer, places: readonly number[]): Buffer[] {
  const cuts = [...new Set(places.map((place) => place % (bytes.length + 1)))].sort((a, b) => a - b)
  const pieces: Buffer[] = []
  let from = 0
  for (const cut of [...cuts, bytes.length]) {
    if (cut > from) pieces.push(bytes.subarray(from, cut))
    from = cut
  }
  return pieces
}

/** Splits bytes into single ones. */
export function bytewise(bytes: Buffer): Buffer[] {
  return Array.from({ length: bytes.length }, (_, at) => bytes.subarray(at, at + 1))
}
