import { formatAddress, parseAddress } from '#shared/addresses/ip-address.ts'
import { isNetwork } from '#shared/addresses/networks.ts'

/** Returns an address or network as definitions accept it. Other gateways read `10.0.0.5/8` as `10.0.0.0/8`. Null: it is invalid. */
export function normalizeNetwork(given: string): string | null {
  const text = given.trim()
  if (isNetwork(text)) return text
  const [, address = '', prefix] = /^(.+)\/(\d+)$/.exec(text) ?? []
  const masked = parseAddress(address)?.map((byte, at) => {
    const bits = Math.min(8, Math.max(0, Number(prefix) - 8 * at))
    return byte & ~(0xff >> bits)
  })
  const network = masked === undefined ? '' : `${formatAddress(masked)}/${prefix}`
  return isNetwork(network) ? network : null
}

/** Returns the URL of a target. An IPv6 address gets brackets. The default scheme is http. */
export function targetUrl(
  scheme: string | null | undefined,
  host: string,
  port: number | string | null | undefined,
): string {
  const name = host.includes(':') && !host.startsWith('[') ? `[${host}]` : host
  return `${scheme ?? 'http'}://${name}${port === null || port === undefined ? '' : `:${port}`}`
}
