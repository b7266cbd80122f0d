import {
  HttpHeaders,
  NO_HEADERS,
  recordRefusal,
  type ReadonlyHeaders,
  type Reply,
  type RequestContext,
} from 'raftway/plugin'
import type { ResponseHandler, ResponseWriter } from 'raftway/routing'
import { editHeaders } from './edits.ts'
import { toPairs, plainBody } from './message.ts'
import { isAbandoned, type RouteScript } from './route-script.ts'

const RESPONSE = ['responseHead', 'responseBody'] as const

type Head = {
  readonly status: number
  readonly headers: ReadonlyHeaders
  readonly length: number | null
}

type BodyEnd = { readonly isFinal: boolean; readonly trailers: ReadonlyHeaders | undefined }

type Dependencies = {
  readonly script: RouteScript
  readonly context: RequestContext
  readonly owner: ResponseHandler
  /** Where the response goes. */
  readonly out: ResponseWriter
}

/** A response that a script may change. It is held back until the script has finished. */
export class ScriptedResponse implements ResponseWriter {
  readonly #script: RouteScript
  readonly #context: RequestContext
  readonly #owner: ResponseHandler
  readonly #out: ResponseWriter
  #head: Head = { status: 0, headers: NO_HEADERS, length: null }
  /** The script wants the whole body. */
  #isGathering = false
  #pieces: Buffer[] = []
  #bytes = 0
  /** `closed`: nothing more may be sent. */
  #phase: 'held' | 'open' | 'closed' = 'held'
  /** How the response ended while it was held. Null: it has not. */
  #end: BodyEnd | null = null

  constructor({ script, context, owner, out }: Dependencies) {
    this.#script = script
    this.#context = context
    this.#owner = owner
    this.#out = out
  }

  start(status: number, headers: ReadonlyHeaders, length: number | null): void {
    this.#head = { status, headers, length }
    const hasBody = status !== 204 && status !== 304 && length !== 0
    const isRead = this.#script.bodies.readsResponse(headers.get('content-type') ?? '')
    const isChanged = hasBody && isRead && !this.#context.isGrpc && this.#script.has('responseBody')
    const isHead = this.#context.exchange.method === 'HEAD'
    // The length is unknown without the new body.
    if (isChanged && isHead) this.#head = { status, headers, length: null }
    this.#isGathering = isChanged && !isHead
    if (!this.#isGathering) void this.#run(null)
  }

  write(bytes: Buffer, from: number, to: number): boolean {
    if (this.#phase === 'open') return this.#out.write(bytes, from, to)
    if (this.#phase === 'closed') return true
    this.#bytes += to - from
    if (this.#isGathering && this.#bytes > this.#script.bodies.bytesMax) {
      this.#phase = 'closed'
      this.#owner.onRefused(this.#script.bodies.responseTooLarge, false)
      return true
    }
    this.#pieces.push(Buffer.from(bytes.subarray(from, to)))
    return this.#isGathering
  }

  flush(): void {
    if (this.#phase === 'open') this.#out.flush()
  }

  endResponse(trailers: ReadonlyHeaders): void {
    if (this.#phase === 'open') this.#out.endResponse(trailers)
    else this.#hold({ isFinal: false, trailers })
  }

  end(trailers?: ReadonlyHeaders): void {
    if (this.#phase === 'open') this.#out.end(trailers)
    else this.#hold({ isFinal: true, trailers: trailers ?? this.#end?.trailers })
  }

  abort(): void {
    this.#phase = 'closed'
    this.#out.abort()
  }

  withdraw(): boolean {
    if (!this.#isGathering || this.#end !== null) return false
    this.#phase = 'closed'
    return true
  }

  #hold(end: BodyEnd): void {
    const isFirst = this.#end === null
    this.#end = end
    if (isFirst && this.#isGathering) void this.#run(Buffer.concat(this.#pieces))
  }

  /** Never rejects. */
  async #run(body: Buffer | null): Promise<void> {
    const { status, headers, length } = this.#head
    const response = { status, headers: toPairs(headers) }
    const hasLeft = (): boolean => this.#phase === 'closed' || isAbandoned(this.#context)
    const changed =
      body === null
        ? await this.#script.call(this.#context, ['responseHead'], { response, hasLeft })
        : await this.#script.call(this.#context, RESPONSE, {
            response,
            hasLeft,
            body: await plainBody(body, headers, this.#script.bodies.bytesMax),
          })
    if (this.#phase === 'closed') return
    if (changed.reply !== null) {
      this.#replace(changed.reply)
      return
    }
    if (body !== null) this.#pieces = [changed.body === null ? body : Buffer.from(changed.body)]
    const edited = new HttpHeaders(headers)
    editHeaders(edited, changed.changes.headers, changed.body)
    this.#open({
      status,
      headers: edited,
      length: body === null ? length : (this.#pieces[0]?.length ?? 0),
    })
  }

  #replace(reply: Reply): void {
    // If the target is still sending, its call must be aborted too.
    if (this.#end === null) {
      this.#phase = 'closed'
      this.#owner.onRefused(reply, false)
      return
    }
    const { status, headers, body } = recordRefusal(this.#context, reply)
    this.#pieces = [body]
    // The target's trailers would override the error's grpc-status.
    this.#end = { ...this.#end, trailers: NO_HEADERS }
    this.#open({ status, headers, length: body.length })
  }

  #open({ status, headers, length }: Head): void {
    this.#phase = 'open'
    this.#out.start(status, headers, length)
    let mayContinue = true
    for (const piece of this.#pieces) mayContinue = this.#out.write(piece, 0, piece.length)
    this.#pieces = []
    if (this.#end?.isFinal === true) this.#out.end(this.#end.trailers)
    else if (this.#end !== null) this.#out.endResponse(this.#end.trailers ?? NO_HEADERS)
    else {
      this.#out.flush()
      // The target was paused while the script ran.
      if (mayContinue) this.#owner.onDrain()
    }
  }
}
