import { isIP } from 'node:net'

const DNS_SERVERS_MAX = 3
const DNS_SEARCH_MAX = 32
const DNS_NDOTS_MAX = 15
const DNS_TIMEOUT_SECONDS_MAX = 30
const DNS_ATTEMPTS_MAX = 5

/** The settings of resolv.conf(5): which servers to query, and how. */
export type ResolvConf = {
  /** Tried in this order. */
  readonly servers: readonly DnsServer[]
  /** Domains to append to a short name. */
  readonly search: readonly string[]
  /** A name with at least this many dots is first tried as it is. */
  readonly ndots: number
  /** For one query to one server. */
  readonly timeoutMs: number
  /** Rounds through the servers. */
  readonly attempts: number
}

export type DnsServer = { readonly host: string; readonly port: number }

const DNS_PORT = 53

/** Parses the text of a resolv.conf. Ignores unknown settings, as every resolver does. */
export function parseResolvConf(text: string): ResolvConf {
  const servers: DnsServer[] = []
  let search: readonly string[] = []
  let options: readonly string[] = []
  for (const line of text.split('\n')) {
    const [word = '', ...rest] = line
      .replace(/[#;].*$/, '')
      .trim()
      .split(/\s+/)
    const [first = ''] = rest
    if (word === 'nameserver' && isIP(withoutZone(first)) !== 0) {
      if (servers.length < DNS_SERVERS_MAX) servers.push({ host: first, port: DNS_PORT })
    } else if (word === 'search' || word === 'domain') {
      // The last such line wins.
      search = rest.slice(0, word === 'domain' ? 1 : DNS_SEARCH_MAX).map(withoutEndDot)
    } else if (word === 'options') options = [...options, ...rest]
  }
  if (servers.length === 0) servers.push({ host: '127.0.0.1', port: DNS_PORT })
  return {
    servers,
    search: search.filter((domain) => domain !== ''),
    ndots: parseNumericOption(options, 'ndots', { default: 1, min: 0, max: DNS_NDOTS_MAX }),
    timeoutMs:
      1_000 *
      parseNumericOption(options, 'timeout', { default: 5, min: 1, max: DNS_TIMEOUT_SECONDS_MAX }),
    attempts: parseNumericOption(options, 'attempts', {
      default: 2,
      min: 1,
      max: DNS_ATTEMPTS_MAX,
    }),
  }
}

/**
 * The names to query, in order. A name that ends in a dot is absolute. For a short name the search domains come first.
 */
export function searchNames(name: string, { search, ndots }: ResolvConf): readonly string[] {
  if (name.endsWith('.')) return [withoutEndDot(name)]
  const within = search.map((domain) => `${name}.${domain}`)
  const dots = name.split('.').length - 1
  return dots >= ndots ? [name, ...within] : [...within, name]
}

function withoutZone(address: string): string {
  return address.replace(/%.*$/, '')
}

function withoutEndDot(name: string): string {
  return name.replace(/\.$/, '')
}

function parseNumericOption(
  options: readonly string[],
  name: string,
  bounds: { readonly default: number; readonly min: number; readonly max: number },
): number {
  const option = options.findLast((word) => word.startsWith(`${name}:`))
  const value = option === undefined ? Number.NaN : Number(option.slice(name.length + 1))
  if (!Number.isInteger(value)) return bounds.default
  return Math.min(bounds.max, Math.max(bounds.min, value))
}
