import { describeError } from '#shared/base/errors.ts'
import { KeptList } from '#shared/process/kept-list.ts'
import type { Logger } from '#shared/base/logger.ts'
import { localCaller } from '#control-plane/access/caller.ts'
import type { Clock } from '#control-plane/base/clock.ts'
import type { NodeCalls } from '#control-plane/api/cluster/node-calls.ts'

/** How long another node may take to delete records. */
const NODE_MS_MAX = 60_000
/** How often unavailable nodes are queried again. */
const RETRY_MS = 10_000

/** Records that a node still has to delete. */
type PendingDeletion = {
  readonly node: string
  readonly consumer: string
  readonly untilMs: number
}

export type ForgettingOptions = {
  readonly nodes: NodeCalls
  /** Sent with each call. */
  readonly headers: Readonly<Record<string, string>>
  readonly clock: Clock
  readonly logger: Logger
  /** File for what is pending. Null: it does not survive a restart. */
  readonly file: string | null
}

/** Instructs other nodes to delete records. Unavailable nodes are notified when they return. */
export class RecordDeletion {
  readonly #options: ForgettingOptions
  readonly #kept: KeptList<PendingDeletion> | null
  readonly #stop: () => void
  #pending: readonly PendingDeletion[] = []
  #opening: Promise<void> | null = null

  constructor(options: ForgettingOptions) {
    const { clock, file, logger } = options
    this.#options = options
    this.#kept = file === null ? null : new KeptList(file, 'records to delete', logger)
    this.#stop = clock.every(RETRY_MS, () => void this.#retry())
  }

  /** Returns the names of the nodes that will delete the records later. */
  async notifyAll(forgotten: Omit<PendingDeletion, 'node'>): Promise<readonly string[]> {
    await this.#open()
    const reported = this.#options.nodes.others().map(({ name }) => ({ ...forgotten, node: name }))
    const left = await this.#notify(reported)
    this.#pending = [...this.#pending, ...left]
    await this.#kept?.write(this.#pending)
    return left.map(({ node }) => node)
  }

  close(): void {
    this.#stop()
  }

  #open(): Promise<void> {
    this.#opening ??= (async () => {
      this.#pending = [...this.#pending, ...((await this.#kept?.read()) ?? [])]
    })()
    return this.#opening
  }

  async #retry(): Promise<void> {
    await this.#open()
    const requested = this.#pending
    if (requested.length === 0) return
    const left = await this.#notify(requested)
    this.#pending = [...left, ...this.#pending.filter((each) => !requested.includes(each))]
    await this.#kept?.write(this.#pending)
  }

  /** Returns what is left to do. The records of a removed member are gone. */
  async #notify(all: readonly PendingDeletion[]): Promise<readonly PendingDeletion[]> {
    const { nodes, headers, logger } = this.#options
    const left = all.map(async (pending): Promise<readonly PendingDeletion[]> => {
      const node = nodes.others().find(({ name }) => name === pending.node)
      if (node === undefined) return []
      const until = new Date(pending.untilMs).toISOString()
      const target = `/v1/analytics/consumers/${encodeURIComponent(pending.consumer)}?until=${until}`
      try {
        // The node that received the call has checked the caller's permissions.
        const caller = localCaller('')
        await nodes.json(node, {
          method: 'DELETE',
          target,
          caller,
          headers,
          timeoutMs: NODE_MS_MAX,
        })
        return []
      } catch (error) {
        const fields = { node: node.name, reason: describeError(error) }
        logger.debug(fields, 'a node will delete the records of a consumer later')
        return [pending]
      }
    })
    return (await Promise.all(left)).flat()
  }
}
