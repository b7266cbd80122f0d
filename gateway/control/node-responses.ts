import type { CountsResponse } from '#shared/protocols/count-protocol.ts'
import { GATEWAYS_MAX } from '#shared/base/bounds.ts'
import { isCounted } from '#shared/protocols/count-sum.ts'
import type { LinkLine } from '#shared/protocols/link-protocol.ts'
import type { UsageResponse, UsageTotal } from '#shared/protocols/usage-protocol.ts'
import { asObject, tryParseJson } from '#shared/text/json.ts'

// Validated by hand, because gateways do not load the schemas. Another program or a later release may respond at a
// node's address.

/** Reads a node's response to reported counts. Null if it is invalid. */
export function readCountsResponse(response: unknown): CountsResponse | null {
  const { seed, counts } = asObject(response)
  return isSeed(seed) && Array.isArray(counts) && counts.every(isCounted) ? { seed, counts } : null
}

/** Reads a node's response to reported quota use. Null if it is invalid. */
export function readUsageResponse(response: unknown): UsageResponse | null {
  const { totals } = asObject(response)
  return Array.isArray(totals) && totals.every(isTotal) ? { totals } : null
}

/** Reads a line of a link. Null if it is invalid, or if this release does not know it. */
export function readLinkLine(line: unknown): LinkLine | null {
  const { link, id, status, own, body } = asObject(line)
  if (link === 'response' && typeof id === 'number' && typeof status === 'number')
    return { link, id, status, body }
  if (link === 'packed' && typeof body === 'string') return { link, body }
  if (link !== 'counts' || !Array.isArray(own)) return null
  const [after, through] = own as unknown[]
  const sum = readCountsResponse(body)
  const isValid = sum !== null && typeof after === 'number' && typeof through === 'number'
  return isValid ? { link, own: [after, through], body: sum } : null
}

/** Reads the number of gateways from a header or a JSON field. Null if there is none. Waits grow with it, so it is bounded. */
export function readFleetSize(value: unknown): number | null {
  const size = typeof value === 'string' ? Number(value) : value
  return isAtLeast(size, 0) ? Math.min(GATEWAYS_MAX, Number(size)) : null
}

/** How much of an unknown error response to log. */
const REFUSAL_CHARS_MAX = 1_024

/** Formats an error response for the log: `401 UNAUTHENTICATED: The token was revoked.` */
export function refusalText(status: number, text: string): string {
  const { code, detail } = asObject(tryParseJson(text))
  return isText(code) && isText(detail)
    ? `${status} ${code}: ${detail}`
    : `${status} ${text.slice(0, REFUSAL_CHARS_MAX)}`
}

/** Whether the status means that the node refuses this gateway, not just this request. */
export function isRefusedFor(status: number): boolean {
  return status === 401 || status === 403
}

function isText(value: unknown): value is string {
  return typeof value === 'string'
}

function isSeed(value: unknown): value is CountsResponse['seed'] {
  return value === null || (Array.isArray(value) && value.length === 2 && value.every(isHalf))
}

function isTotal(value: unknown): value is UsageTotal {
  const { consumer, quota, startMs, used } = asObject(value)
  return (
    typeof consumer === 'string' &&
    typeof quota === 'string' &&
    isAtLeast(startMs, 0) &&
    // Negative after a top-up.
    Number.isSafeInteger(used)
  )
}

/** Whether a value is half of a key: a signed 32-bit integer. */
function isHalf(value: unknown): boolean {
  return typeof value === 'number' && (value | 0) === value
}

function isAtLeast(value: unknown, least: number): boolean {
  return Number.isSafeInteger(value) && Number(value) >= least
}
