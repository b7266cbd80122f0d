import { RaftwayError } from '#shared/base/errors.ts'
import type { PeerHandler, PeerIdentity, PeerNote } from '../../ports.ts'
import type { Message, MessageOf, NodeId } from '../../raft/messages.ts'

/** Answers calls while a node has no cluster. */
export type FreshResponder = { onCall(from: PeerIdentity, call: PeerNote): Promise<unknown> }

/** Receives everything from peers. Passes it to the fresh responder first, and to the node once it exists. */
export class PeerSwitch implements PeerHandler {
  readonly #fresh: FreshResponder
  #node: PeerHandler | null = null

  constructor(fresh: FreshResponder) {
    this.#fresh = fresh
  }

  /** Passes everything to the node from now on. */
  deliverTo(node: PeerHandler): void {
    this.#node = node
  }

  onMessage(message: Message): void {
    // Earlier messages are dropped. Raft resends what the node has missed.
    this.#node?.onMessage(message)
  }

  onSlowFrame(from: NodeId, term: number): void {
    this.#node?.onSlowFrame(from, term)
  }

  onNote(from: NodeId, note: PeerNote): void {
    this.#node?.onNote(from, note)
  }

  onCall(from: PeerIdentity, call: PeerNote): Promise<unknown> {
    return this.#node === null ? this.#fresh.onCall(from, call) : this.#node.onCall(from, call)
  }

  async onSnapshot(message: MessageOf<'snap'>, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    if (this.#node === null) throw new RaftwayError('NOT_FORMED', 'this node has no cluster yet')
    await this.#node.onSnapshot(message, chunks)
  }

  onUnreachable(id: NodeId): void {
    this.#node?.onUnreachable(id)
  }

  onGone(id: NodeId): void {
    this.#node?.onGone(id)
  }
}
