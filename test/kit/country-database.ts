import { parseAddress } from '#shared/addresses/ip-address.ts'

type Value = string | number | { readonly [key: string]: Value }
/** What follows a bit: another node, a country, or nothing. */
type Branch = number | string | null

/** Writes a database in MaxMind's format (.mmdb) with the countries of some networks. */
export function countryDatabase(
  countries: Readonly<Record<string, string>>,
  ipVersion: 4 | 6 = 6,
): Buffer {
  const nodes: [Branch, Branch][] = [[null, null]]
  for (const [network, country] of Object.entries(countries))
    insert(nodes, bitsOf(network, ipVersion), country)
  const entries = [...new Set(Object.values(countries))]
  const data = entries.map((country) => encode({ country: { iso_code: country } }))
  const offsetOf = (country: string): number =>
    Buffer.concat(data.slice(0, entries.indexOf(country))).length
  const tree = nodes.flat().map((branch) => {
    const record = Buffer.alloc(3)
    const place = typeof branch === 'string' ? nodes.length + 16 + offsetOf(branch) : branch
    record.writeUIntBE(place ?? nodes.length, 0, 3)
    return record
  })
  const metadata = encode({ node_count: nodes.length, record_size: 24, ip_version: ipVersion })
  const marker = Buffer.from('\u00ab\u00cd\u00efMaxMind.com', 'latin1')
  return Buffer.concat([...tree, Buffer.alloc(16), ...data, marker, metadata])
}

function insert(nodes: [Branch, Branch][], bits: readonly (0 | 1)[], country: string): void {
  let node = nodes[0]
  for (const [at, bit] of bits.entries()) {
    if (node === undefined) return
    if (at === bits.length - 1) node[bit] = country
    else if (typeof node[bit] !== 'number') node[bit] = nodes.push([null, null]) - 1
    node = nodes[Number(node[bit])]
  }
}

/** In an IPv6 tree, IPv4 addresses begin with 96 zeros. */
function bitsOf(network: string, ipVersion: 4 | 6): readonly (0 | 1)[] {
  const [address = '', length] = network.split('/')
  const bytes = parseAddress(address) ?? new Uint8Array(0)
  const bits = [...bytes].flatMap((byte) =>
    [7, 6, 5, 4, 3, 2, 1, 0].map((at) => ((byte >> at) & 1) as 0 | 1),
  )
  const zeros = ipVersion === 6 && bytes.length === 4 ? 96 : 0
  return [...Array.from({ length: zeros }, () => 0 as const), ...bits.slice(0, Number(length))]
}

/** Supports strings and maps with fewer than 29 bytes or entries, and 32-bit numbers. */
function encode(value: Value): Buffer {
  if (typeof value === 'string') return Buffer.from([0x40 + value.length, ...Buffer.from(value)])
  if (typeof value === 'number') {
    const bytes = Buffer.from([0xc4, 0, 0, 0, 0])
    bytes.writeUInt32BE(value, 1)
    return bytes
  }
  const entries = Object.entries(value)
  const parts = entries.flatMap(([key, each]) => [encode(key), encode(each)])
  return Buffer.concat([Buffer.from([0xe0 + entries.length]), ...parts])
}
