import { splitKey } from '#shared/definitions/changes.ts'
import { BoundedMap } from '#shared/base/bounded-map.ts'
import { parseKind, type Kind } from '#shared/definitions/kinds.ts'
import { APP_KEY } from '#shared/definitions/upstreams/application.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { FairShares } from '#shared/base/fair-shares.ts'
import { GATEWAYS_MAX, REPORT_MS } from '#shared/base/bounds.ts'
import { sliced } from '#shared/process/slices.ts'
import type { UsageReport } from '#shared/protocols/usage-protocol.ts'
import type { GatewayReport } from '#shared/protocols/watch-protocol.ts'
import type { Clock } from '../base/clock.ts'
import type { ControlPlane } from '../ports.ts'
import type { GatewayRegistry } from './gateway-registry.ts'
import type { GroupScopes } from './group-scopes.ts'
import { RateBudget, type Rates, type Sender } from './rate-budget.ts'
import { isPossibleCount } from './usage-check.ts'
import { gatewayId } from './gateway-id.ts'

/** A smaller message costs as much as this many bytes. */
const MESSAGE_BYTES_MIN = 1024
/** The cost of a revision, in counts of quota usage. */
export const REVISION_WRITES = 250
/** Each process of a gateway adds an entry to the replicated state, which displaces an older one. */
const NEW_SOURCE_WRITES = 250
/** A count that only requests a total is checked, but not written. */
const QUERY_WRITES = 0.25
/** The size of one gateway's report that a node keeps. Longer lists are truncated. @limit Cluster and admin API */
const REPORT_CHARS_MAX = 256 * 1024
const ALL_REPORTS_CHARS_MAX = 32 * 1024 * 1024
const LABELS_MAX = 64
const LABEL_CHARS_MAX = 64

/** What a node drops if the sender's group does not have it. `logouts` are also dropped if a token has reported too many. */
export type DroppedKind = 'usage' | 'records' | 'status' | 'logouts'

/** The budgets of gateways. Tests may use lower ones. */
export type GatewayBounds = {
  /** For each type of call, and for the link. */
  readonly gatewayBytesPerSecond: Rates
  /** In counts of quota usage. */
  readonly gatewayWritesPerSecond: Rates
  readonly watchersMax: number
}

type GatewayGateOptions = {
  readonly plane: Pick<ControlPlane, 'node'>
  readonly clock: Pick<Clock, 'every' | 'monotonic'>
  readonly bounds: GatewayBounds & { readonly catchUpMs: number }
  readonly groups: { readonly scopes: GroupScopes; settled(): Promise<void> }
  readonly gateways: Pick<GatewayRegistry, 'status'>
  readonly metrics: { onDropped(what: DroppedKind, count: number): void }
}

/**
 * Checks what gateways send, because a gateway is not trusted. It drops and counts whatever is outside the scope of the sender's
 * group. It also keeps the budgets of each gateway and token. A gateway that exceeds one is delayed, and sends its data again.
 */
export class GatewayGate {
  readonly close: () => void
  readonly #options: GatewayGateOptions
  /** By type of message, so that a backlog of one type does not delay the others. */
  readonly #bytes = new Map<string, RateBudget>()
  readonly #writes: RateBudget
  readonly #watches: FairShares
  readonly #sources = new BoundedMap<string, true>(2 * GATEWAYS_MAX)
  readonly #reportShares = new FairShares(ALL_REPORTS_CHARS_MAX)
  readonly #reportSizes = new Map<string, { readonly owner: string; readonly chars: number }>()

  constructor(options: GatewayGateOptions) {
    this.#options = options
    this.#writes = new RateBudget(options.bounds.gatewayWritesPerSecond)
    this.#watches = new FairShares(options.bounds.watchersMax)
    this.close = options.clock.every(REPORT_MS, () => {
      for (const id of this.#reportSizes.keys())
        if (options.gateways.status(id) === null) this.#releaseReport(id)
    })
  }

  /** Charges a call before its body is read. Throws OVERLOADED. */
  admitCall(sender: Sender, type: string, bytes: number): void {
    this.#spend(this.#byteBudget(type), sender, Math.max(MESSAGE_BYTES_MIN, bytes))
  }

  /** Charges an admitted call more, for what its body has turned out to contain. */
  chargeCall(sender: Sender, type: string, bytes: number): void {
    this.#byteBudget(type).spend(sender, bytes, this.#options.clock.monotonic())
  }

  /** Charges lines that were read from a link. Returns how many milliseconds to wait before reading more. */
  chargeLink(sender: Sender, bytes: number): number {
    const [budget, nowMs] = [this.#byteBudget('link'), this.#options.clock.monotonic()]
    budget.spend(sender, Math.max(MESSAGE_BYTES_MIN, bytes), nowMs)
    return budget.waitMs(sender, nowMs)
  }

  /** Charges a write to the replicated state, in counts of quota usage. Throws OVERLOADED. */
  admitWrites(sender: Sender, writes: number): void {
    this.#spend(this.#writes, sender, writes)
  }

  /** Reserves a watch for a token. Returns a function that releases it. Throws OVERLOADED. */
  admitWatch(token: string): () => void {
    if (!this.#watches.hasRoom(token, 1)) {
      const detail = `The token ${token} has used its share of this node's watches (WATCHERS_MAX). Add nodes, or use several tokens.`
      throw new RaftwayError('OVERLOADED', detail)
    }
    this.#watches.add(token, 1)
    return () => this.#watches.add(token, -1)
  }

  /** Returns the counts of a report that the sender can have produced. Rejects with OVERLOADED, and like `findForeign`. */
  async checkUsage(sender: Sender, report: UsageReport): Promise<UsageReport> {
    const { counts, source } = report
    const written = counts.filter(({ used }) => used > 0).length
    const isNew = written > 0 && this.#sources.get(source) === undefined
    const extra = (counts.length - written) * QUERY_WRITES + (isNew ? NEW_SOURCE_WRITES : 0)
    this.admitWrites(sender, written + extra)
    if (isNew) this.#sources.set(source, true)
    const { scopes } = this.#options.groups
    const foreign = await this.findForeign(counts, (each) =>
      isPossibleCount(scopes, sender.group, each),
    )
    if (foreign.size === 0) return report
    this.countDropped('usage', foreign.size)
    return { ...report, counts: counts.filter((each) => !foreign.has(each)) }
  }

  /** Returns the part of a report that concerns the sender's group, and fits into its share of the memory. */
  checkReport(sender: Sender, report: GatewayReport): GatewayReport {
    const own = this.#withinScope(sender, report)
    const owner = ownerOf(sender)
    const id = gatewayId({ name: sender.name, installation: report.installation })
    this.#releaseReport(id)
    for (const itemsMax of [Infinity, 32, 4]) {
      const kept = itemsMax === Infinity ? own : truncated(own, itemsMax)
      const chars = JSON.stringify(kept).length
      if (chars > REPORT_CHARS_MAX || !this.#reportShares.hasRoom(owner, chars)) continue
      this.#reportShares.add(owner, chars)
      this.#reportSizes.set(id, { owner, chars })
      return kept
    }
    return truncated(own, 0)
  }

  /** Whether a definition is within the scope of the sender's group. */
  isInScope({ group }: Sender, kind: Kind, name: string): boolean {
    return this.#options.groups.scopes.includes(group, kind, name)
  }

  /** Like `isInScope`, for a key such as `Upstream/pets`, or `Api/shop /orders` for a part of a definition. */
  isKeyInScope(sender: Sender, key: string): boolean {
    // It is not a definition: every sidecar has its own.
    if (key === APP_KEY) return true
    const { kind: prefix, name } = splitKey(key)
    const kind = parseKind(prefix)
    return kind !== null && this.isInScope(sender, kind, name)
  }

  /**
   * Returns the items that fail a check of their scope. The gateway may know a change that this node has not applied yet, so the node
   * catches up before it rejects anything. Rejects with NO_LEADER or TIMEOUT if it cannot.
   */
  async findForeign<T>(items: readonly T[], isOwn: (item: T) => boolean): Promise<ReadonlySet<T>> {
    const { plane, groups, bounds } = this.#options
    const doubtful: T[] = []
    for await (const item of sliced(items)) if (!isOwn(item)) doubtful.push(item)
    const foreign = new Set<T>()
    if (doubtful.length === 0) return foreign
    await plane.node.readBarrier(bounds.catchUpMs)
    await groups.settled()
    await groups.scopes.recall()
    for await (const item of sliced(doubtful)) if (!isOwn(item)) foreign.add(item)
    return foreign
  }

  countDropped(what: DroppedKind, count: number): void {
    if (count > 0) this.#options.metrics.onDropped(what, count)
  }

  #withinScope(sender: Sender, report: GatewayReport): GatewayReport {
    const keep = <T>(items: readonly T[], isOwn: (item: T) => boolean): T[] => {
      const own = items.filter(isOwn)
      this.countDropped('status', items.length - own.length)
      return own
    }
    const hasUpstream = ({ upstream }: { upstream: string }) => this.isKeyInScope(sender, upstream)
    const { failing, targets, discoveryFailures, alarms, labels, pluginLoads } = report
    return {
      ...report,
      quarantined: keep(report.quarantined, ({ kind, name }) => this.isInScope(sender, kind, name)),
      ...(failing && { failing: keep(failing, hasUpstream) }),
      ...(targets && { targets: keep(targets, hasUpstream) }),
      ...(discoveryFailures && { discoveryFailures: keep(discoveryFailures, hasUpstream) }),
      ...(alarms && {
        alarms: keep(alarms, ({ name }) => !name.includes('/') || this.isKeyInScope(sender, name)),
      }),
      // Honest gateways also report time that belongs to no API, so this is not counted.
      ...(pluginLoads && {
        pluginLoads: pluginLoads.filter(({ api }) => this.isInScope(sender, 'Api', api)),
      }),
      ...(labels && { labels: boundedLabels(labels) }),
    }
  }

  #releaseReport(id: string): void {
    const kept = this.#reportSizes.get(id)
    if (kept !== undefined) this.#reportShares.add(kept.owner, -kept.chars)
    this.#reportSizes.delete(id)
  }

  #byteBudget(type: string): RateBudget {
    const budget =
      this.#bytes.get(type) ?? new RateBudget(this.#options.bounds.gatewayBytesPerSecond)
    this.#bytes.set(type, budget)
    return budget
  }

  #spend(budget: RateBudget, sender: Sender, amount: number): void {
    const nowMs = this.#options.clock.monotonic()
    const retryAfterSeconds = Math.ceil(budget.waitMs(sender, nowMs) / 1_000)
    if (retryAfterSeconds === 0) return budget.spend(sender, amount, nowMs)
    const detail = `The gateway ${sender.name} or its token has exceeded its budget on this node. Try again in ${retryAfterSeconds} s.`
    throw new RaftwayError('OVERLOADED', detail, { extra: { retryAfterSeconds } })
  }
}

/** Whose share of a node's memory a gateway uses: its token's, or without one its group's. */
export function ownerOf({ token, group }: Sender): string {
  return token ?? group
}

/** Returns as much of a gateway's labels as a node keeps. */
export function boundedLabels(labels: Readonly<Record<string, string>>): Record<string, string> {
  const pairs = Object.entries(labels).slice(0, LABELS_MAX)
  return Object.fromEntries(pairs.map((pair) => pair.map((text) => text.slice(0, LABEL_CHARS_MAX))))
}

/** Shortens each list to `itemsMax` items. One quarantined definition always stays, so that the gateway does not look healthy. */
function truncated(report: GatewayReport, itemsMax: number): GatewayReport {
  const {
    failing = [],
    targets = [],
    alarms = [],
    pluginLoads = [],
    labels = {},
    rollout,
    targetsOmitted = 0,
  } = report
  const omitted = Math.min(
    Number.MAX_SAFE_INTEGER,
    targetsOmitted + Math.max(0, targets.length - itemsMax),
  )
  const shorten = (text: string): string => text.slice(0, 200)
  return {
    ...report,
    quarantined: report.quarantined
      .slice(0, Math.max(1, itemsMax))
      .map((each) => ({ ...each, reason: shorten(each.reason) })),
    failing: failing.slice(0, itemsMax),
    targets: targets.slice(0, itemsMax),
    ...(omitted > 0 && { targetsOmitted: omitted }),
    ...(report.discoveryFailures && {
      discoveryFailures: report.discoveryFailures
        .slice(0, itemsMax)
        .map((each) => ({ ...each, reason: shorten(each.reason) })),
    }),
    alarms: alarms.slice(0, itemsMax),
    pluginLoads: pluginLoads.slice(0, itemsMax),
    ...(report.plugins && { plugins: report.plugins.slice(0, itemsMax) }),
    labels: Object.fromEntries(Object.entries(labels).slice(0, itemsMax)),
    ...(report.extensions && {
      // The first spread keeps the type in a build without any extension that reports.
      extensions: {
        ...report.extensions,
        ...mapValues(report.extensions, (own) =>
          mapValues(Object(own), (each) => (Array.isArray(each) ? each.slice(0, itemsMax) : each)),
        ),
      },
    }),
    ...(rollout && { rollout: { ...rollout, fault: rollout.fault && shorten(rollout.fault) } }),
  }
}

function mapValues(object: object, change: (value: unknown) => unknown): object {
  return Object.fromEntries(Object.entries(object).map(([key, value]) => [key, change(value)]))
}
