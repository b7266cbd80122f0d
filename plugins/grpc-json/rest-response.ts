import { unescape } from 'node:querystring'
import type { DescField } from '@bufbuild/protobuf'
import { decompressSync, getOwnMember, workScale, type BodyRules } from 'raftway/content'
import { GRPC_STATUSES } from 'raftway/http'
import {
  encodeHeaderValue,
  HttpHeaders,
  NO_HEADERS,
  withReason,
  type PluginSite,
  type ReadonlyHeaders,
  type Reply,
  type RequestContext,
} from 'raftway/plugin'
import type { ResponseHandler, ResponseWriter } from 'raftway/routing'
import { describeError } from 'raftway/util'
import { Budget, BudgetExceeded } from './budget.ts'
import { ownError } from './error-messages.ts'
import { isHttpBody, nestedMessage } from './fields.ts'
import { writeDetails, writeJson, type WriteOptions } from './json-writer.ts'
import { chargeForMessage } from './message-cost.ts'
import { MessageReader, type GrpcMessage } from './message-reader.ts'
import type { Binding } from './rules.ts'
import { protobuf } from './library.ts'

const { fromBinary } = protobuf()

/** What the responses of a route share. */
export type ResponseRules = Pick<PluginSite, 'schedule'> & {
  readonly limits: BodyRules
  readonly json: WriteOptions
  /** Errors have Google's form, and a stream is one JSON array. */
  readonly isGoogle: boolean
}

type Dependencies = {
  readonly context: RequestContext
  readonly binding: Binding
  readonly owner: ResponseHandler
  readonly out: ResponseWriter
}

/** A converted message. */
type Content = { readonly contentType: string; readonly bytes: Buffer }

/** The HTTP status for each gRPC status (google/rpc/code.proto). */
const HTTP_STATUSES = [
  200, 499, 500, 400, 504, 404, 409, 403, 429, 400, 409, 400, 501, 500, 503, 500, 401,
]
const UNKNOWN = 2
const JSON_TYPE = 'application/json'
const LINES_TYPE = 'application/x-ndjson'
const BYTES_TYPE = 'application/octet-stream'
const NO_BYTES = Buffer.alloc(0)
const OF_GRPC = [
  'content-type',
  'grpc-accept-encoding',
  'grpc-encoding',
  'grpc-message',
  'grpc-status',
  'grpc-status-details-bin',
  'trailer',
]

/**
 * Converts the response of a gRPC call. Holds back the head until the first message of a stream, and until the end of any other call,
 * so that a failure gets its HTTP status.
 */
export class RestResponse implements ResponseWriter {
  readonly #dependencies: Dependencies
  readonly #rules: ResponseRules
  readonly #messages: MessageReader
  readonly #isStream: boolean
  readonly #isRaw: boolean
  readonly #isArray: boolean
  #head = NO_HEADERS
  /** Null until the target has ended the call. */
  #trailers: ReadonlyHeaders | null = null
  /** The only message of a call that is not a stream. */
  #content: Content | null = null
  #phase: 'holding' | 'streaming' | 'over' = 'holding'
  /** A message waits for its turn. */
  #isWaiting = false

  constructor(dependencies: Dependencies, rules: ResponseRules) {
    const { method, responseBody } = dependencies.binding
    const field = responseBody.at(-1)
    this.#dependencies = dependencies
    this.#rules = rules
    this.#messages = new MessageReader(rules.limits.bytesMax)
    this.#isStream = method.proto.serverStreaming
    this.#isRaw = isHttpBody(field === undefined ? method.output : nestedMessage(field))
    this.#isArray = rules.isGoogle && this.#isStream && !this.#isRaw
  }

  start(_status: number, headers: ReadonlyHeaders): void {
    this.#head = headers
  }

  write(bytes: Buffer, from: number, to: number): boolean {
    if (this.#phase === 'over') return true
    // The record counts the bytes that the client gets.
    this.#dependencies.context.response.bytes -= to - from
    this.#messages.add(bytes.subarray(from, to))
    return this.#convertAll()
  }

  flush(): void {
    if (this.#phase === 'streaming') this.#dependencies.out.flush()
  }

  endResponse(trailers: ReadonlyHeaders): void {
    this.end(trailers)
  }

  end(trailers = NO_HEADERS): void {
    this.#trailers ??= trailers
    this.#convertAll()
  }

  abort(): void {
    this.#phase = 'over'
    this.#dependencies.out.abort()
  }

  withdraw(): boolean {
    if (this.#phase !== 'holding') return false
    this.#phase = 'over'
    return true
  }

  /** Converts the complete messages, and ends the response after the last. Returns whether the target may send more. */
  #convertAll(): boolean {
    let hasRoom = true
    while (this.#phase !== 'over' && !this.#isWaiting) {
      const message = this.#messages.next()
      if (message === null) {
        if (this.#trailers !== null) this.#finish(this.#trailers)
        return hasRoom
      }
      const result = this.#convertInTurn(message)
      if (result instanceof Promise) {
        this.#isWaiting = true
        // The promise never rejects.
        void result.then((later) => this.#resume(later))
      } else hasRoom = this.#deliver(result)
    }
    return !this.#isWaiting
  }

  #resume(result: Content | Reply): void {
    const { context, owner } = this.#dependencies
    this.#isWaiting = false
    if (this.#phase === 'over') return
    // The client has disconnected.
    if (context.response.status === 0) return this.abort()
    const hadRoom = this.#deliver(result)
    const hasRoom = this.#convertAll()
    this.flush()
    // Otherwise the client's connection calls it, when it has drained.
    if (hadRoom && hasRoom) owner.onDrain()
  }

  #convertInTurn(message: GrpcMessage | 'too large'): Content | Reply | Promise<Content | Reply> {
    const { limits, schedule } = this.#rules
    if (message === 'too large') return limits.responseTooLarge
    if (this.#content !== null) return badResponse('it has several messages, but is not a stream')
    const coding = this.#head.get('grpc-encoding') ?? ''
    const isKnown = coding === 'gzip' || coding === 'deflate' || coding === 'zstd'
    if (message.isCompressed && !isKnown) return badResponse('its grpc-encoding is unsupported')
    const bytes = message.isCompressed
      ? decompressSync(message.bytes, coding, limits.bytesMax)
      : message.bytes
    if (bytes === null)
      return badResponse('a compressed message is damaged, or exceeds bodyBytesMax')
    return schedule(this.#dependencies.context, bytes.length, () => this.#convert(bytes))
  }

  #convert(bytes: Buffer): Content | Reply {
    const { method, responseBody } = this.#dependencies.binding
    const { limits, json: options } = this.#rules
    try {
      const budget = new Budget(workScale(bytes.length, limits.bytesMax))
      chargeForMessage(method.output, bytes, options, budget)
      const message = fromBinary(method.output, bytes)
      if (this.#isRaw)
        return readHttpBody(
          responseBody.reduce<unknown>((part, field) => readField(part, field), message),
        )
      const json = JSON.stringify(writeJson(method.output, message, responseBody, options))
      if (this.#isArray)
        return {
          contentType: JSON_TYPE,
          bytes: Buffer.from((this.#phase === 'holding' ? '[' : ',\n') + json),
        }
      return this.#isStream
        ? { contentType: LINES_TYPE, bytes: Buffer.from(`{"result":${json}}\n`) }
        : { contentType: JSON_TYPE, bytes: Buffer.from(json) }
    } catch (error) {
      if (error instanceof BudgetExceeded)
        return withReason(
          limits.responseTooLarge,
          `the gRPC response ${error.message}. Return fewer items, or raise bodyBytesMax`,
        )
      return badResponse(`${describeError(error)}. The descriptors may be out of date`)
    }
  }

  /** Returns whether the client can accept more. */
  #deliver(result: Content | Reply): boolean {
    if ('status' in result) this.#refuse(result)
    else if (!this.#isStream) this.#content = result
    else {
      if (this.#phase === 'holding') this.#startResponse(200, result.contentType, null, NO_HEADERS)
      this.#phase = 'streaming'
      return this.#send(result.bytes)
    }
    return true
  }

  #finish(trailers: ReadonlyHeaders): void {
    // An error without messages may be a single head (gRPC over HTTP/2, Trailers-Only).
    const ending = trailers.has('grpc-status') ? trailers : this.#head
    const given = ending.get('grpc-status') ?? ''
    if (given === '') return this.#refuse(badResponse('it has no grpc-status'))
    const code = Number(given) in HTTP_STATUSES ? Number(given) : UNKNOWN
    if (code !== 0) return this.#fail(code, ending, trailers)
    if (!this.#messages.isEmpty) return this.#refuse(badResponse('it ends within a message'))
    if (this.#phase === 'streaming') return this.#endStream(trailers)
    if (this.#isArray)
      return this.#sendWhole(200, { contentType: JSON_TYPE, bytes: Buffer.from('[]') }, trailers)
    const emptyType = this.#isRaw ? BYTES_TYPE : LINES_TYPE
    const content = this.#isStream ? { contentType: emptyType, bytes: NO_BYTES } : this.#content
    if (content === null) return this.#refuse(badResponse('it has no message'))
    this.#sendWhole(200, content, trailers)
  }

  #fail(code: number, ending: ReadonlyHeaders, trailers: ReadonlyHeaders): void {
    // A file has no place for an error.
    if (this.#phase === 'streaming' && this.#isRaw) return this.abort()
    const { isGoogle } = this.#rules
    const error = JSON.stringify({
      ...(isGoogle ? { code: HTTP_STATUSES[code], status: GRPC_STATUSES[code]?.name } : { code }),
      message: unescape(ending.get('grpc-message') ?? ''),
      details: writeDetails(ending.get('grpc-status-details-bin') ?? '', this.#rules.json),
    })
    if (this.#phase === 'holding') {
      const content = {
        contentType: JSON_TYPE,
        bytes: Buffer.from(isGoogle ? `{"error":${error}}` : error),
      }
      return this.#sendWhole(HTTP_STATUSES[code] ?? 500, content, trailers)
    }
    this.#send(Buffer.from(`${this.#isArray ? ',' : ''}{"error":${error}}\n`))
    this.#endStream(trailers)
  }

  #refuse(reply: Reply): void {
    const isStarted = this.#phase === 'streaming'
    this.#phase = 'over'
    this.#dependencies.owner.onRefused(reply, isStarted)
  }

  #sendWhole(status: number, { contentType, bytes }: Content, trailers: ReadonlyHeaders): void {
    this.#phase = 'over'
    this.#startResponse(status, contentType, bytes.length, trailers)
    this.#send(bytes)
    this.#dependencies.out.end()
  }

  #endStream(trailers: ReadonlyHeaders): void {
    const { context, out } = this.#dependencies
    this.#phase = 'over'
    if (this.#isArray) this.#send(Buffer.from(']'))
    // Many clients of HTTP/1.1 cannot read trailers.
    out.end(context.exchange.protocol === 'HTTP/2' ? trailers.omit(OF_GRPC) : NO_HEADERS)
  }

  #startResponse(
    status: number,
    contentType: string,
    length: number | null,
    trailers: ReadonlyHeaders,
  ): void {
    const { context, out } = this.#dependencies
    const added = new HttpHeaders({ 'Content-Type': contentType })
    // With the prefix, a trailer cannot contradict a header that plugins have set.
    for (const [name, value] of trailers.rawEntries())
      if (!OF_GRPC.includes(name.toLowerCase())) added.append(`Grpc-Trailer-${name}`, value)
    context.response.status = status
    out.start(status, added.concat(this.#head.omit(OF_GRPC)), length)
  }

  #send(bytes: Buffer): boolean {
    const { context, out } = this.#dependencies
    if (bytes.length === 0 || context.exchange.method === 'HEAD') return true
    context.response.bytes += bytes.length
    return out.write(bytes, 0, bytes.length)
  }
}

function badResponse(reason: string): Reply {
  const reply = ownError('UPSTREAM_BAD_RESPONSE.grpc')
  return withReason(reply, `the gRPC response cannot be converted: ${reason}`)
}

function readField(message: unknown, { localName, oneof }: DescField): unknown {
  if (oneof === undefined) return getOwnMember(message, localName)
  const chosen = getOwnMember(message, oneof.localName)
  return getOwnMember(chosen, 'case') === localName ? getOwnMember(chosen, 'value') : undefined
}

function readHttpBody(message: unknown): Content {
  const type = getOwnMember(message, 'contentType')
  const data = getOwnMember(message, 'data')
  return {
    contentType: typeof type === 'string' && type !== '' ? encodeHeaderValue(type) : BYTES_TYPE,
    bytes: data instanceof Uint8Array ? Buffer.from(data) : NO_BYTES,
  }
}
