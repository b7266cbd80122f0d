import { deniedNetworks, type DenyList } from '../shared/addresses/denied-targets.ts'
import type { CheckedServerOptions } from './options.ts'

/**
 * Addresses that Webhooks may not call, in addition to the node's API. `peer`: the actual `HOST:PORT` of the peer port.
 */
export function denyList(options: CheckedServerOptions, peer: string): DenyList {
  const port = Number(peer.slice(peer.lastIndexOf(':') + 1))
  const links = { host: options.peer.host, port, name: 'the peer port of this node' }
  return { networks: deniedNetworks(options.denyTargets), ownPorts: [links] }
}
