import { mustBe, type OptionRow } from '../process/options.ts'
import { parseAddress } from './ip-address.ts'
import { isNetwork, Networks } from './networks.ts'
import { canonical, isOwnAddress, type Machine } from './own-hosts.ts'
import { BoundedMap } from '../base/bounded-map.ts'

/** Trusted networks of one gateway. */
export const TRUSTED_NETWORKS_MAX = 256

/**
 * Networks denied by default: link-local addresses, and the metadata addresses that provide cloud credentials (AWS and Google over
 * IPv6, Alibaba, Azure).
 */
export const DENIED_NETWORKS: readonly string[] = [
  '169.254.0.0/16',
  'fe80::/10',
  'fd00:ec2::254',
  'fd20:ce::254',
  '100.100.100.200',
  '168.63.129.16',
]

/** Whether `deniedNetworks` accepts the text. */
function isDeniedNetwork(text: string): boolean {
  return text === 'default' || text === 'none' || isNetwork(text)
}

/** Expands the networks that an operator lists. An empty list or `default` yields DENIED_NETWORKS, and `none` yields an empty list. */
export function deniedNetworks(given: readonly string[]): readonly string[] {
  if (given.length === 0) return DENIED_NETWORKS
  return given.flatMap((text) => {
    if (text === 'default') return DENIED_NETWORKS
    return text === 'none' ? [] : [text]
  })
}

/** A port on which this process listens. */
export type OwnPort = {
  /** An address or a host name. A name stands for every address of this machine. */
  readonly host: string
  readonly port: number
  /** A human-readable name, such as `the status port of this gateway`. */
  readonly name: string
}

/** The Unix sockets that definitions may connect to. */
export type SocketRules = {
  readonly folders: readonly string[]
  /** Denied even inside one of the folders. */
  readonly dataDir: string
}

/** The destinations that calls from definitions may not reach. Plain data, so that threads can share it by message. */
export type DenyList = {
  readonly networks: readonly string[]
  /** Grows as ports open. */
  readonly ownPorts: readonly OwnPort[]
  /** All files are denied, except those below these folders. Default none. */
  readonly allowedFolders?: readonly string[]
  /** Default: all Unix sockets are denied. */
  readonly sockets?: SocketRules
}

const OWN_ADDRESSES_MAX = 256
const ANY_ADDRESS = new Networks(['0.0.0.0', '::'])

/**
 * Blocks calls from definitions to destinations that only this machine can reach: loopback ports and cloud credential endpoints.
 * Authors of definitions choose the URLs, so they must not be able to reach these.
 */
export class DeniedTargets {
  readonly #ownPorts: readonly OwnPort[]
  readonly #addedPorts: OwnPort[] = []
  /** See `noteOwnAddress`. */
  readonly #ownAddresses = new BoundedMap<string, true>(OWN_ADDRESSES_MAX)
  readonly #networks: Networks
  readonly #machine: Pick<Machine, 'networkInterfaces'>

  constructor({ networks, ownPorts }: DenyList, machine: Pick<Machine, 'networkInterfaces'>) {
    this.#ownPorts = ownPorts
    this.#networks = new Networks(networks)
    this.#machine = machine
  }

  /** Denies further ports of this process. */
  denyPorts(ports: readonly OwnPort[]): void {
    this.#addedPorts.push(...ports)
  }

  /** Notes an address of this machine. Node does not list those of an interface without a link, although they accept local connections. */
  noteOwnAddress(address: string): void {
    this.#ownAddresses.set(canonical(address), true)
  }

  /** Returns why an IP address and port may not be called, or null if they may. `more` are denied for this call only. */
  denialReason(address: string, port: number, more: readonly OwnPort[] = []): string | null {
    // The operating system connects such an address to loopback.
    if (ANY_ADDRESS.hasText(address)) {
      return this.denialReason('127.0.0.1', port, more) ?? this.denialReason('::1', port, more)
    }
    const own = [...this.#ownPorts, ...this.#addedPorts, ...more].find(
      (each) => each.port === port && this.#leadsTo(address, each),
    )
    if (own !== undefined) return `${address}:${port} is ${own.name}`
    if (!this.#networks.hasText(address)) return null
    return `${address} is an address that definitions may not use (--deny-targets)`
  }

  #leadsTo(address: string, { host }: OwnPort): boolean {
    const isAnywhere = parseAddress(host) === null || ANY_ADDRESS.hasText(host)
    if (!isAnywhere) return canonical(address) === canonical(host)
    return this.#ownAddresses.get(canonical(address)) ?? isOwnAddress(this.#machine, address)
  }
}

/** The option `--deny-targets` of gateways, and of nodes, which post quota alerts. */
export const DENY_TARGETS_OPTION = {
  type: 'list',
  max: TRUSTED_NETWORKS_MAX,
  parse: mustBe('an address, a network such as 10.0.0.0/8, "default" or "none"', isDeniedNetwork),
  description:
    'addresses and networks that definitions may not call: CIDR,…; "default" in the list stands for link-local and cloud metadata addresses, which are the default',
} as const satisfies OptionRow
