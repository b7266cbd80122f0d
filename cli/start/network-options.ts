import type { NetworkOptions } from '../../gateway/process/options.ts'
import type { ArgumentsOf, OptionSpecs } from '../command.ts'

/** For gateways, and for nodes, which post quota alerts. */
export const DENY_TARGETS_OPTION = {
  type: 'string',
  describe:
    'addresses and networks that definitions may not call: CIDR,…; "default" in the list stands for link-local and cloud metadata addresses, which are the default',
} as const

/** Trusted proxies, and the additional ports that a gateway may open. */
export const NETWORK_OPTIONS = {
  'trusted-proxies': {
    type: 'string',
    describe: 'addresses and networks of proxies whose word about their clients counts: CIDR,…',
  },
  'client-address-from': {
    type: 'string',
    choices: ['x-forwarded-for', 'forwarded'],
    default: 'x-forwarded-for',
    describe: 'the header in which trusted proxies report the client',
  },
  'proxy-protocol': {
    type: 'string',
    choices: ['off', 'accept', 'require'],
    default: 'off',
    describe: 'whether trusted proxies send PROXY headers (v1, v2) on the HTTP port',
  },
  http2: {
    type: 'string',
    choices: ['on', 'off', 'http-only', 'https-only'],
    default: 'on',
    describe: 'whether clients may use HTTP/2: on both listeners, on none, or on one',
  },
  'stream-ports': {
    type: 'string',
    describe: 'ports that Streams may use, such as 8443,5000-5999; default none',
  },
  'stream-host': {
    type: 'string',
    default: '0.0.0.0',
    describe: 'listen address for Stream ports',
  },
  'status-hosts': {
    type: 'string',
    describe:
      'host names accepted on the status port, such as gw1.example.com,*.internal; default its addresses, localhost and the host name',
  },
  'deny-targets': DENY_TARGETS_OPTION,
  'allow-files': {
    type: 'string',
    describe:
      'folders whose files definitions may name, such as client certificates and lists of targets: DIR,…; default none',
  },
} as const satisfies OptionSpecs

/** The arguments from `NETWORK_OPTIONS`. */
type NetworkArguments = ArgumentsOf<typeof NETWORK_OPTIONS>

/** Converts the arguments to options of a gateway. */
export function readNetworkArguments(args: NetworkArguments): NetworkOptions {
  return {
    trustedProxies: listOf(args['trusted-proxies']),
    clientAddressFrom: args['client-address-from'],
    proxyProtocol: args['proxy-protocol'],
    http2: args.http2,
    streamPorts: listOf(args['stream-ports']),
    streamHost: args['stream-host'],
    statusHosts: listOf(args['status-hosts']),
    denyTargets: listOf(args['deny-targets']),
    allowFiles: listOf(args['allow-files']),
  }
}

function listOf(text: string | undefined): readonly string[] {
  return (text ?? '').split(',').flatMap((item) => (item.trim() === '' ? [] : [item.trim()]))
}
