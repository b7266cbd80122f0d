import { isLoopbackHost } from '#shared/addresses/loopback-host.ts'
import { isNetwork } from '#shared/addresses/networks.ts'
import { parseSecretHost } from '#shared/definitions/secrets/secret-hosts.ts'
import {
  mustBe,
  parseHostPort,
  parseListenAddress,
  type HostPort,
  type OptionTable,
} from '#shared/process/options.ts'
import { DEFAULT_TRUST_DOMAIN } from '#shared/definitions/service-identity.ts'

const section = 'Service mesh'

/** The options that the mesh adds to `raftway gateway start`. */
export const MESH_GATEWAY_OPTIONS = {
  inbound: {
    flag: 'mesh',
    section,
    type: 'text',
    parse: mustBe('HOST:PORT or :PORT, such as :4143', parseListenAddress),
    description: 'HOST:PORT for calls from other gateways, over mutual TLS; default none',
  },
  advertised: {
    flag: 'advertise-mesh',
    section,
    needs: 'mesh',
    type: 'text',
    parse: mustBe(
      'HOST:PORT at which other machines reach this one, such as 10.0.0.7:4143',
      parseReachable,
    ),
    description:
      'HOST:PORT at which other gateways reach the mesh port; default --mesh, or for 0.0.0.0 the address that leads to the nodes',
  },
  outbound: {
    section,
    type: 'text',
    parse: mustBe(
      'HOST:PORT on loopback, such as 127.0.0.1:4140, because its clients get the identity of this gateway',
      (text) => {
        const address = parseListenAddress(text, '127.0.0.1')
        return address !== null && isLoopbackHost(address.host) ? address : null
      },
    ),
    description:
      "HOST:PORT on loopback for the application's calls to other services; default none",
  },
  outboundHosts: {
    section,
    needs: 'outbound',
    type: 'list',
    max: 256,
    parse: mustBe(
      'a host or *.example.com, optionally with a port, or a network such as 10.1.0.0/16',
      (text) => isNetwork(text) || parseSecretHost(text) !== null,
    ),
    description:
      'hosts outside the mesh that the application may reach through the outbound port, such as api.example.com:443,*.example.org; default none',
  },
} as const satisfies OptionTable

/** The options that the mesh adds to `raftway server start`. */
export const MESH_NODE_OPTIONS = {
  domain: {
    flag: 'mesh-domain',
    section,
    type: 'text',
    default: DEFAULT_TRUST_DOMAIN,
    parse: mustBe('a DNS name in lower case, such as prod.example.com', (text) =>
      /^[a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?$/.test(text),
    ),
    description: 'trust domain in the identities of sidecars: spiffe://DOMAIN/GROUP',
  },
  certificateLifetimeMs: {
    flag: 'mesh-certificate-lifetime',
    section,
    type: 'duration',
    default: '7d',
    min: '7s',
    max: '90d',
    description:
      'how long the certificates of sidecars are valid; they are renewed after a seventh of that',
  },
} as const satisfies OptionTable

declare module '#gateway/process/options.ts' {
  interface GatewayOptionTables {
    mesh: typeof MESH_GATEWAY_OPTIONS
  }
}

declare module '#control-plane/options.ts' {
  interface NodeOptionTables {
    mesh: typeof MESH_NODE_OPTIONS
  }
}

/** Whether a host stands for all addresses of a machine. */
export function isUnspecified(host: string): boolean {
  return host === '0.0.0.0' || host === '::'
}

/** Parses an address that another machine can connect to. Null for anything else. */
export function parseReachable(text: string): HostPort | null {
  const address = parseHostPort(text)
  if (address === null || address.port === 0 || isUnspecified(address.host)) return null
  return /^[\w.:-]{1,253}$/.test(address.host) ? address : null
}
