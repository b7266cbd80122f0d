// A definition can point at any gateway, under any name, and its requests then come from a gateway's address. So every request that a
// gateway sends identifies itself: by its own Via and X-Real-IP if both are intact, and otherwise by RELAY_MARK.
import type { Fields } from './http1/fields.ts'
import { RELAY_MARK } from '#shared/net/relay-mark.ts'
import type { Exchange } from './exchange.ts'
import { VIA } from './hop-by-hop.ts'

const MARK_LINE = `${RELAY_MARK.name}: ${RELAY_MARK.value}\r\n`
const REAL_IP = '\nX-Real-IP: '
const OWN_VIA = /\nVia: [^\r]*1\.1 raftway\r/

/** Whether a gateway or a node has sent a request, by the values of its Via and RELAY_MARK headers. */
export function isRelayed(via: string | undefined, mark: string | undefined): boolean {
  return via?.includes(VIA) === true || mark?.includes(RELAY_MARK.value) === true
}

/**
 * Whether `clientAddress` may be that of a gateway, or one that a definition has chosen. `reported` is the address that a trusted
 * proxy reports, or null. X-Real-IP must confirm it: a definition can change X-Forwarded-For, and a load balancer adds the gateway to it.
 */
export function hasBorrowedAddress(fields: Fields, reported: string | null): boolean {
  if (isRelayed(undefined, fields.get(RELAY_MARK.name))) return true
  return isRelayed(fields.get('via'), undefined) && fields.get('x-real-ip') !== reported
}

/**
 * Returns the header lines to write to a target: `lines`, with RELAY_MARK unless they identify the gateway and the real client. Must
 * run after everything that definitions control. `context` is null for a request without a client.
 */
export function markRelayed(
  lines: string,
  context: { readonly exchange: Exchange } | null,
): string {
  if (context === null || context.exchange.hasBorrowedAddress) return lines + MARK_LINE
  const { clientAddress } = context.exchange
  const at = lines.indexOf(REAL_IP) + REAL_IP.length
  const namesClient =
    at >= REAL_IP.length &&
    lines.startsWith(clientAddress, at) &&
    lines[at + clientAddress.length] === '\r'
  return namesClient && OWN_VIA.test(lines) ? lines : lines + MARK_LINE
}
