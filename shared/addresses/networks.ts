import { parseAddress, type IpAddress } from './ip-address.ts'

type Range = { readonly from: IpAddress; readonly to: IpAddress }

/**
 * A set of networks, stored as sorted ranges that do not overlap. A lookup is a binary search.
 *
 * IPv4 and IPv6 are stored separately. A network of mapped addresses (`::ffff:10.0.0.0/104`) counts as IPv4. IPv4 ranges are numbers
 * in one array, so a search among thousands touches little memory.
 */
export class Networks {
  /** First and last address of each range, alternating. */
  readonly #v4: Uint32Array
  readonly #v6: readonly Range[]

  /** Ignores texts that `isNetwork` refuses. */
  constructor(texts: readonly string[]) {
    const ranges = texts.map(parseRange).filter((range) => range !== null)
    const v4 = merged(ranges.filter(({ from }) => from.length === 4))
    this.#v4 = Uint32Array.from(
      v4.flatMap(({ from, to }) => [ipv4ToNumber(from), ipv4ToNumber(to)]),
    )
    this.#v6 = merged(ranges.filter(({ from }) => from.length === 16))
  }

  has(address: IpAddress): boolean {
    if (address.length === 4) return this.#hasV4(ipv4ToNumber(address))
    const ranges = this.#v6
    let low = 0
    let high = ranges.length
    while (low < high) {
      const middle = (low + high) >> 1
      const range = ranges[middle]
      if (range === undefined) return false
      if (compare(address, range.from) < 0) high = middle
      else if (compare(address, range.to) > 0) low = middle + 1
      else return true
    }
    return false
  }

  #hasV4(address: number): boolean {
    const bounds = this.#v4
    let low = 0
    let high = bounds.length
    // Count the bounds below the address. If the count is odd, the address is within a range.
    while (low < high) {
      const middle = (low + high) >> 1
      if ((bounds[middle] ?? 0) < address) low = middle + 1
      else high = middle
    }
    return low % 2 === 1 || bounds[low] === address
  }

  /** Like `has`, for the text of a socket's address, which may have a zone. */
  hasText(text: string): boolean {
    const zone = text.indexOf('%')
    const address = parseAddress(zone === -1 ? text : text.slice(0, zone))
    return address !== null && this.has(address)
  }
}

/**
 * Whether the text is an address or a network in CIDR notation, such as `10.0.0.0/8`. Bits beyond the prefix must be 0.
 */
export function isNetwork(text: string): boolean {
  return parseRange(text) !== null
}

function parseRange(text: string): Range | null {
  const slash = text.indexOf('/')
  const address = parseAddress(slash === -1 ? text : text.slice(0, slash))
  if (address === null) return null
  if (slash === -1) return { from: address, to: address }
  const length = text.slice(slash + 1)
  if (!/^(0|[1-9][0-9]{0,2})$/.test(length)) return null
  // The prefix of a mapped network counts all 128 bits.
  const isMapped = address.length === 4 && text.slice(0, slash).includes(':')
  return spanned(address, Number(length) - (isMapped ? 96 : 0))
}

function spanned(address: IpAddress, prefix: number): Range | null {
  if (prefix < 0 || prefix > 8 * address.length) return null
  const to = address.slice()
  for (let at = 0; at < address.length; at++) {
    const bits = Math.min(8, Math.max(0, prefix - 8 * at))
    const rest = 0xff >> bits
    // `10.0.0.1/8` may mean a single address or the whole network, so we refuse it.
    if (((address[at] ?? 0) & rest) !== 0) return null
    to[at] = (address[at] ?? 0) | rest
  }
  return { from: address, to }
}

function merged(ranges: readonly Range[]): readonly Range[] {
  const result: Range[] = []
  for (const range of ranges.toSorted((a, b) => compare(a.from, b.from))) {
    const last = result.at(-1)
    if (last === undefined || compare(range.from, last.to) > 0) result.push(range)
    else if (compare(range.to, last.to) > 0) {
      result[result.length - 1] = { from: last.from, to: range.to }
    }
  }
  return result
}

/** Converts an IPv4 address to a number. */
function ipv4ToNumber(address: IpAddress): number {
  // Indexed access: an iterator takes almost twice as long.
  const high = ((address[0] ?? 0) << 8) | (address[1] ?? 0)
  const low = ((address[2] ?? 0) << 8) | (address[3] ?? 0)
  return ((high << 16) | low) >>> 0
}

function compare(a: IpAddress, b: IpAddress): number {
  for (let at = 0; at < a.length; at++) {
    const difference = (a[at] ?? 0) - (b[at] ?? 0)
    if (difference !== 0) return difference
  }
  return 0
}
