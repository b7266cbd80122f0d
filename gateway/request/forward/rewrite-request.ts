import type { HttpExchange } from '../../http/exchange.ts'
import { FIELD } from '../../http/http1/field-names.ts'
import { isRequestId, type RequestIds } from '../request-id.ts'
import { VIA, without } from '../../http/hop-by-hop.ts'

/** Gateways that a request may pass through, according to its Via header. More are treated as a loop. @limit Routing */
export const GATEWAY_HOPS_MAX = 10

/** The request header lines for a target, each with its CRLF. `isLoop`: the request has passed too many gateways. */
export type RewrittenHead = {
  readonly lines: string
  readonly requestId: string
  readonly isLoop: boolean
}

/** Begins with the CRLF of the line before it. */
const VIA_LINE = `\r\nVia: ${VIA}\r\n`

/** Lower-case names of the default fields that identify the caller to a target. */
export const IDENTITY_FIELDS = ['x-consumer-name', 'x-consumer-credential', 'x-consumer-roles']

/** Lower-case names of the fields that the gateway adds to every request. */
export const ADDED: ReadonlySet<string> = new Set([
  'x-real-ip',
  'x-forwarded-for',
  'x-forwarded-proto',
  'x-forwarded-host',
  'x-forwarded-port',
  'x-request-id',
  'via',
])

/**
 * The request header lines for the target: the client's end-to-end fields, unchanged and in order, then those that the gateway adds.
 * Omits the lower-case names in `dropped`. Host, Content-Length and Transfer-Encoding are added with the connection.
 */
export function rewriteRequest(
  exchange: HttpExchange,
  ids: Pick<RequestIds, 'next'>,
  dropped: readonly string[] | null,
): RewrittenHead {
  const given = exchange.fields
  let lines = ''
  let via = ''
  let requestId = ''
  let forwardedFor = ''
  // Copies runs of lines, not single lines.
  let run = 0
  const { count } = given
  for (let i = 0; i < count; i++) {
    const id = given.idAt(i)
    // Drop fields here, not from the finished text: that would flatten the joined string.
    const passes =
      id === FIELD.OTHER ||
      id === FIELD.DATE ||
      id === FIELD.TRAILER ||
      (id === FIELD.OF_PROXIES && exchange.isFromProxy)
    if (passes && (dropped === null || !given.isNamed(i, dropped))) continue
    lines += given.lines(run, i)
    run = i + 1
    if (id === FIELD.VIA) via = joined(via, given.valueAt(i))
    else if (id === FIELD.X_FORWARDED_FOR) forwardedFor = joined(forwardedFor, given.valueAt(i))
    else if (id === FIELD.X_REQUEST_ID) requestId = requestId === '' ? given.valueAt(i) : ' '
  }
  lines += given.lines(run, count)
  if (requestId === '' || !isRequestId(requestId)) requestId = ids.next()
  const before = forwardedFor === '' ? 'X-Forwarded-For: ' : `X-Forwarded-For: ${forwardedFor}, `
  lines += before + exchange.forwardedLines
  lines += `X-Request-Id: ${requestId}${via === '' ? VIA_LINE : `\r\nVia: ${via}, ${VIA}\r\n`}`
  if (dropped !== null && dropped !== IDENTITY_FIELDS && dropsAdded(dropped))
    lines = without(lines, dropped)
  return { lines, requestId, isLoop: via !== '' && isLoop(via) }
}

/** Whether a request with this Via header has passed too many gateways. */
export function isLoop(via: string): boolean {
  return via.split(VIA).length > GATEWAY_HOPS_MAX
}

function dropsAdded(dropped: readonly string[]): boolean {
  for (let at = 0; at < dropped.length; at++) if (ADDED.has(dropped[at] ?? '')) return true
  return false
}

function joined(before: string, value: string): string {
  return before === '' ? value : `${before}, ${value}`
}
