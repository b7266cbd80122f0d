import { formatAddress, parseAddress } from './ip-address.ts'
import { Networks } from './networks.ts'

/** The functions of `node:os` that describe this machine. */
export type Machine = {
  readonly hostname: () => string
  readonly networkInterfaces: () => Readonly<
    Record<string, readonly { readonly address: string }[] | undefined>
  >
}

/** Loopback, and the addresses that clients may write for "this machine". */
const THIS_MACHINE = new Networks(['127.0.0.0/8', '::1', '0.0.0.0', '::'])
const LABEL = '[a-z0-9_]([a-z0-9_-]{0,61}[a-z0-9_])?'
const HOST = new RegExp(`^(\\*?\\.)?${LABEL}(\\.${LABEL})*$`, 'i')

/** Whether `OwnHosts` accepts the text: an address, `x`, `.x` for x and its subdomains, `*.x`, or `*`. */
export function isHostPattern(text: string): boolean {
  return text === '*' || HOST.test(text) || parseAddress(text) !== null
}

/**
 * The hosts that a port without credentials accepts: this machine's addresses, localhost, its host name, and those that the operator lists.
 *
 * This protects against DNS rebinding. An attacker's web page can point its own name at this machine and read every response. But the
 * browser still sends that name as Host.
 */
export class OwnHosts {
  readonly #machine: Machine
  readonly #names: Set<string>
  /** Each begins with a dot. */
  readonly #suffixes: readonly string[]
  /** The last pair that was accepted. Clients repeat their host, and a new check takes 4 µs. */
  #good: { readonly host: string; readonly localAddress: string | undefined } | null = null

  constructor(machine: Machine, given: readonly string[]) {
    const hosts = ['.localhost', machine.hostname(), ...given].map((host) => host.toLowerCase())
    this.#machine = machine
    this.#names = new Set(hosts.map((host) => canonical(host.replace(/^\./, ''))))
    this.#suffixes = hosts.flatMap((host) => /^\*?(\..*)$/.exec(host)?.[1] ?? [])
  }

  /** `host` is a Host header. `localAddress` is the address on which the connection arrived. */
  has(host: string, localAddress: string | undefined): boolean {
    if (host === this.#good?.host && localAddress === this.#good.localAddress) return true
    const isOwn = this.#isOwn(host, localAddress)
    if (isOwn) this.#good = { host, localAddress }
    return isOwn
  }

  #isOwn(host: string, localAddress: string | undefined): boolean {
    const name = canonical(nameIn(host))
    if (this.#names.has(name) || this.#names.has('*')) return true
    if (parseAddress(name) === null) return this.#suffixes.some((suffix) => name.endsWith(suffix))
    return name === canonical(localAddress ?? '') || isOwnAddress(this.#machine, name)
  }
}

/** Whether the address belongs to this machine. */
export function isOwnAddress(
  { networkInterfaces }: Pick<Machine, 'networkInterfaces'>,
  address: string,
): boolean {
  const wanted = canonical(address)
  return (
    THIS_MACHINE.hasText(wanted) ||
    Object.values(networkInterfaces()).some((each) =>
      each?.some((own) => canonical(own.address) === wanted),
    )
  )
}

/** Removes the port, the brackets and the final dot. */
function nameIn(host: string): string {
  return host
    .replace(/:\d*$/, '')
    .replace(/^\[(.*)\]$/, '$1')
    .replace(/\.$/, '')
    .toLowerCase()
}

/** Normalizes an address and removes its zone. Returns any other text unchanged. */
export function canonical(name: string): string {
  const address = parseAddress(name.replace(/%.*$/, ''))
  return address === null ? name : formatAddress(address)
}
