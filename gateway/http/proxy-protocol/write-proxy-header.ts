import { assert } from '#shared/base/assert.ts'
import {
  formatAddress,
  parseAddress,
  widened,
  type IpAddress,
} from '#shared/addresses/ip-address.ts'
import {
  HEAD_BYTES_V2,
  SIGNATURE,
  type Endpoint,
  type ProxyEndpoints,
  type ProxyVersion,
} from './proxy-header.ts'

/**
 * Writes the header that tells a target the client's address. If one end is IPv6, both are written as IPv6. If an
 * address is unknown (a zone, a closed socket), the header says UNKNOWN or LOCAL.
 */
export function writeProxyHeader(version: ProxyVersion, endpoints: ProxyEndpoints): Uint8Array {
  const source = toIpAddress(endpoints.source)
  const destination = toIpAddress(endpoints.destination)
  if (source === null || destination === null) return version === 'v1' ? UNKNOWN : LOCAL
  const isV4 = source.length === 4 && destination.length === 4
  const ends = isV4
    ? { source, destination }
    : { source: widened(source), destination: widened(destination) }
  const ports = { source: endpoints.source.port, destination: endpoints.destination.port }
  return version === 'v1' ? encodeVersion1(ends, ports) : encodeVersion2(ends, ports)
}

type AddressPair = { readonly source: IpAddress; readonly destination: IpAddress }
type Ports = { readonly source: number; readonly destination: number }

const UNKNOWN = encodeAscii('PROXY UNKNOWN\r\n')
const LOCAL = Uint8Array.of(...SIGNATURE, 0x20, 0x00, 0, 0)

function toIpAddress({ address }: Endpoint): IpAddress | null {
  return parseAddress(address)
}

function encodeVersion1({ source, destination }: AddressPair, ports: Ports): Uint8Array {
  const family = source.length === 4 ? 'TCP4' : 'TCP6'
  const addresses = `${formatAddress(source)} ${formatAddress(destination)}`
  return encodeAscii(`PROXY ${family} ${addresses} ${ports.source} ${ports.destination}\r\n`)
}

function encodeVersion2({ source, destination }: AddressPair, ports: Ports): Uint8Array {
  assert(source.length === destination.length, 'both ends are of one family')
  const size = 2 * source.length + 4
  const bytes = new Uint8Array(HEAD_BYTES_V2 + size)
  bytes.set(SIGNATURE)
  bytes.set([0x21, source.length === 4 ? 0x11 : 0x21, 0, size], SIGNATURE.length)
  bytes.set(source, HEAD_BYTES_V2)
  bytes.set(destination, HEAD_BYTES_V2 + source.length)
  const at = HEAD_BYTES_V2 + 2 * source.length
  bytes.set([ports.source >> 8, ports.source & 0xff], at)
  bytes.set([ports.destination >> 8, ports.destination & 0xff], at + 2)
  return bytes
}

function encodeAscii(text: string): Uint8Array {
  return Uint8Array.from(text, (character) => character.charCodeAt(0))
}
