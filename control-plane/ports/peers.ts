import type { Message, NodeId } from '../raft/messages.ts'
import type { OutgoingSnapshot } from './disk.ts'
import type { NodeAddress } from './members.ts'

/** A message between nodes outside of Raft. `body` is JSON. */
export type PeerNote = { readonly type: string; readonly body: unknown }

export type PeerHandler = {
  /** A Raft message from a member; never a local one. */
  onMessage(message: Message): void
  /** More of a slow frame has arrived from a member whose last message showed it as the leader of `term`. */
  onSlowFrame(from: NodeId, term: number): void
  /** A note without a response. */
  onNote(from: NodeId, note: PeerNote): void
  /** A note with a response. A rejection is sent back as an error. */
  onCall(from: PeerIdentity, call: PeerNote): Promise<unknown>
  /** An incoming snapshot. Resolves when it is staged; then the `snap` message goes to onMessage. */
  onSnapshot(
    message: Extract<Message, { type: 'snap' }>,
    chunks: AsyncIterable<Uint8Array>,
  ): Promise<void>
  /** Messages to this node were probably lost. */
  onUnreachable(id: NodeId): void
  /**
   * The node has disconnected and accepts no connection, so its process has probably ended. May be called repeatedly.
   */
  onGone(id: NodeId): void
}

/** Whether a node's API requires tokens: `--auth`. */
export type Auth = 'on' | 'off'

/** Options that must be the same on all nodes of a cluster. */
export type CommonOptions = {
  /** Omitted by a node without an API. */
  readonly auth?: Auth | undefined
  /** Ids of the keys in `--seal-key`. The first one encrypts. Only nodes without a cluster report them. */
  readonly sealKeyIds?: readonly string[] | undefined
}

/** The identity that the peer of a connection claims. */
export type PeerIdentity = NodeAddress &
  CommonOptions & {
    readonly clusterId: string | null
    /** Whether a certificate proves it, as determined by this node. Never sent. */
    readonly isVerified?: boolean
  }

/**
 * Best-effort connections to other nodes. They may drop, delay or repeat messages. They never corrupt them, and never
 * reorder them on one connection.
 */
export type Transport = {
  /**
   * Returns false if the message was dropped, because the peer is unknown or its queue is full. A congested link also
   * drops repeats of an append.
   */
  send(message: Message): boolean
  /** A caller waits at another member for a commit, so commits must be sent immediately for a while. */
  readonly expediteCommits?: () => void
  sendNote(to: NodeId, note: PeerNote): boolean
  /** Calls the node at an address, member or not. Rejects with PEER_UNREACHABLE, TIMEOUT, or the peer's error. */
  call(
    peer: string,
    note: PeerNote,
    timeoutMs: number,
  ): Promise<{ readonly from: PeerIdentity; readonly body: unknown }>
  /** Sends a snapshot with its `snap` message. Rejects if it did not arrive completely. */
  sendSnapshot(
    message: Extract<Message, { type: 'snap' }>,
    snapshot: OutgoingSnapshot,
  ): Promise<void>
  /** Sets the current members. Closes connections to others, and opens those to new members. */
  setPeers(peers: readonly NodeAddress[]): void
  /**
   * A member reported an address that differs from the membership. Uses it until the membership changes. Ignores nodes
   * that are not members.
   */
  updateAddress(address: NodeAddress): void
  /** The address that a member reported, if it differs from the membership; otherwise null. */
  reportedAddress(id: NodeId): NodeAddress | null
  /** Milliseconds since the last data from a peer. Null if there was none, or if the peer is gone. */
  lastHeardMs(id: NodeId): number | null
  close(): Promise<void>
}
