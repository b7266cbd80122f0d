import { formatAddress, parseAddress } from '#shared/addresses/ip-address.ts'
import type { Directive } from './parse.ts'

type Network = { readonly address: bigint; readonly prefix: number; readonly bits: 32 | 128 }

/** The clients that `allow` and `deny` admit. Both lists apply: none in `denied`, and only those in `allowed` unless it is empty. */
export type Access =
  | { readonly type: 'nobody' }
  | {
      readonly type: 'some'
      readonly allowed: readonly string[]
      readonly denied: readonly string[]
    }

/** Converts first-match rules to two lists. Null: a rule cannot be parsed. */
export function convertAccessRules(rules: readonly Directive[]): Access | null {
  const end = rules.findIndex(({ args }) => args[0] === 'all')
  const isOpen = rules[end]?.name !== 'deny'
  const allowed: Network[] = []
  const denied: Network[] = []
  const before = end < 0 ? rules : rules.slice(0, end)
  for (const { name, args } of before) {
    // Raftway has no clients on Unix sockets.
    if (args[0] === 'unix:') continue
    const network = parseNetwork(args[0] ?? '')
    if (network === null) return null
    if (name === 'deny') denied.push(...allowed.reduce<readonly Network[]>(without, [network]))
    else allowed.push(network)
  }
  if (isOpen) return { type: 'some', allowed: [], denied: denied.map(print) }
  if (allowed.length === 0) return { type: 'nobody' }
  const needed = denied.filter((hole) => allowed.some((network) => overlap(network, hole)))
  return { type: 'some', allowed: allowed.map(print), denied: needed.map(print) }
}

function parseNetwork(text: string): Network | null {
  const [address = '', length] = text.split('/')
  const parsed = parseAddress(address)
  if (parsed === null) return null
  const bits = parsed.length === 4 ? 32 : 128
  const prefix = length === undefined ? bits : Number(length)
  if (!Number.isInteger(prefix) || prefix < 0 || prefix > bits) return null
  const value = parsed.reduce((sum, byte) => (sum << 8n) | BigInt(byte), 0n)
  const rest = BigInt(bits - prefix)
  // nginx ignores the host bits.
  return { address: (value >> rest) << rest, prefix, bits }
}

function contains(wide: Network, narrow: Network): boolean {
  if (wide.bits !== narrow.bits || wide.prefix > narrow.prefix) return false
  const rest = BigInt(wide.bits - wide.prefix)
  return wide.address >> rest === narrow.address >> rest
}

function overlap(a: Network, b: Network): boolean {
  return contains(a, b) || contains(b, a)
}

/** Subtracts a network by splitting: halves that do not contain it are kept whole. */
function without(networks: readonly Network[], hole: Network): readonly Network[] {
  return networks.flatMap((network): readonly Network[] => {
    if (contains(hole, network)) return []
    if (!contains(network, hole)) return [network]
    const { address, bits } = network
    const prefix = network.prefix + 1
    const halves = [address, address | (1n << BigInt(bits - prefix))]
    return without(
      halves.map((half) => ({ address: half, prefix, bits })),
      hole,
    )
  })
}

function print({ address, prefix, bits }: Network): string {
  const bytes = Uint8Array.from({ length: bits / 8 }, (_, at) =>
    Number((address >> BigInt(bits - 8 * (at + 1))) & 0xffn),
  )
  return `${formatAddress(bytes)}${prefix === bits ? '' : `/${prefix}`}`
}
