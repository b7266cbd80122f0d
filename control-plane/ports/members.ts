import type { Release } from '#shared/base/features.ts'
import type { NodeId } from '../raft/messages.ts'

export type HostPort = { readonly host: string; readonly port: number }

/** Resolves names, without a cache. Each method rejects with an Error that contains the name and the reason. */
export type Lookup = {
  /** All IPv4 and IPv6 addresses of a host. Returns the host itself if it is an address. */
  addresses(host: string): Promise<readonly string[]>
  /** Hosts and ports of a service, from its SRV records. */
  services(name: string): Promise<readonly HostPort[]>
}

/** A node's name and addresses. */
export type NodeAddress = {
  readonly id: NodeId
  readonly name: string
  /** `http://127.0.0.1:7400` */
  readonly api: string
  /** `127.0.0.1:7401` */
  readonly peer: string
  /** The version that it runs. While that is unknown, the node counts as having the lowest feature level. */
  readonly release?: Release | undefined
}

/**
 * The membership of a node id. Ids are never reused: a removed node that joins again has a fresh data directory and a
 * new id, even under the same name.
 */
export type Membership = 'member' | 'removed' | 'stranger'

/** A node's permanent identity, written once when it forms or joins a cluster. */
export type Identity = { readonly clusterId: string; readonly nodeId: NodeId }
