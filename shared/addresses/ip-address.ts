/** An IP address as 4 or 16 bytes in network order. An IPv4 address that is mapped into IPv6 has 4. */
export type IpAddress = Uint8Array

const DOT = 0x2e
const ZERO = 0x30
const COLON = 0x3a
const LETTER_A = 0x61
const V4_BYTES = 4
const V6_BYTES = 16
/** `::ffff:0:0/96` holds the mapped IPv4 addresses (RFC 4291 2.5.5.2). */
const MAPPED_BYTES = 12

/**
 * Parses an address strictly: four decimal numbers without leading zeros, or the forms of RFC 4291 2.2. Returns null
 * for anything else, such as brackets, a port or a zone.
 */
export function parseAddress(text: string): IpAddress | null {
  if (!text.includes(':')) return parseV4(text)
  const bytes = parseV6(text)
  return bytes === null ? null : narrowed(bytes)
}

/** Formats an address. IPv6 follows RFC 5952, like hosts in URLs. */
export function formatAddress(address: IpAddress): string {
  if (address.length === V4_BYTES) return address.join('.')
  const groups = Array.from({ length: 8 }, (_, at) => {
    return (((address[2 * at] ?? 0) << 8) | (address[2 * at + 1] ?? 0)).toString(16)
  })
  return new URL(`http://[${groups.join(':')}]`).hostname.slice(1, -1)
}

/** Shortens a mapped address to 4 bytes. Others stay as they are. */
export function narrowed(address: IpAddress): IpAddress {
  return address.length === V6_BYTES && isMapped(address) ? address.slice(MAPPED_BYTES) : address
}

/** Returns the address as 16 bytes. IPv4 becomes a mapped address. */
export function widened(address: IpAddress): IpAddress {
  if (address.length === V6_BYTES) return address
  const wide = new Uint8Array(V6_BYTES)
  wide.fill(0xff, 10, MAPPED_BYTES)
  wide.set(address, MAPPED_BYTES)
  return wide
}

function parseV4(text: string): IpAddress | null {
  const bytes = new Uint8Array(V4_BYTES)
  let at = 0
  let digits = 0
  let value = 0
  for (let i = 0; i <= text.length; i++) {
    const code = i === text.length ? DOT : text.charCodeAt(i)
    if (code === DOT) {
      if (digits === 0 || at === V4_BYTES) return null
      bytes[at++] = value
      digits = 0
      value = 0
      continue
    }
    const digit = code - ZERO
    if (digit < 0 || digit > 9 || (digits > 0 && value === 0)) return null
    value = value * 10 + digit
    digits += 1
    if (value > 255) return null
  }
  return at === V4_BYTES ? bytes : null
}

/** The URL parser reads all forms and returns one: lower-case hex groups, with `::` at most once. */
function parseV6(text: string): IpAddress | null {
  const host = /^[0-9a-fA-F:.]+$/.test(text) ? URL.parse(`http://[${text}]`)?.hostname : null
  if (host == null) return null
  const bytes = new Uint8Array(V6_BYTES)
  let [at, gap, group, digits] = [0, V6_BYTES, 0, 0]
  // Parses character by character, because lists of networks are long: with `split`, an address takes almost twice as long.
  for (let i = 1; i < host.length; i++) {
    const code = host.charCodeAt(i)
    if (code !== COLON && i < host.length - 1) {
      group = group * 16 + code - (code < LETTER_A ? ZERO : LETTER_A - 10)
      digits += 1
      continue
    }
    if (digits > 0) {
      bytes[at++] = group >> 8
      bytes[at++] = group & 0xff
      group = digits = 0
    }
    if (code === COLON && host.charCodeAt(i + 1) === COLON) gap = at
  }
  if (gap === V6_BYTES) return bytes
  // `::` stands for the zeros that are missing.
  const tail = V6_BYTES - (at - gap)
  return bytes.copyWithin(tail, gap, at).fill(0, gap, tail)
}

function isMapped(bytes: IpAddress): boolean {
  for (let at = 0; at < MAPPED_BYTES; at++) {
    if (bytes[at] !== (at < 10 ? 0 : 0xff)) return false
  }
  return true
}
