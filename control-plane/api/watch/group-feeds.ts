import { randomBytes } from 'node:crypto'
import { definitionKey, type DefinitionChange } from '#shared/definitions/changes.ts'
import { ConfigHash } from '#shared/definitions/config-hash.ts'
import { kindNames } from '#shared/definitions/kinds.ts'
import { deriveSealKey, type SealKey, type SealKeys } from '#shared/definitions/secrets/seal.ts'
import { getOrCreate } from '#shared/base/get-or-create.ts'
import { ALL_GROUPS, hasGroup, DEFAULT_GROUP, unionOfGroups } from '#shared/base/groups.ts'
import {
  GroupIndex,
  type HashedDefinition,
  type MovedKey,
} from '#shared/routing/groups/group-index.ts'
import { CONSUMER_KEYS, CONSUMER_SECRETS } from '#shared/routing/groups/references.ts'
import { resealText } from '#shared/definitions/secrets/opened-secret.ts'
import type { AppliedChange, StateReader } from '../../ports/state.ts'
import {
  captureConsumers,
  ConsumerPlacement,
  type CapturedConsumers,
  type RegroupedConsumers,
} from './consumer-placement.ts'
import {
  encodeChange,
  RecentChanges,
  type ConfigPoint,
  type EncodedChange,
  type WatchStart,
} from './recent-changes.ts'
import type { SnapshotSource } from './snapshot-text.ts'
import type { GatewayStatus } from '../../ports.ts'
import type { Clock } from '../../base/clock.ts'
import { GroupScopes } from '../../fleet/group-scopes.ts'

/** Steps of the index between two turns of the event loop. They take a few milliseconds. */
const STEPS_AT_ONCE = 256
const RELOAD_AFTER_FAULT_MS = 1_000
/** Revisions for which a node remembers the groups that they changed. */
const TOUCHED_REVISIONS_MAX = 4_096

/** The config of one group, and its latest changes. */
export type GroupFeed = {
  readonly group: string
  /** Has only the revisions that changed the group's config. */
  readonly recent: RecentChanges
  /** Valid only while `GroupFeeds.pending` is null. */
  readonly config: SnapshotSource
  /** The secrets in its lines are encrypted with this key. Created on first use. */
  key: { readonly bytes: Buffer; readonly seal: SealKey } | null
}

/** A changed Consumer, and the groups that had it and that have it now. */
type ConsumerChange = {
  readonly change: DefinitionChange<HashedDefinition>
  readonly before: readonly string[]
  readonly after: readonly string[]
}

export type GroupFeedsOptions = {
  readonly plane: { readonly state: StateReader }
  readonly clock: Pick<Clock, 'after' | 'monotonic' | 'now'>
  readonly sealKeys: SealKeys
  /** Limit for the lines of all feeds together. */
  readonly bytesMax: number
  readonly yieldToEventLoop: () => Promise<void>
  readonly onChange: (feed: GroupFeed, change: EncodedChange) => void
  /** The feed's next config must be sent as a snapshot. */
  readonly onReset: (feed: GroupFeed) => void
  /** A revision changed the config of no group. */
  readonly onUnused: () => void
}

/**
 * Splits the changes of the cluster by gateway group. Lines are encoded only for groups that have a feed, and only if a revision
 * changes their config. A small revision is processed in the turn in which it is applied, and a large one in slices.
 */
export class GroupFeeds {
  /** The last revision that was processed. */
  revision = 0
  /** Null if all applied revisions are processed. Otherwise it resolves when they are. */
  pending: Promise<void> | null = null
  readonly scopes: GroupScopes
  readonly #options: GroupFeedsOptions
  readonly #feeds = new Map<string, GroupFeed>()
  readonly #touched = new Map<number, readonly string[]>()
  /** The feed of each stored line, oldest first. */
  readonly #stored = new Map<EncodedChange, GroupFeed>()
  #storedBytes = 0
  #queue: Generator<undefined, void>[] = []
  #index = new GroupIndex()
  #consumers = new ConsumerPlacement(() => [])
  /** Results of `#peersOf` since the last revision. */
  readonly #peers = new Map<string, readonly string[]>()

  constructor(options: GroupFeedsOptions) {
    this.#options = options
    this.scopes = new GroupScopes({ ...options, index: () => this.#index })
    this.reload()
  }

  get index(): Pick<GroupIndex, 'groupsOf' | 'groupsOfConsumer' | 'find'> {
    return this.#index
  }

  /** Whether a group receives the definition with this key. */
  receives(group: string, key: string): boolean {
    return hasGroup(this.#index.groupsOf(key), group)
  }

  /**
   * The groups that get what a group counts in a bucket of rate limits. Consumers and Plans can specify any bucket but that of an API,
   * so it is also shared with the groups that have one of them in common. May contain duplicates.
   */
  groupsSharing(group: string, bucket: string): readonly string[] {
    const routing = this.#index.groupsOfBucket(bucket)
    const own = hasGroup(routing, group) ? routing : [group]
    const isOfApi = this.#index.find('Api', bucket) !== undefined
    return isOfApi ? own : [...own, ...getOrCreate(this.#peers, group, () => this.#peersOf(group))]
  }

  #peersOf(group: string): readonly string[] {
    const plans = this.#index.definitionsOf(group).filter(({ kind }) => kind === 'Plan')
    const ofPlans = plans.flatMap(({ kind, name }) =>
      this.#index.groupsOf(definitionKey(kind, name)),
    )
    return unionOfGroups([...ofPlans, ...this.#consumers.peersOf(group)])
  }

  /** The groups whose config a revision changed. Null if that is no longer known. */
  touchedBy(revision: number): readonly string[] | null {
    return this.#touched.get(revision) ?? null
  }

  /** Returns the feed of a group. A new one starts at the current revision. */
  feedOf(group: string): GroupFeed {
    const known = this.#feeds.get(group)
    if (known !== undefined) return known
    const recent = new RecentChanges(this.#currentPoint(group), Infinity)
    const config = () => ({
      ...this.#currentPoint(group),
      definitions: this.#listDefinitions(feed),
    })
    const feed: GroupFeed = { group, recent, config, key: null }
    this.#feeds.set(group, feed)
    return feed
  }

  /** Returns the key for the secrets in the lines of a feed: 32 bytes. */
  keyOf(feed: GroupFeed): NonNullable<GroupFeed['key']> {
    if (feed.key !== null) return feed.key
    const bytes = randomBytes(32)
    return (feed.key = { bytes, seal: deriveSealKey(bytes) })
  }

  /** The last change of a group at or before a revision, or the start of its feed. Null if unknown. */
  pointAt(group: string, revision: number): ConfigPoint | null {
    return revision > this.revision ? null : this.feedOf(group).recent.pointAt(revision)
  }

  /** Whether a gateway serves the config that its group had at a revision, or a later one. */
  isCurrent({ group = DEFAULT_GROUP, report }: GatewayStatus, revision: number): boolean {
    if (report === null || report.otherCluster !== undefined) return false
    const point = this.pointAt(group, Math.min(revision, this.revision))
    if (report.revision >= (point?.revision ?? revision)) return true
    // The feed began after the gateway's last change.
    return point === this.feedOf(group).recent.floor && point.hash === report.hash
  }

  /** How many changes of its group a gateway at this revision lacks. An upper bound if they are no longer stored. */
  changesAfter(group: string, revision: number): number {
    return this.feedOf(group).recent.since(revision)?.length ?? this.revision - revision
  }

  /** Resolves when all revisions that are applied now have been processed. */
  async settled(): Promise<void> {
    await this.pending
  }

  /** Where the watch of a gateway starts, given the hash of its config, if it has sent one. */
  async resolveStart(
    group: string,
    start: WatchStart,
    hash: string | undefined,
  ): Promise<WatchStart> {
    await this.settled()
    if (start.type !== 'after' || hash === undefined) return start
    const { recent } = this.feedOf(group)
    if (recent.pointAt(start.revision)?.hash === hash) return start
    // The changes are no longer stored, but none of them concerned this group.
    if (recent.newest.hash === hash) return { type: 'after', revision: recent.newest.revision }
    return recent.since(start.revision) === null ? start : { type: 'reset' }
  }

  /** Starts feeds for these groups, and drops all others. */
  keepOnly(groups: ReadonlySet<string>): void {
    for (const group of groups) this.feedOf(group)
    for (const group of this.#feeds.keys()) if (!groups.has(group)) this.#feeds.delete(group)
  }

  /** Processes an applied revision. */
  push(change: AppliedChange): void {
    this.#enqueue(this.#apply(change))
  }

  /** Reads all definitions again, because the state was replaced. */
  reload(): void {
    const { state } = this.#options.plane
    const kinds = kindNames().filter((kind) => kind !== 'Consumer')
    const changes = kinds.flatMap((kind) => {
      const view = state.view(kind)
      return Array.from(
        { length: view.count },
        (_, at) => state.find(kind, view.nameAt(at)) ?? [],
      ).flat()
    })
    const at = { revision: state.revision, hash: state.hash }
    this.#queue = []
    this.#enqueue(this.#load(changes, at, captureConsumers(state.consumers)))
  }

  #enqueue(work: Generator<undefined, void>): void {
    this.#queue.push(work)
    if (this.pending === null && !this.#runSome()) this.pending = this.#runRest()
  }

  /** Returns whether the queue is empty. */
  #runSome(): boolean {
    for (let step = 0; step < STEPS_AT_ONCE && this.#queue.length > 0; step++)
      if (this.#queue[0]?.next().done === true) this.#queue.shift()
    return this.#queue.length === 0
  }

  async #runRest(): Promise<void> {
    try {
      do await this.#options.yieldToEventLoop()
      while (!this.#runSome())
      this.pending = null
    } catch (error) {
      this.pending = null
      // The index may be half updated. The exception still reaches the fault barrier.
      this.#options.clock.after(RELOAD_AFTER_FAULT_MS, () => this.reload())
      throw error
    }
  }

  *#load(
    definitions: readonly HashedDefinition[],
    at: ConfigPoint,
    consumers: CapturedConsumers,
  ): Generator<undefined, void> {
    const index = new GroupIndex()
    const placement = new ConsumerPlacement((audience) => index.groupsOfConsumer(audience))
    const moved = yield* index.apply(definitions.map((definition) => ({ op: 'put', definition })))
    // The Consumers are the part of the cluster's hash that the index does not have.
    const total = ConfigHash.fromHex(at.hash)
    total.removeDigest(index.total.toDigest())
    yield* placement.load(consumers, total)
    this.#index = index
    this.#consumers = placement
    this.scopes.reset(moved)
    this.revision = at.revision
    this.#touched.clear()
    this.#peers.clear()
    for (const feed of this.#feeds.values()) this.#reset(feed)
  }

  *#apply({ revision, changes, replaced }: AppliedChange): Generator<undefined, void> {
    const moved = yield* this.#index.apply(changes)
    const { consumers, regrouped } = this.#placeConsumers({ changes, replaced }, moved)
    this.revision = revision
    this.#peers.clear()
    const byGroup = movedByGroup(moved)
    const touched = new Set(byGroup.keys())
    for (const { before, after } of consumers)
      for (const group of [...before, ...after]) touched.add(group)
    for (const { before, after } of regrouped)
      for (const group of new Set(before).symmetricDifference(new Set(after))) touched.add(group)
    this.#touched.set(revision, [...touched])
    this.#touched.delete(revision - TOUCHED_REVISIONS_MAX)
    if (touched.size === 0) this.#options.onUnused()
    const common = byGroup.get(ALL_GROUPS) ?? []
    for (const group of touched.has(ALL_GROUPS) ? this.#feeds.keys() : touched) {
      const feed = this.#feeds.get(group)
      if (feed === undefined) continue
      // Any number of Consumers may come or go.
      if (regrouped.some(({ before, after }) => hasGroup(before, group) !== hasGroup(after, group)))
        this.#reset(feed)
      else this.#send(feed, new Set([...common, ...(byGroup.get(group) ?? [])]), consumers)
    }
  }

  /** Applies the Consumers of a revision whose other definitions the index has just placed. */
  #placeConsumers(
    { changes, replaced }: Pick<AppliedChange, 'changes' | 'replaced'>,
    moved: readonly MovedKey[],
  ): {
    readonly consumers: readonly ConsumerChange[]
    readonly regrouped: readonly RegroupedConsumers[]
  } {
    const former = replaced
      .filter(({ kind }) => kind === 'Consumer')
      .map((each) => ({ name: each.name, text: each.text, groups: this.#consumers.remove(each) }))
    const mayRegroup = moved.some(({ key }) =>
      [CONSUMER_KEYS, 'Plan/', 'StagedChange/'].some((start) => key.startsWith(start)),
    )
    const regrouped = mayRegroup ? this.#consumers.regroup() : []
    this.scopes.record(moved, former, regrouped)
    const had = new Map(former.map(({ name, groups }) => [name, groups]))
    const consumers = changes.flatMap((change) => {
      const { kind, name } = change.op === 'put' ? change.definition : change
      if (kind !== 'Consumer') return []
      const after = change.op === 'put' ? this.#consumers.add(change.definition) : []
      return { change, before: had.get(name) ?? [], after }
    })
    return { consumers, regrouped }
  }

  #send(feed: GroupFeed, moved: Iterable<MovedKey>, consumers: readonly ConsumerChange[]): void {
    const { group } = feed
    const changes: DefinitionChange<HashedDefinition>[] = []
    for (const { change, before, after } of consumers) {
      const { kind, name } = change.op === 'put' ? change.definition : change
      if (hasGroup(after, group)) changes.push(change)
      else if (hasGroup(before, group)) changes.push({ op: 'delete', kind, name })
    }
    for (const { key, before, after } of moved) {
      const [had, has] = [hasGroup(before.groups, group), hasGroup(after.groups, group)]
      if (had !== has && key === CONSUMER_SECRETS) return this.#reset(feed)
      const [old, now] = [had ? before.definition : null, has ? after.definition : null]
      if (now !== null && now !== old) changes.push({ op: 'put', definition: now })
      if (now === null && old !== null)
        changes.push({ op: 'delete', kind: old.kind, name: old.name })
    }
    if (changes.length === 0) return
    const change = encodeChange({ ...this.#currentPoint(group), changes }, ({ kind, text }) =>
      this.#resealed(feed, text, kind !== 'Consumer' || this.receives(group, CONSUMER_SECRETS)),
    )
    feed.recent.push(change)
    this.#store(feed, change)
    this.#options.onChange(feed, change)
  }

  #store(feed: GroupFeed, change: EncodedChange): void {
    this.#stored.set(change, feed)
    this.#storedBytes += change.line.length
    if (this.#storedBytes <= this.#options.bytesMax) return
    // Frees more than necessary, because finding the first entry of a map takes longer with each deletion.
    for (const [oldest, { recent }] of this.#stored) {
      if (this.#storedBytes <= 0.9 * this.#options.bytesMax || oldest === change) return
      this.#stored.delete(oldest)
      this.#storedBytes -= oldest.line.length
      recent.dropUpTo(oldest.revision)
    }
  }

  #reset(feed: GroupFeed): void {
    feed.recent.restart(this.#currentPoint(feed.group))
    this.#options.onReset(feed)
  }

  #currentPoint(group: string): ConfigPoint {
    const sum = this.#index.hashOf(group)
    this.#consumers.addTo(sum, group)
    return { revision: this.revision, hash: sum.toHex() }
  }

  #listDefinitions(feed: GroupFeed): ReturnType<SnapshotSource>['definitions'] {
    const own = this.#index.definitionsOf(feed.group)
    const audiences = this.#consumers.audiencesOf(feed.group)
    const consumers = this.#options.plane.state.consumers.viewOf(audiences)
    // The group may gain access to them while this snapshot is being read.
    const hasSecrets = this.receives(feed.group, CONSUMER_SECRETS)
    return {
      count: own.length + consumers.count,
      textAt: (at) =>
        at < own.length
          ? this.#resealed(feed, own[at]?.text ?? '', true)
          : this.#resealed(feed, consumers.textAt(at - own.length), hasSecrets),
    }
  }

  /** Seals the secrets in a text with the group's key, or withholds them. */
  #resealed(feed: GroupFeed, text: string, hasSecrets: boolean): string {
    return resealText(text, this.#options.sealKeys, () =>
      hasSecrets ? this.keyOf(feed).seal : null,
    )
  }
}

/** Lists the moved keys under each group that notices the difference. */
function movedByGroup(moved: readonly MovedKey[]): ReadonlyMap<string, readonly MovedKey[]> {
  const byGroup = new Map<string, MovedKey[]>()
  for (const each of moved) {
    const { before, after } = each
    const [had, has] = [new Set(before.groups), new Set(after.groups)]
    const groups =
      before.definition === after.definition ? had.symmetricDifference(has) : had.union(has)
    for (const group of groups) {
      const list = byGroup.get(group)
      if (list === undefined) byGroup.set(group, [each])
      else list.push(each)
    }
  }
  return byGroup
}
