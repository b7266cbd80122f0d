/** Time that a DNS record is cached, regardless of its TTL. @limit Upstreams */
const DNS_TTL_MS_MAX = 86_400_000
/** How long a negative DNS response is cached if the zone specifies no time. */
const DNS_NEGATIVE_MS_DEFAULT = 5_000
/** CNAME records followed within one response. */
const DNS_CHAIN_MAX = 16

/** The record types that we query. */
export type DnsType = 'A' | 'AAAA' | 'SRV'

/** The fields that we read of a record. */
type DnsRecord = {
  readonly name: string
  readonly type: string
  readonly ttl?: number | undefined
  readonly data?: unknown
}

/** The fields that we read of a DNS response. */
export type DnsMessage = {
  readonly flags?: number | undefined
  readonly answers?: readonly DnsRecord[] | undefined
  readonly authorities?: readonly DnsRecord[] | undefined
}

/** A service from an SRV record (RFC 2782). */
export type DnsService = {
  readonly target: string
  readonly port: number
  readonly priority: number
  readonly weight: number
}

/** Result of a query. `nothing`: the name does not exist, or has no such record. */
export type DnsOutcome<T> =
  | { readonly type: 'found'; readonly found: readonly T[]; readonly ttlMs: number }
  | { readonly type: 'nothing'; readonly ttlMs: number }
  | { readonly type: 'failed'; readonly reason: string }

const NO_ERROR = 0
const NO_NAME = 3
const RCODES = ['NOERROR', 'FORMERR', 'SERVFAIL', 'NXDOMAIN', 'NOTIMP', 'REFUSED']

/** Whether the response did not fit into its packet, so that the query must be repeated over TCP. */
export function isTruncated({ flags = 0 }: DnsMessage): boolean {
  return (flags & 0x0200) !== 0
}

/**
 * Reads the response to a query for `name` and `type`, and follows aliases. Its lifetime is the shortest TTL on the way (RFC 1035
 * 3.2.1). A negative result lives as long as the zone specifies (RFC 2308 5).
 */
export function readResponse(
  message: DnsMessage,
  asked: { readonly name: string; readonly type: DnsType },
): DnsOutcome<unknown> {
  const rcode = (message.flags ?? 0) & 0x0f
  if (rcode !== NO_ERROR && rcode !== NO_NAME) {
    return { type: 'failed', reason: RCODES[rcode] ?? `rcode ${rcode}` }
  }
  const responses = message.answers ?? []
  let name = asked.name.toLowerCase()
  let ttl = Number.POSITIVE_INFINITY
  for (let step = 0; step < DNS_CHAIN_MAX; step++) {
    const here = responses.filter((record) => record.name.toLowerCase() === name)
    const found = here.filter(({ type }) => type === asked.type)
    if (found.length > 0) {
      for (const record of found) ttl = Math.min(ttl, record.ttl ?? 0)
      return { type: 'found', found: found.map(({ data }) => data), ttlMs: ttlMs(ttl) }
    }
    const alias = here.find(({ type }) => type === 'CNAME')
    if (alias === undefined || typeof alias.data !== 'string') break
    ttl = Math.min(ttl, alias.ttl ?? 0)
    name = alias.data.toLowerCase()
  }
  return { type: 'nothing', ttlMs: negativeMs(message, ttl) }
}

function negativeMs({ authorities = [] }: DnsMessage, aliasTtl: number): number {
  const soa = authorities.find(({ type }) => type === 'SOA')
  if (soa === undefined) return Math.min(DNS_NEGATIVE_MS_DEFAULT, ttlMs(aliasTtl))
  const { minimum } = soa.data as { readonly minimum?: number } // The decoder gives every SOA this shape.
  return ttlMs(Math.min(soa.ttl ?? 0, minimum ?? 0, aliasTtl))
}

function ttlMs(seconds: number): number {
  return Math.min(seconds * 1_000, DNS_TTL_MS_MAX)
}

/** Joins the results for IPv4 and IPv6. Addresses of either count. `nothing` is certain only if both report it. */
export function joinOutcomes<T>(outcomes: readonly DnsOutcome<T>[]): DnsOutcome<T> {
  const found = outcomes.filter((outcome) => outcome.type === 'found')
  if (found.length > 0) {
    const shortest = Math.min(...found.map((outcome) => outcome.ttlMs))
    return { type: 'found', found: found.flatMap((outcome) => outcome.found), ttlMs: shortest }
  }
  const failed = outcomes.find((outcome) => outcome.type === 'failed')
  if (failed !== undefined) return failed
  const nothing = outcomes.filter((outcome) => outcome.type === 'nothing')
  return { type: 'nothing', ttlMs: Math.min(...nothing.map((outcome) => outcome.ttlMs)) }
}

/** Returns the services with the best priority (RFC 2782). The others are only fallbacks. */
export function bestServices(services: readonly DnsService[]): readonly DnsService[] {
  const best = Math.min(...services.map(({ priority }) => priority))
  // The target "." means that there is no such service.
  return services.filter(
    ({ priority, target }) => priority === best && target !== '.' && target !== '',
  )
}
