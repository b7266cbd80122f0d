import {
  without,
  type CutOff,
  type Reply,
  type RequestContext,
  type ResponseHandler,
  type ResponseWriter,
} from '#gateway/plugin.ts'
import { answerFor, notModifiedLines } from '../policy/conditions.ts'
import { readerOf } from '#shared/http1/field-lines.ts'
import { ageSeconds } from '../policy/reuse.ts'
import type { LookupRequest } from './lookup-request.ts'
import type { Outcome } from './follower.ts'
import { FileSender } from './send-file.ts'
import type { Body } from './stored-body.ts'
import type { StoredHead } from './stored-entry.ts'

const STATUS_LINES: Readonly<Record<Outcome, string>> = {
  hit: 'Cache-Status: raftway; hit\r\n',
  stale: 'Cache-Status: raftway; hit; detail=stale\r\n',
  validated: 'Cache-Status: raftway; fwd=stale; fwd-status=304\r\n',
}

type Sending = {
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
  how: Sending,
): void {
  const { context, forwarder } = lookup
  const { rules } = head
  const isValidated = how.outcome === 'validated' || rules.withheld === ''
  const given = isValidated ? head.lines : without(head.lines, rules.withheld.split(','))
  const part = partFor(lookup, head, given, 'file' in body ? body.length : body.to - body.from)
  const { from, status, to } = part
  const begin = (owner: ResponseHandler): ResponseWriter => {
    const about = `Age: ${ageSeconds(rules, how.nowMs)}\r\n${STATUS_LINES[how.outcome]}`
    return forwarder.start(context, owner, {
      status,
      lines: part.lines + about,
      length: status === 304 || status === 204 ? null : to - from,
      hasAddresses: head.hasAddresses,
      get: readerOf(head.lines),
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

/** The part of a stored response that a client receives: `lines`, and the body bytes `[from, to)`. */
type Part = {
  readonly status: number
  readonly lines: string
  readonly from: number
  readonly to: number
}

function partFor(
  { isPlain, request }: LookupRequest,
  { lines: stored, rules, status }: StoredHead,
  lines: string,
  bodyBytes: number,
): Part {
  const whole = { status, lines, from: 0, to: bodyBytes }
  if (isPlain) return whole
  const answer = answerFor(request, { rules, status, get: readerOf(stored), bodyBytes })
  if (answer.type === 'whole') return whole
  if (answer.type === 'not-modified') {
    return { status: 304, lines: notModifiedLines(lines), from: 0, to: 0 }
  }
  if (answer.type === 'no-such-part') {
    const range = `Content-Range: bytes */${bodyBytes}\r\n`
    return { status: 416, lines: notModifiedLines(lines) + range, from: 0, to: 0 }
  }
  const { from, to } = answer
  const range = `Content-Range: bytes ${from}-${to - 1}/${bodyBytes}\r\n`
  return { status: 206, lines: lines + range, from, to }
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
