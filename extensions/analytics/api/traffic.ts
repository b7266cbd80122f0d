import { join } from 'node:path'
import type { Request } from 'express'
import { z } from 'zod'
import type { Alarms } from '#shared/base/alarms.ts'
import { describeError, isRaftwayError, RaftwayError } from '#shared/base/errors.ts'
import type { Logger } from '#shared/base/logger.ts'
import { localCaller, type Caller } from '#control-plane/access/caller.ts'
import { CLOCK_SKEW_MS, type Doubt, type StoreOptions } from '../store/protocol.ts'
import { openStoreClient, type StoreClient } from '../store/store-client.ts'
import { NodeCalls, type NodeCallsOptions } from '#control-plane/api/cluster/node-calls.ts'
import { isForwarded } from '#control-plane/api/cluster/forward.ts'
import type { ApiContext } from '#control-plane/api/context.ts'
import type { Clock } from '#control-plane/base/clock.ts'
import { KeptList } from '#shared/process/kept-list.ts'
import type { ControlPlane, MemberStatus } from '#control-plane/ports.ts'
import { RecordDeletion } from './record-deletion.ts'

/** How long another node may take for a query. Then it counts as missing. */
const NODE_MS_MAX = 10_000

/** How often a node exchanges what it knows with a shared store. */
const SHARE_MS = 2_000

/**
 * On calls between nodes. `same`: the sender uses the shared store itself. `read`: it does not, and the receiver is to read that store
 * for it. A cluster has one shared store at most.
 */
const SHARED_HEADER = 'raftway-shared-store'

type Headers = Readonly<Record<string, string>>

/** Queries another node. It must send the headers. */
type NodeQuery<T> = (node: MemberStatus, headers: Headers) => Promise<T>

/** What all nodes answered. `missing`: names of the nodes that did not. */
type GatheredResults<T> = { readonly parts: readonly T[]; readonly missing: readonly string[] }

type TrafficOptions = NodeCallsOptions & {
  readonly logger: Logger
  readonly alarms: Alarms
  /** Null: this node keeps no records. */
  readonly analytics: StoreOptions | null
  /** When the demo's sample history ends, in milliseconds since 1970. Null: there is none. */
  readonly sampleUntilMs: number | null
}

/** By node: tests run several in one process. */
const running = new WeakMap<ApiContext, Traffic>()

/** Opens the access records of a node. */
export async function startTraffic(
  api: ApiContext,
  options: Pick<TrafficOptions, 'alarms' | 'tls' | 'analytics' | 'sampleUntilMs'>,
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

/** The access records of the cluster: each node keeps those that it got from gateways, in its own store or in the shared one. */
class Traffic {
  /** The other nodes. */
  readonly nodes: NodeCalls
  readonly forgetting: RecordDeletion
  /** Number of exports in progress. */
  exports = 0
  /** Number of previews in progress. */
  searches = 0
  /** Whether this node stores whole client addresses. */
  readonly hasAddresses: boolean
  /** Whether gateways that have a Sink for the shared store should write to it themselves. */
  readonly prefersSink: boolean
  /** Null: this node keeps no records. */
  readonly doubts: BatchDeduplication | null
  readonly sampleUntilMs: TrafficOptions['sampleUntilMs']
  readonly #store: StoreClient | null
  readonly #beginnings: ApiDeletions | null
  readonly #logger: Logger
  readonly #self: string
  readonly #stopSharing: (() => void) | null
  /** The nodes that have ever used the same shared store. */
  #sharers: readonly string[] = []
  /** The nodes whose last response came from a store of their own. */
  readonly #keepers = new Set<string>()
  #isSharing = false

  constructor(options: TrafficOptions) {
    const { analytics, logger, clock } = options
    const dir = analytics?.dir ?? null
    this.#logger = logger
    this.sampleUntilMs = options.sampleUntilMs
    this.hasAddresses = analytics?.shortensAddresses === false
    this.#self = options.plane.self.name
    this.prefersSink = analytics?.clickhouse?.writers === 'gateways'
    // The files of DuckDB stay for `raftway traffic requests copy`.
    const below = analytics?.clickhouse === null ? '' : 'clickhouse'
    this.#store =
      analytics === null
        ? null
        : openStoreClient({ ...analytics, dir: join(analytics.dir, below) }, options)
    this.nodes = new NodeCalls(options)
    const store = this.#store
    const headers: Headers = store?.isShared === true ? { [SHARED_HEADER]: 'same' } : {}
    const isSharer = (node: string): boolean => this.#isSharer(node)
    this.doubts =
      store === null
        ? null
        : new BatchDeduplication({ store, nodes: this.nodes, clock, headers, isSharer })
    this.#stopSharing =
      store?.isShared === true ? clock.every(SHARE_MS, () => void this.#share()) : null
    const file = dir === null ? null : join(dir, 'to-forget.json')
    this.forgetting = new RecordDeletion({ nodes: this.nodes, headers, clock, logger, file })
    this.#beginnings =
      dir === null ? null : new ApiDeletions({ ...options, file: join(dir, 'ended-apis.json') })
  }

  async open(): Promise<void> {
    await this.#beginnings?.open()
    // This also creates the tables, without delaying the start of the node.
    if (this.#store?.isShared === true) void this.#share()
  }

  /** Never rejects: the alarm of the store has the reason. */
  async #share(): Promise<void> {
    if (this.#isSharing) return
    this.#isSharing = true
    const sharing = { node: this.#self, deletions: this.#beginnings?.list ?? [] }
    this.#sharers = await this.store.call('share', sharing).catch(() => this.#sharers)
    this.#isSharing = false
  }

  /** Whether a node has no records besides those in this node's store, as far as is known. */
  #isSharer(node: string): boolean {
    return this.#sharers.includes(node) && !this.#keepers.has(node)
  }

  /** Whether a call comes from a node that uses the same store as this one. */
  sharesWithSender(request: Request): boolean {
    const isSame = isForwarded(request) && request.headers[SHARED_HEADER] === 'same'
    return isSame && this.#store?.isShared === true
  }

  /** Throws ANALYTICS_OFF if another node asks for this node's own records, and it only has the shared store. */
  checkRequest(request: Request): void {
    if (this.store.isShared && isForwarded(request) && request.headers[SHARED_HEADER] !== 'read')
      throw new RaftwayError('ANALYTICS_OFF', 'This node has no records of its own.')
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
  gather<T>(
    here: () => Promise<T>,
    { target, caller }: { readonly target: string; readonly caller: Caller },
  ): Promise<GatheredResults<T>> {
    const call = { method: 'GET', target, caller, timeoutMs: NODE_MS_MAX } as const
    // The same code has written the response.
    return this.gatherWith(
      here,
      async (node, headers) => (await this.nodes.json(node, { ...call, headers })) as T,
    )
  }

  /** Like `gather`, with a function that queries another node. */
  async gatherWith<T>(here: () => Promise<T>, there: NodeQuery<T>): Promise<GatheredResults<T>> {
    let failure: unknown = null
    const queryLocal = async (): Promise<readonly T[]> => {
      try {
        return this.#store === null ? [] : [await here()]
      } catch (error) {
        failure = error
        return []
      }
    }
    const [own, others] = await Promise.all([queryLocal(), this.queryOthers(there)])
    const parts = [...own, ...others.parts]
    const missing = failure === null ? others.missing : [this.#self, ...others.missing]
    if (parts.length === 0 && failure !== null) throw failure
    if (parts.length === 0 && missing.length === 0) {
      const detail = 'No node keeps access records: start the nodes with --analytics on.'
      throw new RaftwayError('ANALYTICS_OFF', detail)
    }
    return { parts, missing: missing.toSorted() }
  }

  /** Queries the stores besides this node's, each one once: those of other nodes, and the shared one. */
  async queryOthers<T>(there: NodeQuery<T>): Promise<GatheredResults<T>> {
    const parts: T[] = []
    const missing: string[] = []
    const ask = async (
      node: MemberStatus,
      headers: Headers,
    ): Promise<'answered' | 'off' | 'failed'> => {
      try {
        parts.push(await there(node, headers))
        return 'answered'
      } catch (error) {
        if (isRaftwayError(error, 'ANALYTICS_OFF')) return 'off'
        const fields = { node: node.name, reason: describeError(error) }
        this.#logger.debug(fields, 'a node is missing from a query')
        if (!this.#isSharer(node.name)) missing.push(node.name)
        return 'failed'
      }
    }
    const others = this.nodes
      .others()
      .filter(({ name, healthy }) => healthy || !this.#isSharer(name))
    const outcomes = await Promise.all(others.map((node) => ask(node, {})))
    let needsShared = this.#store?.isShared !== true
    for (const [at, node] of others.entries()) {
      if (outcomes[at] === 'answered') this.#keepers.add(node.name)
      if (outcomes[at] !== 'off') continue
      this.#keepers.delete(node.name)
      // Not again after a failure: a part of the response may have been counted.
      if (needsShared) needsShared = (await ask(node, { [SHARED_HEADER]: 'read' })) === 'off'
    }
    return { parts, missing }
  }

  /** Earlier records of an API belong to another one that had its name. In milliseconds since 1970. */
  creationTime(api: string): number {
    // A shared store knows the deletions that this node has missed.
    return Math.max(
      this.#beginnings?.of(api) ?? 0,
      this.#store?.isShared === true ? 0 : (this.#beginnings?.floorMs ?? 0),
    )
  }

  async close(): Promise<void> {
    this.#stopSharing?.()
    this.forgetting.close()
    this.doubts?.close()
    this.#beginnings?.close()
    await this.nodes.close()
    await this.#store?.close()
  }
}

/** Timeout for another node to report whether it has a batch. The gateway waits in the meantime. */
const CLAIM_MS_MAX = 2_000
/** How often unavailable nodes are queried again. */
const RETRY_MS = 15_000

const claimSchema = z.object({ has: z.boolean() })

type DeduplicationOptions = {
  readonly store: StoreClient
  readonly nodes: NodeCalls
  readonly clock: Clock
  readonly headers: Headers
  /** Whether a node uses the same store, which drops a repeat itself. */
  readonly isSharer: (node: string) => boolean
}

/**
 * Deduplicates a batch that a gateway sent to several nodes. That happens when a node did not respond, but may have stored the batch
 * anyway. The later node queries the earlier ones. A node that reports not having the batch will never accept it.
 */
class BatchDeduplication {
  readonly #options: DeduplicationOptions
  readonly #stop: () => void
  #isQuerying = false

  constructor(options: DeduplicationOptions) {
    this.#options = options
    this.#stop = options.clock.every(RETRY_MS, () => void this.#retryQueries())
  }

  /**
   * Asks the nodes that may have a batch. `known`: one has it. Null: none has it. Otherwise, some could not be asked.
   */
  async query(
    id: string,
    { gateway, nodes }: Doubt,
    caller: Caller,
  ): Promise<'known' | Doubt | null> {
    const responses = await Promise.all(
      nodes.map(async (name) => ({ name, has: await this.#claim(name, { id, gateway }, caller) })),
    )
    if (responses.some(({ has }) => has === true)) return 'known'
    const silent = responses.filter(({ has }) => has === null).map(({ name }) => name)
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
    const { nodes, headers, isSharer } = this.#options
    const node = nodes.others().find((other) => other.name === name || other.api === name)
    // The records of a removed member are gone.
    if (node === undefined || isSharer(node.name)) return false
    const target = `/v1/gateways/${encodeURIComponent(gateway)}/records/${encodeURIComponent(id)}/claim`
    try {
      const call = { method: 'POST', target, caller, headers, timeoutMs: CLAIM_MS_MAX } as const
      return claimSchema.parse(await nodes.json(node, call)).has
    } catch (error) {
      return isRaftwayError(error, 'ANALYTICS_OFF') ? false : null
    }
  }

  /** Never rejects: failed queries are retried. */
  async #retryQueries(): Promise<void> {
    const { store } = this.#options
    if (this.#isQuerying || !store.isRunning) return
    this.#isQuerying = true
    try {
      for (const { id, ...doubt } of await store.call('doubts')) {
        const response = await this.query(id, doubt, localCaller(''))
        if (response === null || response === 'known')
          await store.call('settle', { id, keeps: response === null })
      }
    } catch {
      // The store has ended, or starts again.
    }
    this.#isQuerying = false
  }
}

/** Deleted APIs that are remembered. The oldest are forgotten first, and then count as deleted when the list was full. */
const ENDS_MAX = 10_000

/** Latest revisions that are searched for deleted APIs after a start. */
const HISTORY_READ = 100

type ApiBeginningsOptions = {
  readonly plane: ControlPlane
  readonly clock: Clock
  readonly file: string
  readonly logger: Logger
}

type ApiDeletion = { readonly name: string; readonly atMs: number }

/** Remembers when APIs were deleted, or given to another team. The next owner of the name must not see the earlier records. */
class ApiDeletions {
  readonly #ends = new Map<string, number>()
  readonly #kept: KeptList<ApiDeletion>
  readonly #stops: readonly (() => void)[]
  #floorMs = 0
  /** After the first state, a reset means that a snapshot replaced it. The changes in between are unknown. */
  #hasState = false
  /** The floor before the last reset. Null once a revision has been applied since. */
  #floorBeforeMs: number | null = null

  constructor({ plane, clock, file, logger }: ApiBeginningsOptions) {
    this.#kept = new KeptList(file, 'API deletions', logger)
    this.#stops = [
      plane.onApplied(({ revision, changes, replaced, atMs }) => {
        this.#correctFloor(atMs)
        const apis = replaced.filter(({ kind }) => kind === 'Api')
        const teams = new Map(apis.map(({ name, value }) => [name, value.team]))
        for (const change of changes) {
          if (change.op === 'delete' && change.kind === 'Api') this.#end(change.name, atMs)
          if (change.op !== 'put' || change.definition.kind !== 'Api') continue
          const { name, createdRevision, value } = change.definition
          if (teams.has(name) && teams.get(name) !== value.team) this.#end(name, atMs)
          if (createdRevision === revision && this.#correctEnd(name, atMs)) this.#save()
        }
      }),
      plane.onReset(() => {
        if (this.#hasState) this.#floorBeforeMs ??= this.#floorMs
        if (this.#hasState) this.#end('', clock.now())
        else void this.#readHistory(plane)
        this.#hasState = true
      }),
    ]
  }

  async open(): Promise<void> {
    for (const { name, atMs } of await this.#kept.read()) this.#note(name, atMs)
  }

  /** Earlier records with this name belong to another API. In milliseconds since 1970. */
  of(name: string): number {
    return this.#ends.get(name) ?? 0
  }

  /** Any API may have been deleted before this time. */
  get floorMs(): number {
    return this.#floorMs
  }

  get list(): readonly ApiDeletion[] {
    return [...this.#ends].map(([name, atMs]) => ({ name, atMs }))
  }

  close(): void {
    for (const stop of this.#stops) stop()
  }

  #end(name: string, atMs: number): void {
    this.#note(name, atMs)
    this.#save()
  }

  /** An API ended before its successor was created. A later time came from a clock that was ahead. */
  #correctEnd(name: string, createdMs: number): boolean {
    if ((this.#ends.get(name) ?? 0) <= createdMs + CLOCK_SKEW_MS) return false
    this.#ends.set(name, createdMs)
    return true
  }

  /** Likewise, the unknown changes in a snapshot happened before the revision that follows it. */
  #correctFloor(nextMs: number): void {
    const beforeMs = this.#floorBeforeMs
    this.#floorBeforeMs = null
    if (beforeMs === null || this.#floorMs <= nextMs + CLOCK_SKEW_MS) return
    this.#floorMs = Math.max(beforeMs, nextMs)
    this.#save()
  }

  #save(): void {
    void this.#kept.write([{ name: '', atMs: this.#floorMs }, ...this.list])
  }

  /** A crash may have lost the latest deletions. They are in the history. */
  async #readHistory({ state }: ControlPlane): Promise<void> {
    const records = await state.readHistory({ kind: 'Api', limit: HISTORY_READ })
    for (const { atMs, changes } of records.toReversed()) {
      for (const { op, kind, name, before, after } of changes) {
        const hasEnded = op === 'delete' || (before !== null && before.team !== after?.team)
        if (hasEnded && kind === 'Api') this.#note(name, atMs)
        if (before === null && kind === 'Api') this.#correctEnd(name, atMs)
      }
    }
  }

  /** An empty name stands for all APIs. */
  #note(name: string, atMs: number): void {
    if (name === '') this.#floorMs = Math.max(this.#floorMs, atMs)
    else this.#ends.set(name, Math.max(atMs, this.#ends.get(name) ?? 0))
    for (const [oldest, endMs] of this.#ends) {
      if (this.#ends.size <= ENDS_MAX) return
      this.#ends.delete(oldest)
      this.#floorMs = Math.max(this.#floorMs, endMs)
    }
  }
}
