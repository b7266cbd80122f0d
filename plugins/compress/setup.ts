import { decompressIfSmall } from 'raftway/content'
import {
  isRpc,
  isSignedForTarget,
  parseAcceptEncoding,
  typeMatcher,
  type Coding,
} from 'raftway/http'
import {
  NO_HEADERS,
  type HttpHeaders,
  type ReadonlyHeaders,
  type Reply,
  type RequestContext,
  type Setup,
} from 'raftway/plugin'
import type { ResponseWriter } from 'raftway/routing'
import { targetTags } from './entity-tags.ts'
import { COMPRESSED_AT_ONCE_BYTES_MAX, compressor, compressWhole, decompressor } from './codecs.ts'
import { CodedBody, type BodyWriter, type ResponseParts } from './coded-body.ts'
import {
  changedTrailers,
  planResponse,
  type PlanFacts,
  type PlanRules,
  type ResponsePlan,
} from './response-plan.ts'
import { accepts } from './preferred-coding.ts'
import type plugin from './plugin.ts'

const BYTES_MIN = 1_000
const TYPES: readonly string[] = [
  'text/*',
  'application/json',
  'application/*+json',
  'application/x-ndjson',
  'application/ndjson',
  'application/jsonl',
  'application/json-seq',
  'application/javascript',
  'application/xml',
  'application/*+xml',
  'application/wasm',
  'image/svg+xml',
]

/** Compresses responses after all body filters. */
export const setup: Setup<typeof plugin> = ({ types, bytesMin = BYTES_MIN }, { addTime }) => {
  const rules = { isCompressible: compressibleTypes(types), bytesMin }
  return {
    effects: { compresses: rules.isCompressible },
    requestHead(context) {
      if (context.exchange.wantsUpgrade || context.isGrpc || isSignedForTarget(context)) return
      restoreTags(context)
    },
    responseWriter: (context, owner, out) =>
      getsGrpc(context) || context.response.isLive || isSignedForTarget(context)
        ? out
        : new CompressedResponse(context, { owner, out, addTime }, rules),
    ownResponse: (context, reply) =>
      getsGrpc(context) ? reply : compressedReply(context, reply, rules),
  }
}

/** Whether the client receives gRPC messages. Another plugin may translate them for a client that is not an RPC client. */
function getsGrpc({ exchange, isGrpc }: RequestContext): boolean {
  return isGrpc && isRpc(exchange)
}

/** Restores the target's original entity tags in the request. */
function restoreTags({ exchange, request: { headers } }: RequestContext): void {
  const ifMatch = exchange.header('if-match')
  if (ifMatch !== undefined) restore(headers, 'If-Match', ifMatch, () => true)
  const ifNoneMatch = exchange.header('if-none-match')
  if (ifNoneMatch === undefined) return
  const given = exchange.header('accept-encoding')
  const accepted = given === undefined ? null : parseAcceptEncoding(given)
  // A shared cache may send the tags of all its copies. A 304 must not choose one that this client cannot read.
  restore(
    headers,
    'If-None-Match',
    ifNoneMatch,
    (coding) => accepted === null || coding === 'identity' || accepts(accepted, coding),
  )
}

function restore(
  headers: HttpHeaders,
  name: string,
  value: string,
  isMeant: (coding: string) => boolean,
): void {
  const restored = targetTags(value, isMeant)
  if (restored !== value) headers.set(name, restored)
}

/** Returns the test for the content types that `compress` compresses with these `types`. gRPC has its own compression. */
function compressibleTypes(types = TYPES): (contentType: string) => boolean {
  const isListed = typeMatcher(types)
  return (type) => isListed(type) && !/^application\/grpc/i.test(type)
}

/**
 * Compresses a response for its client, or decompresses it if the client does not accept the target's coding. A small body is
 * buffered: compressing it in one call costs less than a stream, and the client gets its length. A body that arrives in pieces is
 * streamed.
 */
class CompressedResponse implements ResponseWriter {
  readonly #context: RequestContext
  readonly #parts: ResponseParts
  readonly #rules: PlanRules
  /** Null until the response starts, and if it is not compressed. */
  #plan: Extract<ResponsePlan, { type: 'compress' }> | null = null
  #status = 0
  #length: number | null = null
  /** The client receives a different body than the target sent. */
  #isChanged = false
  /** Null until the head is sent. */
  #body: BodyWriter | null = null
  #pieces: Buffer[] = []
  #pieceBytes = 0
  /** The result for a body that arrived in one piece, which then needs no copy. */
  #compressed: Buffer | null = null

  constructor(context: RequestContext, parts: ResponseParts, rules: PlanRules) {
    this.#context = context
    this.#parts = parts
    this.#rules = rules
  }

  start(status: number, headers: ReadonlyHeaders, length: number | null): void {
    const { exchange } = this.#context
    const { out } = this.#parts
    const plan = planResponse(
      { status, headers, length, ...readPreferences(this.#context) },
      this.#rules,
    )
    if (plan.type === 'compress' && exchange.method !== 'HEAD') {
      this.#plan = plan
      this.#status = status
      this.#length = length
      return
    }
    this.#isChanged = plan.type !== 'keep'
    out.start(status, plan.headers, plan.type === 'keep' ? length : null)
    this.#body =
      plan.type === 'decompress' && exchange.method !== 'HEAD'
        ? new CodedBody(this.#context, this.#parts, {
            open: () => decompressor(plan.coding),
            whole: (body) => decompressIfSmall(body, plan.coding),
          })
        : out
  }

  write(bytes: Buffer, from: number, to: number): boolean {
    if (this.#body !== null) return this.#body.write(bytes, from, to)
    const piece = bytes.subarray(from, to)
    const isWhole = piece.length === this.#length && this.#pieceBytes === 0
    if (isWhole && piece.length <= COMPRESSED_AT_ONCE_BYTES_MAX && this.#plan !== null) {
      this.#compressed = compressWhole(this.#plan.coding, piece)
      return true
    }
    this.#pieces.push(Buffer.from(piece))
    this.#pieceBytes += to - from
    if (this.#pieceBytes > COMPRESSED_AT_ONCE_BYTES_MAX) this.#stream()
    return true
  }

  flush(): void {
    // Clients of event streams wait for the head. Others can wait for the first bytes of the body.
    if (this.#body === null && (this.#pieceBytes > 0 || this.#length === null)) this.#stream()
    this.#body?.flush()
  }

  endResponse(trailers: ReadonlyHeaders): void {
    this.#finish(trailers).endResponse(this.#isChanged ? changedTrailers(trailers) : trailers)
  }

  end(trailers = NO_HEADERS): void {
    this.#finish(trailers).end(this.#isChanged ? changedTrailers(trailers) : trailers)
  }

  abort(): void {
    const { out } = this.#parts
    ;(this.#body ?? out).abort()
  }

  #stream(): void {
    const { out } = this.#parts
    const plan = this.#plan
    if (plan === null) return
    this.#isChanged = true
    out.start(this.#status, plan.headers, null)
    out.flush()
    const body = new CodedBody(this.#context, this.#parts, { open: () => compressor(plan.coding) })
    for (const piece of this.#pieces) body.write(piece, 0, piece.length)
    this.#pieces = []
    this.#body = body
  }

  /** Sends a body that is complete and small. Returns the writer to end. */
  #finish(trailers: ReadonlyHeaders): BodyWriter {
    const { out } = this.#parts
    const plan = this.#plan
    if (this.#body !== null || plan === null) return this.#body ?? out
    const isSmall = this.#compressed === null && this.#pieceBytes < this.#rules.bytesMin
    const plain = (): Buffer => Buffer.concat(this.#pieces, this.#pieceBytes)
    const body = isSmall ? plain() : (this.#compressed ?? compressWhole(plan.coding, plain()))
    this.#isChanged = !isSmall
    // Trailers need a body without a length.
    const length = trailers.isEmpty ? body.length : null
    out.start(this.#status, isSmall ? plan.plainHeaders : plan.headers, length)
    out.write(body, 0, body.length)
    this.#body = out
    return out
  }
}

/** Fixed replies and mocks have the same bytes each time, so each is compressed once. */
const COMPRESSED = new WeakMap<Buffer, Map<Coding, Buffer>>()

/** Returns the request's inputs to the response plan. */
function readPreferences({
  exchange,
}: RequestContext): Pick<PlanFacts, 'accepted' | 'ifNoneMatch' | 'isFixed'> {
  const accepted = exchange.header('accept-encoding')
  return {
    accepted: accepted === undefined ? null : parseAcceptEncoding(accepted),
    ifNoneMatch: exchange.header('if-none-match') ?? null,
    isFixed: /\bno-transform\b/i.test(exchange.header('cache-control') ?? ''),
  }
}

/** Compresses a response generated by the gateway. */
function compressedReply(context: RequestContext, reply: Reply, rules: PlanRules): Reply {
  const { body, headers, status } = reply
  const plan = planResponse(
    { status, headers, length: body.length, ...readPreferences(context) },
    rules,
  )
  if (plan.type === 'decompress') return reply
  if (plan.type === 'keep') return { ...reply, headers: plan.headers }
  const known = COMPRESSED.get(body) ?? new Map<Coding, Buffer>()
  COMPRESSED.set(body, known)
  const compressed = known.get(plan.coding) ?? compressWhole(plan.coding, body)
  known.set(plan.coding, compressed)
  return { ...reply, headers: plan.headers, body: compressed }
}
