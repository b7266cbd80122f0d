import { isRaftwayError, levelOfFailure, RaftwayError } from '#shared/base/errors.ts'
import type { Logger } from '#shared/base/logger.ts'
import type {
  FreeSpace,
  HardState,
  IncomingSnapshot,
  NodeId,
  RestoredState,
  SnapshotMeta,
  Transport,
} from '../../ports.ts'
import type { MessageOf } from '../../raft/messages.ts'
import type { RawNode } from '../../raft/raw-node.ts'
import type { NodeStore } from '../../storage/node-store.ts'
import { assertRoom } from '../../storage/disk-space.ts'

/** A snapshot that was received completely. */
export type StagedSnapshot = { readonly meta: SnapshotMeta; readonly incoming: IncomingSnapshot }

type ExpectedSnapshot = { readonly from: NodeId; staged: StagedSnapshot | null }

/**
 * Sends snapshots to followers that are too far behind, and receives them from the leader. The Raft message carries only the metadata.
 * The state is read at the current applied index when it is sent. The receiver stages it next to its old state until Raft accepts it.
 */
export class Snapshots {
  readonly #raw: RawNode
  readonly #store: NodeStore
  readonly #transport: Transport
  readonly #logger: Logger
  readonly #wake: () => void
  readonly #space: FreeSpace
  readonly #onFatal: (error: unknown) => void
  readonly #id: NodeId
  readonly #sending = new Set<NodeId>()
  #expected: ExpectedSnapshot | null = null
  /** By index: a newer snapshot may arrive while an older one waits to be installed. */
  readonly #staged = new Map<number, StagedSnapshot>()

  constructor(options: {
    readonly self: { readonly id: NodeId }
    readonly raw: RawNode
    readonly store: NodeStore
    readonly transport: Transport
    readonly logger: Logger
    readonly wake: () => void
    readonly space: FreeSpace
    readonly onFatal: (error: unknown) => void
  }) {
    this.#raw = options.raw
    this.#id = options.self.id
    this.#store = options.store
    this.#transport = options.transport
    this.#logger = options.logger
    this.#wake = options.wake
    this.#space = options.space
    this.#onFatal = options.onFatal
  }

  /** Sends the state to a member that requested it, outside of Raft. Never rejects. */
  async sendRequested(to: NodeId, term: number): Promise<void> {
    if (this.#sending.has(to)) return
    this.#sending.add(to)
    try {
      await this.#stream({ type: 'snap', from: this.#id, to, term })
    } catch (error) {
      this.#logger[levelOfFailure(error)]({ to, err: error }, 'a copy of the state did not arrive')
    } finally {
      this.#sending.delete(to)
    }
  }

  /** The next snapshot from this member is a requested copy, not one for Raft. The caller must call `end`. */
  expectFrom(from: NodeId): { staged(): StagedSnapshot | null; end(): Promise<void> } {
    const expected: ExpectedSnapshot = { from, staged: null }
    this.#expected = expected
    return {
      staged: () => expected.staged,
      end: async () => {
        this.#expected = null
        // If the copy was installed, `discard` has no effect.
        await expected.staged?.incoming.discard()
      },
    }
  }

  /** Sends the state to a follower and reports the result to the core. Never rejects. */
  async send(message: MessageOf<'snap'>): Promise<void> {
    if (this.#sending.has(message.to)) return
    this.#sending.add(message.to)
    try {
      await this.#stream(message)
      this.#raw.reportSnapshot(message.to, 'finish')
    } catch (error) {
      this.#logger[levelOfFailure(error)](
        { to: message.to, err: error },
        'a snapshot did not arrive; it will be sent again',
      )
      this.#raw.reportSnapshot(message.to, 'failure')
    } finally {
      this.#sending.delete(message.to)
      this.#wake()
    }
  }

  async #stream(message: Omit<MessageOf<'snap'>, 'snapshot'>): Promise<void> {
    const snapshot = await this.#store.openSnapshot()
    try {
      this.#logger.info({ to: message.to, index: snapshot.meta.index }, 'sending a snapshot')
      await this.#transport.sendSnapshot({ ...message, snapshot: snapshot.meta }, snapshot)
    } finally {
      await snapshot.close()
    }
  }

  /** Stages an incoming snapshot, then passes the message to Raft. Rejects if the snapshot is incomplete. */
  async receive(message: MessageOf<'snap'>, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const incoming = await this.#store.receiveSnapshot(message.snapshot)
    try {
      for await (const chunk of chunks) {
        assertRoom(this.#space)
        await incoming.write(chunk)
      }
      await incoming.finish()
    } catch (error) {
      await incoming.discard()
      // A snapshot of a later version would be sent again and again, without ever being readable.
      if (isRaftwayError(error, 'VERSION_TOO_OLD')) this.#onFatal(error)
      throw error
    }
    const staged = { meta: message.snapshot, incoming }
    if (this.#expected?.from === message.from && this.#expected.staged === null) {
      this.#expected.staged = staged
      return
    }
    const before = this.#staged.get(message.snapshot.index)
    this.#staged.set(message.snapshot.index, staged)
    await before?.incoming.discard()
    this.#raw.step(message)
    this.#wake()
  }

  /** Installs the staged snapshot, in one synchronous batch with the hard state. */
  async install(meta: SnapshotMeta, hardState: HardState): Promise<RestoredState> {
    const staged = this.#staged.get(meta.index)
    if (staged === undefined || staged.meta.term !== meta.term) {
      throw new RaftwayError('INTERNAL', `no staged snapshot at index ${meta.index}`)
    }
    this.#staged.delete(meta.index)
    const restored = await this.#store.installSnapshot(staged.incoming, hardState)
    this.#logger.info(
      { index: meta.index, revision: restored.revision },
      'adopted a snapshot from the leader',
    )
    return restored
  }

  /** Discards snapshots that Raft did not accept. Those at or below the applied index are never installed. */
  async dropUnused(applied: number): Promise<void> {
    for (const [index, { incoming }] of this.#staged) {
      if (index > applied) continue
      this.#staged.delete(index)
      await incoming.discard()
    }
  }
}
