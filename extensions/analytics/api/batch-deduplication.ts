import { z } from 'zod'
import { isRaftwayError } from '../../../shared/errors.ts'
import { localCaller, type Caller } from '../../../control-plane/access/caller.ts'
import type { Doubt } from '../store/protocol.ts'
import type { StoreClient } from '../store/store-client.ts'
import type { Clock } from '../../../control-plane/clock.ts'
import type { NodeCalls } from '../../../control-plane/api/cluster/node-calls.ts'

/** Timeout for another node to report whether it has a batch. The gateway waits in the meantime. */
const CLAIM_MS_MAX = 2_000
/** How often unavailable nodes are queried again. */
const RETRY_MS = 15_000

const claimSchema = z.object({ has: z.boolean() })

export type DeduplicationOptions = {
  readonly store: StoreClient
  readonly nodes: NodeCalls
  readonly clock: Clock
}

/**
 * Deduplicates a batch that a gateway sent to several nodes. That happens when a node did not respond, but may have stored the batch
 * anyway. The later node queries the earlier ones. A node that reports not having the batch will never accept it.
 */
export class BatchDeduplication {
  readonly #options: DeduplicationOptions
  readonly #stop: () => void
  #isAsking = false

  constructor(options: DeduplicationOptions) {
    this.#options = options
    this.#stop = options.clock.every(RETRY_MS, () => void this.#askAgain())
  }

  /**
   * Asks the nodes that may have a batch. `known`: one has it. Null: none has it. Otherwise, some could not be asked.
   */
  async ask(
    id: string,
    { gateway, nodes }: Doubt,
    caller: Caller,
  ): Promise<'known' | Doubt | null> {
    const answers = await Promise.all(
      nodes.map(async (name) => ({ name, has: await this.#claim(name, { id, gateway }, caller) })),
    )
    if (answers.some(({ has }) => has === true)) return 'known'
    const silent = answers.filter(({ has }) => has === null).map(({ name }) => name)
    return silent.length === 0 ? null : { gateway, nodes: silent }
  }

  close(): void {
    this.#stop()
  }

  /** Null: the node did not respond. */
  async #claim(
    name: string,
    { id, gateway }: { readonly id: string; readonly gateway: string },
    caller: Caller,
  ): Promise<boolean | null> {
    const { nodes } = this.#options
    const node = nodes.others().find((other) => other.name === name || other.api === name)
    // The records of a removed member are gone.
    if (node === undefined) return false
    const target = `/v1/gateways/${encodeURIComponent(gateway)}/records/${encodeURIComponent(id)}/claim`
    try {
      const call = { method: 'POST', target, caller, timeoutMs: CLAIM_MS_MAX } as const
      return claimSchema.parse(await nodes.json(node, call)).has
    } catch (error) {
      return isRaftwayError(error, 'ANALYTICS_OFF') ? false : null
    }
  }

  /** Never rejects: failed queries are retried. */
  async #askAgain(): Promise<void> {
    const { store } = this.#options
    if (this.#isAsking || !store.isRunning) return
    this.#isAsking = true
    try {
      for (const { id, ...doubt } of await store.ask('doubts')) {
        const answer = await this.ask(id, doubt, localCaller(''))
        if (answer === null || answer === 'known')
          await store.ask('settle', { id, keeps: answer === null })
      }
    } catch {
      // The store has ended, or starts again.
    }
    this.#isAsking = false
  }
}
