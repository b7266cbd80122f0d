import { join } from 'node:path'
import type { Alarms } from '../../../shared/alarms.ts'
import { describeError, isRaftwayError, RaftwayError } from '../../../shared/errors.ts'
import type { Logger } from '../../../shared/logger.ts'
import type { Caller } from '../../../control-plane/access/caller.ts'
import type { StoreOptions } from '../store/protocol.ts'
import { openStoreClient, type StoreClient } from '../store/store-client.ts'
import { NodeCalls, type NodeCallsOptions } from '../../../control-plane/api/cluster/node-calls.ts'
import type { ApiContext } from '../../../control-plane/api/context.ts'
import { ApiDeletions } from './api-deletions.ts'
import { BatchDeduplication } from './batch-deduplication.ts'
import { Forgetting } from './forgetting.ts'

/** How long another node may take for a query. Then it counts as missing. */
const NODE_MS_MAX = 10_000

/** What all nodes answered. `missing`: names of the nodes that did not. */
type Gathered<T> = { readonly parts: readonly T[]; readonly missing: readonly string[] }

type TrafficOptions = NodeCallsOptions & {
  readonly logger: Logger
  readonly alarms: Alarms
  /** Null: this node keeps no records. */
  readonly analytics: StoreOptions | null
}

/** By node: tests run several in one process. */
const running = new WeakMap<ApiContext, Traffic>()

/** Opens the access records of a node. */
export async function startTraffic(
  api: ApiContext,
  options: Pick<TrafficOptions, 'alarms' | 'tls' | 'analytics'>,
): Promise<Traffic> {
  const { plane, clock, logger } = api
  const traffic = new Traffic({ plane, clock, logger, ...options })
  running.set(api, traffic)
  await traffic.open()
  return traffic
}

/** Returns what `startTraffic` has opened for this node. */
export function trafficOf(api: ApiContext): Traffic {
  const traffic = running.get(api)
  if (traffic !== undefined) return traffic
  throw new RaftwayError('INTERNAL', 'Analytics has not started.')
}

/** The access records of the cluster: each node keeps those that it got from gateways. */
class Traffic {
  /** The other nodes. */
  readonly nodes: NodeCalls
  readonly forgetting: Forgetting
  /** Number of exports in progress. */
  exports = 0
  /** Null: this node keeps no records. */
  readonly doubts: BatchDeduplication | null
  readonly #store: StoreClient | null
  readonly #beginnings: ApiDeletions | null
  readonly #logger: Logger
  readonly #self: string

  constructor(options: TrafficOptions) {
    const { analytics, logger, clock } = options
    const dir = analytics?.dir ?? null
    this.#logger = logger
    this.#self = options.plane.self.name
    this.#store = analytics === null ? null : openStoreClient(analytics, options)
    this.nodes = new NodeCalls(options)
    const store = this.#store
    this.doubts =
      store === null ? null : new BatchDeduplication({ store, nodes: this.nodes, clock })
    const file = dir === null ? null : join(dir, 'to-forget.json')
    this.forgetting = new Forgetting({ nodes: this.nodes, clock, logger, file })
    this.#beginnings =
      dir === null ? null : new ApiDeletions({ ...options, file: join(dir, 'ended-apis.json') })
  }

  async open(): Promise<void> {
    await this.#beginnings?.open()
  }

  /** Whether this node keeps records. */
  get hasStore(): boolean {
    return this.#store !== null
  }

  /** The store of this node. Throws ANALYTICS_OFF. */
  get store(): StoreClient {
    if (this.#store !== null) return this.#store
    throw new RaftwayError(
      'ANALYTICS_OFF',
      'This node keeps no access records: start it with --analytics on.',
    )
  }

  /**
   * Queries all nodes. `here` queries this one. The others get `target`, and respond with their own records only. Throws ANALYTICS_OFF
   * if no node keeps records, and this node's error if none responds.
   */
  async gather<T>(
    here: () => Promise<T>,
    { target, caller }: { readonly target: string; readonly caller: Caller },
  ): Promise<Gathered<T>> {
    const { nodes } = this
    const missing: string[] = []
    const askOther = async (node: ReturnType<NodeCalls['others']>[number]): Promise<T | null> => {
      const call = { method: 'GET', target, caller, timeoutMs: NODE_MS_MAX } as const
      try {
        return (await nodes.json(node, call)) as T // The same code has written it.
      } catch (error) {
        if (isRaftwayError(error, 'ANALYTICS_OFF')) return null
        this.#logger.debug(
          { node: node.name, reason: describeError(error) },
          'a node is missing from a query',
        )
        missing.push(node.name)
        return null
      }
    }
    let failure: unknown = null
    const askHere = async (): Promise<T | null> => {
      if (this.#store === null) return null
      try {
        return await here()
      } catch (error) {
        failure = error
        missing.push(this.#self)
        return null
      }
    }
    const answers = await Promise.all([askHere(), ...nodes.others().map(askOther)])
    const parts = answers.filter((answer) => answer !== null)
    if (parts.length === 0 && failure !== null) throw failure
    if (parts.length === 0 && missing.length === 0) {
      const detail = 'No node keeps access records: start the nodes with --analytics on.'
      throw new RaftwayError('ANALYTICS_OFF', detail)
    }
    return { parts, missing: missing.toSorted() }
  }

  /** Earlier records of an API belong to another one that had its name. In milliseconds since 1970. */
  beginningOf(api: string): number {
    return this.#beginnings?.of(api) ?? 0
  }

  async close(): Promise<void> {
    this.forgetting.close()
    this.doubts?.close()
    this.#beginnings?.close()
    await this.nodes.close()
    await this.#store?.close()
  }
}
