import { FIELD } from '../../http/http1/field-names.ts'
import type { Fields } from '../../http/http1/fields.ts'
import type { Exchange } from '../../http/exchange.ts'
import { isHopByHop, namedByConnection, VIA, without } from '../../http/hop-by-hop.ts'

const VIA_LINE = `Via: ${VIA}\r\n`

/**
 * The response header lines for the client: the target's end-to-end fields, unchanged and in order, then Via. Adds Date (RFC
 * 9110 6.6.1) and X-Request-Id if the target sent none. Without Content-Length and Transfer-Encoding, and without Alt-Svc,
 * which would send clients to the target's ports on the gateway's host (RFC 7838 3).
 */
export function rewriteResponse(
  given: Fields,
  httpDate: () => string,
  requestId: string | null = null,
): string {
  let lines = ''
  let named: readonly string[] | null = null
  let via = ''
  let hasDate = false
  let hasId = requestId === null
  // Copies runs of lines, not single lines.
  let run = 0
  const { count } = given
  for (let i = 0; i < count; i++) {
    const id = given.idAt(i)
    if (id === FIELD.OTHER) continue
    if (id === FIELD.DATE) {
      hasDate = true
      continue
    }
    if (id === FIELD.X_REQUEST_ID) hasId = true
    if (id === FIELD.CONNECTION) named = namedByConnection(given.valueAt(i), named)
    else if (id === FIELD.VIA) via = via === '' ? given.valueAt(i) : `${via}, ${given.valueAt(i)}`
    else if (id !== FIELD.CONTENT_LENGTH && id !== FIELD.ALT_SVC && !isHopByHop(id)) continue
    lines += given.lines(run, i)
    run = i + 1
  }
  lines += given.lines(run, count)
  if (named !== null) lines = without(lines, named)
  if (!hasId) lines += `X-Request-Id: ${requestId}\r\n`
  if (!hasDate) lines += `Date: ${httpDate()}\r\n`
  return lines + (via === '' ? VIA_LINE : `Via: ${via}, ${VIA}\r\n`)
}

/**
 * The header lines of a 101 for the client: as `rewriteResponse`, with the new protocol. A target that speaks HTTP/2 does not specify
 * the protocol, so we use `requested`.
 */
export function rewriteUpgrade(given: Fields, requested: string, httpDate: () => string): string {
  const protocol = given.get('upgrade') ?? requested
  return `${rewriteResponse(given, httpDate)}Connection: Upgrade\r\nUpgrade: ${protocol}\r\n`
}

/** The header lines that tell a client which protocols a 426 requires (RFC 9110 15.5.22). HTTP/2 has no Upgrade. */
export function requiredUpgrade(given: Fields, protocol: Exchange['protocol']): string {
  const upgrade = given.get('upgrade')
  return upgrade === undefined || protocol === 'HTTP/2'
    ? ''
    : `Connection: Upgrade\r\nUpgrade: ${upgrade}\r\n`
}
