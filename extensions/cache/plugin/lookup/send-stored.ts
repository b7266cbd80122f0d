import { headerReader } from 'raftway/http'
import { HttpHeaders, type ReadonlyHeaders, type Reply, type RequestContext } from 'raftway/plugin'
import type { CutOff, ResponseHandler, ResponseWriter } from 'raftway/routing'
import { applyConditions, notModifiedHeaders } from '../policy/conditions.ts'
import { ageSeconds } from '../policy/reuse.ts'
import type { LookupRequest } from './lookup-request.ts'
import type { Outcome } from './follower.ts'
import { FileSender } from './send-file.ts'
import type { Body } from './stored-body.ts'
import type { StoredHead } from './stored-entry.ts'

const CACHE_STATUS: Readonly<Record<Outcome, ReadonlyHeaders>> = {
  hit: new HttpHeaders({ 'Cache-Status': 'raftway; hit' }),
  stale: new HttpHeaders({ 'Cache-Status': 'raftway; hit; detail=stale' }),
  validated: new HttpHeaders({ 'Cache-Status': 'raftway; fwd=stale; fwd-status=304' }),
}

type SendOptions = {
  readonly outcome: Outcome
  readonly nowMs: number
  /** The body is no longer needed. */
  readonly release: () => void
  /** The body's file is missing, and nothing was sent. The request must be forwarded. */
  readonly onGone: (file: number) => void
}

/** Serves a stored response, applying the request's conditions and range. */
export function sendStored(
  lookup: LookupRequest,
  head: StoredHead,
  body: Body,
  how: SendOptions,
): void {
  const { context, forwarder } = lookup
  const { rules } = head
  const isValidated = how.outcome === 'validated' || rules.withheld === ''
  const given = isValidated ? head.headers : head.headers.omit(rules.withheld.split(','))
  const part = partFor(lookup, head, given, 'file' in body ? body.length : body.to - body.from)
  const { from, status, to } = part
  const begin = (owner: ResponseHandler): ResponseWriter => {
    const headers = new HttpHeaders(part.headers)
    headers.append('Age', String(ageSeconds(rules, how.nowMs)))
    headers.appendAll(CACHE_STATUS[how.outcome])
    return forwarder.start(context, owner, {
      status,
      headers,
      length: status === 304 || status === 204 ? null : to - from,
      hasAddresses: head.hasAddresses,
      receivedHeaders: head.headers,
    })
  }
  const hasBody = to > from && context.exchange.method !== 'HEAD'
  if (hasBody && 'file' in body) {
    how.release()
    const onGone = (): void => how.onGone(body.file)
    FileSender.send(lookup, { path: body.path, length: body.length, from, to, begin, onGone })
    return
  }
  if (hasBody) context.response.bytes += to - from
  const owner = new ServedResponse(context)
  const writer = begin(owner)
  owner.writer = writer
  if (hasBody && 'bytes' in body) writer.write(body.bytes, body.from + from, body.from + to)
  how.release()
  if (owner.refusal !== null) return forwarder.reply(context, owner.refusal)
  if (owner.isBroken) return forwarder.ended(context)
  // Count first: a client that has the response must find it in the metrics.
  forwarder.ended(context, writer)
  writer.end()
}

/** The part of a stored response that a client receives: `headers`, and the body bytes `[from, to)`. */
type Part = {
  readonly status: number
  readonly headers: ReadonlyHeaders
  readonly from: number
  readonly to: number
}

function partFor(
  { isPlain, request }: LookupRequest,
  { headers: stored, rules, status }: StoredHead,
  headers: ReadonlyHeaders,
  bodyBytes: number,
): Part {
  const whole = { status, headers, from: 0, to: bodyBytes }
  if (isPlain) return whole
  const response = applyConditions(request, { rules, status, get: headerReader(stored), bodyBytes })
  if (response.type === 'whole') return whole
  if (response.type === 'not-modified') {
    return { status: 304, headers: notModifiedHeaders(headers), from: 0, to: 0 }
  }
  if (response.type === 'no-such-part') {
    const range = { 'Content-Range': `bytes */${bodyBytes}` }
    return { status: 416, headers: notModifiedHeaders(headers).concat(range), from: 0, to: 0 }
  }
  const { from, to } = response
  const range = { 'Content-Range': `bytes ${from}-${to - 1}/${bodyBytes}` }
  return { status: 206, headers: headers.concat(range), from, to }
}

/** Owns a stored response while plugins are still sending it. */
class ServedResponse implements ResponseHandler {
  /** The reply of a plugin that refused the body before anything was sent. */
  refusal: Reply | null = null
  isBroken = false
  writer: ResponseWriter | null = null
  readonly #context: RequestContext

  constructor(context: RequestContext) {
    this.#context = context
  }

  onRefused(reply: Reply, isStarted: boolean): void {
    if (isStarted) this.#breakOff(reply.code)
    else this.refusal = reply
  }

  onCutOff(code: CutOff): void {
    this.#breakOff(code)
  }

  #breakOff(code: Reply['code']): void {
    this.isBroken = true
    this.#context.code ??= code
    ;(this.writer ?? this.#context.exchange).abort()
  }

  onBodyData(): boolean {
    return true
  }

  onBodyEnd(): void {}

  onBodyPause(): void {}

  onDrain(): void {}

  onAbort(): void {}
}
