import type { Issue } from '../../shared/errors.ts'
import { HOST_CHARS_MAX, OWN_HOSTS_MAX, TRUSTED_NETWORKS_MAX } from '../../shared/limits.ts'
import { CLIENT_FIELDS, type ClientField } from './forwarded.ts'
import { HTTP2_MODES, type Http2Mode } from './http2-parts.ts'
import { deniedNetworks, isDeniedNetwork } from '../../shared/addresses/denied-targets.ts'
import { isNetwork, Networks } from '../../shared/addresses/networks.ts'
import { isHostPattern } from '../../shared/addresses/own-hosts.ts'
import { PROXY_PROTOCOLS, type ProxyProtocol, type TrustedProxies } from './trusted-proxies.ts'
import { parsePortRange, type PortRange } from './streams/port-rules.ts'

/** Port ranges that a gateway may open for Streams. */
const STREAM_PORT_RANGES_MAX = 64

/** The gateway's network options, from the command line or a test. */
export type NetworkOptions = {
  /** Addresses and networks (`10.0.0.0/8`) of proxies that may name their clients. Default: none. */
  readonly trustedProxies?: readonly string[]
  /** The header field in which they name a client. Default `x-forwarded-for`. */
  readonly clientAddressFrom?: ClientField
  /** Whether connections to the HTTP port start with a PROXY header. Default `off`. */
  readonly proxyProtocol?: ProxyProtocol
  /** The listeners that speak HTTP/2. Default `on`: both. */
  readonly http2?: Http2Mode
  /** Ports that Streams may use: `8443`, `5000-5999`. Default: none. */
  readonly streamPorts?: readonly string[]
  /** Address on which they listen. Default `0.0.0.0`. */
  readonly streamHost?: string
  /** More host names that the status port accepts: names, `*.example.com`, addresses, `*`. Default: none. */
  readonly statusHosts?: readonly string[]
  /** Networks that no definition may use as targets. `default` and `none` name predefined lists. Default: `default`. */
  readonly denyTargets?: readonly string[]
  /** Folders whose files definitions may name. Default: none. */
  readonly allowFiles?: readonly string[]
}

/** The validated options. Sent from thread to thread, so plain data. */
export type NetworkSettings = {
  readonly trustedProxies: readonly string[]
  readonly clientAddressFrom: ClientField
  readonly proxyProtocol: ProxyProtocol
  readonly http2: Http2Mode
  readonly streamPorts: readonly PortRange[]
  readonly streamHost: string
  readonly statusHosts: readonly string[]
  /** What definitions may not reach. */
  readonly denied: {
    readonly networks: readonly string[]
    readonly allowedFolders: readonly string[]
  }
}

/** Validates the options and adds defaults. Problems are added to `issues`. */
export function readNetworkOptions(options: NetworkOptions, issues: Issue[]): NetworkSettings {
  const { trustedProxies = [], clientAddressFrom = 'x-forwarded-for' } = options
  const { proxyProtocol = 'off', http2 = 'on' } = options
  if (trustedProxies.length > TRUSTED_NETWORKS_MAX) {
    const message = `at most ${TRUSTED_NETWORKS_MAX} networks (TRUSTED_NETWORKS_MAX)`
    issues.push({ path: 'trustedProxies', message })
  }
  for (const [at, text] of trustedProxies.entries()) {
    if (isNetwork(text)) continue
    const message = `must be an address or a network without further bits, such as 10.0.0.0/8: ${text}`
    issues.push({ path: `trustedProxies.${at}`, message })
  }
  if (!CLIENT_FIELDS.includes(clientAddressFrom)) {
    const message = `must be one of ${CLIENT_FIELDS.join(', ')}`
    issues.push({ path: 'clientAddressFrom', message })
  }
  if (!PROXY_PROTOCOLS.includes(proxyProtocol)) {
    const message = `must be one of ${PROXY_PROTOCOLS.join(', ')}`
    issues.push({ path: 'proxyProtocol', message })
  } else if (proxyProtocol !== 'off' && trustedProxies.length === 0) {
    const message = 'needs trusted proxies: PROXY headers of others are not believed'
    issues.push({ path: 'proxyProtocol', message })
  }
  if (!HTTP2_MODES.includes(http2)) {
    issues.push({ path: 'http2', message: `must be one of ${HTTP2_MODES.join(', ')}` })
  }
  const streams = readStreamOptions(options, issues)
  const statusHosts = readStatusHosts(options, issues)
  const denied = readDenyTargets(options, issues)
  return {
    trustedProxies,
    clientAddressFrom,
    proxyProtocol,
    http2,
    ...streams,
    statusHosts,
    denied: { networks: denied, allowedFolders: options.allowFiles ?? [] },
  }
}

function readDenyTargets({ denyTargets = [] }: NetworkOptions, issues: Issue[]): readonly string[] {
  if (denyTargets.length > TRUSTED_NETWORKS_MAX) {
    const message = `at most ${TRUSTED_NETWORKS_MAX} networks (TRUSTED_NETWORKS_MAX)`
    issues.push({ path: 'denyTargets', message })
  }
  for (const [at, text] of denyTargets.entries()) {
    if (isDeniedNetwork(text)) continue
    const message = `must be an address, a network such as 10.0.0.0/8, "default" or "none": ${text}`
    issues.push({ path: `denyTargets.${at}`, message })
  }
  return deniedNetworks(denyTargets)
}

function readStatusHosts({ statusHosts = [] }: NetworkOptions, issues: Issue[]): readonly string[] {
  if (statusHosts.length > OWN_HOSTS_MAX) {
    issues.push({ path: 'statusHosts', message: `at most ${OWN_HOSTS_MAX} hosts (OWN_HOSTS_MAX)` })
  }
  for (const [at, text] of statusHosts.entries()) {
    if (isHostPattern(text)) continue
    const message = `must be a host without a port, such as gw1.example.com or *.example.com: ${text}`
    issues.push({ path: `statusHosts.${at}`, message })
  }
  return statusHosts
}

function readStreamOptions(
  { streamPorts = [], streamHost = '0.0.0.0' }: NetworkOptions,
  issues: Issue[],
): Pick<NetworkSettings, 'streamPorts' | 'streamHost'> {
  if (streamPorts.length > STREAM_PORT_RANGES_MAX) {
    const message = `at most ${STREAM_PORT_RANGES_MAX} ranges (STREAM_PORT_RANGES_MAX)`
    issues.push({ path: 'streamPorts', message })
  }
  const ranges = streamPorts.map((text, at) => {
    const range = parsePortRange(text)
    if (range === null) {
      const message = `must be a port or a range of ports, such as 5000-5999: ${text}`
      issues.push({ path: `streamPorts.${at}`, message })
    }
    return range
  })
  if (!/^[0-9A-Za-z.:_-]+$/.test(streamHost) || streamHost.length > HOST_CHARS_MAX) {
    issues.push({ path: 'streamHost', message: `must be an address or a host name: ${streamHost}` })
  }
  return { streamPorts: ranges.filter((range) => range !== null), streamHost }
}

/** The trusted proxies for listeners. Null if there are none, which makes requests cheaper. */
export function trustedProxiesOf(settings: NetworkSettings): TrustedProxies | null {
  const { trustedProxies, clientAddressFrom } = settings
  if (trustedProxies.length === 0) return null
  return { networks: new Networks(trustedProxies), field: clientAddressFrom }
}
