import { definitionKey } from '#shared/definitions/changes.ts'
import { hasApplied } from '#shared/protocols/link-protocol.ts'
import { OTHER_CLUSTER_ALARM, reconnectSpreadMs } from '#shared/protocols/watch-format.ts'
import type { GatewayStatus } from '../ports.ts'
import { gatewayId } from './gateway-id.ts'
import { mayServe, type GatewayRegistry } from './gateway-registry.ts'
import { DEFAULT_GROUP, hasGroup } from '#shared/base/groups.ts'

const ROLLOUTS_WAITING_MAX = 10_000

/** The progress of a write on the gateways that may serve requests. Returned for `?wait=applied`. */
export type Propagation = {
  readonly revision: number
  readonly gateways: number
  readonly applied: number
  readonly behind: readonly Behind[]
  /** Listed gateways that have stopped without the write. They may restart with their stored config. Omitted if there are none. */
  readonly stopped?: readonly Omit<Behind, 'reason'>[]
}

/** A gateway that does not serve the write, and the reason. `revision`: what it serves; 0 if unknown. */
type Behind = { readonly name: string; readonly revision: number; readonly reason: string }

export type PropagationRequest = {
  readonly revision: number
  /** Keys of the written definitions. A gateway that quarantined one of them has not applied the write. */
  readonly definitions: ReadonlySet<string>
  readonly timeoutMs: number
  /** The groups that the write touches. Default: all. */
  readonly groups?: readonly string[]
  /** Whether a gateway with an older revision already has the config of its group at `revision`. Default: it does not. */
  readonly isCurrent?: (status: GatewayStatus) => boolean
}

export type PropagationOptions = {
  readonly gateways: GatewayRegistry
  readonly hashAt: (revision: number, group: string) => string | null
}

type Verdict =
  | { readonly type: 'applied' }
  /** `isFinal`: waiting longer will not change the result. */
  | { readonly type: 'behind'; readonly isFinal: boolean; readonly behind: Behind }

type PendingWait = {
  readonly request: PropagationRequest
  /** By `gatewayId`. */
  readonly verdicts: Map<string, Verdict>
  /** Gateways that may still apply the write. */
  readonly pending: Set<string>
  readonly settle: (rollout: Propagation) => void
  readonly timer: NodeJS.Timeout | null
}

/** How long a gateway may take to connect to another node, after its random wait. */
const RECONNECT_MS_MAX = 2_000

/** Writes that wait for gateways. Each gateway report updates them, without polling. */
export class PropagationTracker {
  readonly #options: PropagationOptions
  readonly #waiting = new Set<PendingWait>()
  readonly #startedAt = performance.now()
  readonly #stop: () => void
  /** Number of known gateways when the last wait began. */
  #fleetSize = 0

  constructor(options: PropagationOptions) {
    this.#options = options
    this.#stop = options.gateways.onChange((id, status) => this.#onGateway(id, status))
  }

  get count(): number {
    return this.#waiting.size
  }

  /**
   * Resolves when every connected gateway has applied the revision or cannot apply it, or on timeout. Disconnected gateways that may
   * still serve requests are listed, but not waited for.
   */
  wait(request: PropagationRequest): Promise<Propagation> {
    const { promise, resolve } = Promise.withResolvers<Propagation>()
    const verdicts = new Map<string, Verdict>()
    const pending = new Set<string>()
    const statuses = this.#options.gateways.statuses()
    this.#fleetSize = statuses.length
    for (const status of statuses) {
      if (!isConcerned(status, request) || (!status.connected && !mayServe(status))) continue
      note({ verdicts, pending }, gatewayId(status), this.#evaluateGateway(status, request))
    }
    const mayWait = request.timeoutMs > 0 && this.#waiting.size < ROLLOUTS_WAITING_MAX
    if (pending.size === 0 || !mayWait) {
      resolve(this.#buildOutcome(request, verdicts))
      return promise
    }
    const waiting: PendingWait = {
      request,
      verdicts,
      pending,
      settle: resolve,
      timer: setTimeout(() => this.#settle(waiting), request.timeoutMs),
    }
    this.#waiting.add(waiting)
    return promise
  }

  /** Ends all waits with the current results. */
  close(): void {
    this.#stop()
    for (const waiting of this.#waiting) this.#settle(waiting)
  }

  #onGateway(id: string, status: GatewayStatus | null): void {
    for (const waiting of this.#waiting) {
      const { request, verdicts } = waiting
      // A disconnected gateway counts only if it was connected during the wait.
      if (status?.connected !== true && !verdicts.has(id)) continue
      if (status === null || status.gone !== undefined || !isConcerned(status, request))
        dismiss(waiting, id)
      else note(waiting, id, this.#evaluateGateway(status, request))
      if (waiting.pending.size === 0) this.#settle(waiting)
    }
  }

  /** A gateway is briefly disconnected when it changes nodes or its node has just started. Waits for it. */
  #verdictOfAbsent(status: GatewayStatus): Verdict {
    const { name, report, lastReportMs } = status
    const revision = report?.revision ?? 0
    if (!mayServe(status)) return behind(name, revision, 'not connected', true)
    const upMs = performance.now() - this.#startedAt
    const leftMs =
      RECONNECT_MS_MAX + reconnectSpreadMs(this.#fleetSize) - Math.min(lastReportMs, upMs)
    if (leftMs > 0) {
      const id = gatewayId(status)
      const check = (): void => this.#onGateway(id, this.#options.gateways.status(id))
      setTimeout(check, leftMs + 1).unref()
      return behind(name, revision, 'is changing nodes', false)
    }
    const isOfOtherCluster = report?.otherCluster !== undefined
    const reason =
      `no report for ${Math.round(lastReportMs / 1_000)} s, and may still serve requests. ` +
      (isOfOtherCluster
        ? 'It serves the config of another cluster, and may need a token of this one. '
        : '') +
      `If it is permanently gone: raftway gateway forget ${name}`
    return behind(name, revision, reason, true)
  }

  #settle(waiting: PendingWait): void {
    if (waiting.timer !== null) clearTimeout(waiting.timer)
    this.#waiting.delete(waiting)
    waiting.settle(this.#buildOutcome(waiting.request, waiting.verdicts))
  }

  #buildOutcome(request: PropagationRequest, verdicts: ReadonlyMap<string, Verdict>): Propagation {
    const stopped = this.#options.gateways
      .statuses()
      .filter(
        (each) =>
          each.gone === 'stopped' && isConcerned(each, request) && !hasReached(each, request),
      )
      .map(({ name, report }) => ({ name, revision: report?.revision ?? 0 }))
      .sort((a, b) => (a.name < b.name ? -1 : 1))
    return { ...summarize(request, verdicts), ...(stopped.length > 0 && { stopped }) }
  }

  #evaluateGateway(status: GatewayStatus, request: PropagationRequest): Verdict {
    const verdict = this.#verdictOf(status, request)
    if (verdict.type === 'applied' || this.#options.gateways.countNamesakes(status.name) < 2)
      return verdict
    const place = status.report?.http === undefined ? '' : `, at ${status.report.http}`
    const reason = `one of several with this name${place}: ${verdict.behind.reason}`
    return { ...verdict, behind: { ...verdict.behind, reason } }
  }

  #verdictOf(status: GatewayStatus, request: PropagationRequest): Verdict {
    const { name, report } = status
    const isReached = hasReached(status, request)
    if (!status.connected && !isReached) return this.#verdictOfAbsent(status)
    if (report === null) return behind(name, 0, 'has not reported yet', false)
    const { revision, hash, quarantined, otherCluster, alarms = [] } = report
    if (otherCluster !== undefined) {
      // Without the alarm, the gateway is already loading the config of this cluster.
      const isWaiting = alarms.some((alarm) => alarm.name === OTHER_CLUSTER_ALARM)
      const remedy = isWaiting ? `. To switch it to this one: raftway gateway confirm ${name}` : ''
      const reason = `serves the config of another cluster (${otherCluster})${remedy}`
      return behind(name, revision, reason, isWaiting)
    }
    if (!isReached) return behind(name, revision, 'has not applied yet', false)
    const refused = quarantined.find((each) =>
      request.definitions.has(definitionKey(each.kind, each.name)),
    )
    if (refused !== undefined) {
      const reason = `quarantined ${definitionKey(refused.kind, refused.name)}: ${refused.reason}`
      return behind(name, revision, reason, true)
    }
    const expected = this.#options.hashAt(revision, status.group ?? DEFAULT_GROUP)
    if (expected !== null && expected !== hash) {
      return behind(name, revision, `its config hash at revision ${revision} differs`, true)
    }
    return { type: 'applied' }
  }
}

function isConcerned(
  { group = DEFAULT_GROUP }: GatewayStatus,
  { groups }: PropagationRequest,
): boolean {
  return groups === undefined || hasGroup(groups, group)
}

function hasReached(status: GatewayStatus, { revision, isCurrent }: PropagationRequest): boolean {
  return (
    status.report !== null && (hasApplied(status.report, revision) || isCurrent?.(status) === true)
  )
}

/** The gateway no longer serves requests. If it had applied the write before, it still counts. */
function dismiss(
  { verdicts, pending }: Pick<PendingWait, 'verdicts' | 'pending'>,
  id: string,
): void {
  pending.delete(id)
  if (verdicts.get(id)?.type === 'behind') verdicts.delete(id)
}

function note(
  waiting: Pick<PendingWait, 'verdicts' | 'pending'>,
  id: string,
  verdict: Verdict,
): void {
  waiting.verdicts.set(id, verdict)
  if (verdict.type === 'behind' && !verdict.isFinal) waiting.pending.add(id)
  else waiting.pending.delete(id)
}

function behind(name: string, revision: number, reason: string, isFinal: boolean): Verdict {
  return { type: 'behind', isFinal, behind: { name, revision, reason } }
}

function summarize(
  request: PropagationRequest,
  verdicts: ReadonlyMap<string, Verdict>,
): Propagation {
  const list: Behind[] = []
  for (const verdict of verdicts.values()) if (verdict.type === 'behind') list.push(verdict.behind)
  return {
    revision: request.revision,
    gateways: verdicts.size,
    applied: verdicts.size - list.length,
    behind: list.sort((a, b) => (a.name < b.name ? -1 : 1)),
  }
}
