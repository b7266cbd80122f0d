import { TRUSTED_NETWORKS_MAX, DENY_TARGETS_OPTION } from '#shared/addresses/denied-targets.ts'
import { isNetwork, Networks } from '#shared/addresses/networks.ts'
import { isHostPattern } from '#shared/addresses/own-hosts.ts'
import { HOST_CHARS_MAX, OWN_HOSTS_MAX } from '#shared/base/bounds.ts'
import { mustBe, type OptionTable, type SettingsOf } from '#shared/process/options.ts'
import { parsePortRange } from './streams/port-rules.ts'
import type { TrustedProxies } from './trusted-proxies.ts'

/** The part of the gateway's options about proxies, ports, and what definitions may reach. */
export const NETWORK_OPTIONS = {
  trustedProxies: {
    type: 'list',
    max: TRUSTED_NETWORKS_MAX,
    parse: mustBe('an address or a network without host bits, such as 10.0.0.0/8', isNetwork),
    description:
      'addresses and networks of proxies that are trusted to report their clients: CIDR,…',
  },
  clientAddressFrom: {
    type: 'choice',
    choices: ['x-forwarded-for', 'forwarded'],
    default: 'x-forwarded-for',
    description: 'the header in which trusted proxies report the client',
  },
  proxyProtocol: {
    type: 'choice',
    choices: ['off', 'accept', 'require'],
    default: 'off',
    description: 'whether trusted proxies send PROXY headers (v1, v2) on the HTTP port',
  },
  http2: {
    type: 'choice',
    choices: ['on', 'off', 'http-only', 'https-only'],
    default: 'on',
    description: 'whether clients may use HTTP/2: on both listeners, on none, or on one',
  },
  listenerPorts: {
    type: 'list',
    max: 64,
    parse: mustBe('a port or a range of ports, such as 8000-8999', parsePortRange),
    description: 'ports that Listeners may use, such as 80,443,8000-8999; default none',
  },
  streamPorts: {
    type: 'list',
    max: 64,
    parse: mustBe('a port or a range of ports, such as 5000-5999', parsePortRange),
    description: 'ports that Streams may use, such as 8443,5000-5999; default none',
  },
  streamHost: {
    type: 'text',
    default: '0.0.0.0',
    parse: mustBe(
      'an address or a host name',
      (host) => host.length <= HOST_CHARS_MAX && /^[\w.:-]+$/.test(host),
    ),
    description: 'listen address for the ports of Listeners and Streams',
  },
  statusHosts: {
    type: 'list',
    max: OWN_HOSTS_MAX,
    parse: mustBe('a host without a port, such as gw1.example.com or *.example.com', isHostPattern),
    description:
      'host names accepted on the status port, such as gw1.example.com,*.internal; default its addresses, localhost and the host name',
  },
  denyTargets: DENY_TARGETS_OPTION,
  allowFiles: {
    type: 'list',
    description:
      'folders whose files definitions may reference, such as client certificates and lists of targets: DIR,…; default none',
  },
  allowSockets: {
    type: 'list',
    description: 'folders whose Unix sockets definitions may use as targets: DIR,…; default none',
  },
} as const satisfies OptionTable

/** The values of these options. */
export type NetworkSettings = SettingsOf<typeof NETWORK_OPTIONS>

/** The trusted proxies for listeners. Null if there are none, which makes requests cheaper. */
export function buildTrustedProxies(settings: NetworkSettings): TrustedProxies | null {
  const { trustedProxies, clientAddressFrom } = settings
  if (trustedProxies.length === 0) return null
  return { networks: new Networks(trustedProxies), field: clientAddressFrom }
}
