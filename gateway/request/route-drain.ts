import { isUnchanged, matchRoute, upstreamOf, type RoutingTable } from '#shared/routing/table.ts'
import type { CompiledRoute, CompiledUpstream } from '#shared/routing/types.ts'
import type { CurrentTable } from '../base/current-table.ts'
import type { Deadline, Deadlines } from '../base/deadlines.ts'
import type { CutOff } from '../http/exchange.ts'
import type { Caller, RevocationCheck } from './revocation-check.ts'
import { hasBorrowedRoute, type RequestContext } from './context.ts'
import { isCallerRevoked } from './mesh/calling-service.ts'

/** How often long requests check whether their route still exists, if the config has changed. */
export const ROUTE_CHECK_MS = 250

/** A long request: an event stream, a tunnel, a large body. */
export type RouteHolder = {
  /** Ends the request. Called once, after its release. */
  onCutOff(code: CutOff): void
  /** Ends a WebSocket or an event stream that would never finish by itself, and whose client reconnects. */
  closeIfEndless?(): void
}

/** State of one long request. */
type Hold = {
  readonly context: RequestContext
  /** Null until the first check. Most requests end before it. */
  callers: readonly Caller[] | null
  /** The matching route in the last checked table. */
  route: CompiledRoute | null
  /** The key of its upstream there. */
  upstreamKey: string | null
  /** Infinity while its route exists. */
  endsAtMs: number
  /** Not checked yet. Its route may have been removed since the request began. */
  isNew: boolean
}

/**
 * Drains long requests when their route is removed or their credential is revoked. A revoked credential ends them immediately. A
 * removed route ends them after `drainMs`, unless the route comes back. A route counts as removed when the same request would no
 * longer reach the same upstream or target. Checks run every ROUTE_CHECK_MS.
 */
export class RouteDrain {
  readonly #current: CurrentTable
  readonly #drainMs: number
  readonly #callers: RevocationCheck
  readonly #deadlines: Deadlines
  readonly #deadline: Deadline
  readonly #holds = new Map<RouteHolder, Hold>()
  #table: RoutingTable
  #closesEndless = false

  constructor(
    current: CurrentTable,
    parts: {
      readonly deadlines: Deadlines
      readonly drainMs: number
      readonly callers: RevocationCheck
    },
  ) {
    this.#current = current
    this.#drainMs = parts.drainMs
    this.#callers = parts.callers
    this.#deadlines = parts.deadlines
    this.#deadline = parts.deadlines.create(this)
    this.#table = current.table
  }

  /** Long requests now, for tests and metrics. */
  get count(): number {
    return this.#holds.size
  }

  hold(holder: RouteHolder, context: RequestContext): void {
    if (this.#holds.size === 0) this.#deadline.set(ROUTE_CHECK_MS)
    this.#holds.set(holder, {
      context,
      callers: null,
      route: context.route,
      upstreamKey: context.internal.upstreamKey,
      endsAtMs: Number.POSITIVE_INFINITY,
      isNew: true,
    })
  }

  release(holder: RouteHolder): void {
    this.#holds.delete(holder)
  }

  /** Closes endless streams from the next check on, also those that begin later. */
  closeEndless(): void {
    this.#closesEndless = true
  }

  onDeadline(): void {
    if (this.#closesEndless) for (const holder of this.#holds.keys()) holder.closeIfEndless?.()
    const nextMs = this.sweep()
    if (this.#holds.size > 0) this.#deadline.set(nextMs)
  }

  /**
   * Checks all long requests now. A worker does this before it acknowledges a change, so that revoked callers are cut off
   * by then. Returns the milliseconds until the next check.
   */
  sweep(): number {
    const { table } = this.#current
    const nowMs = this.#deadlines.now()
    const isChanged = table !== this.#table
    this.#table = table
    let nextMs = ROUTE_CHECK_MS
    for (const [holder, hold] of this.#holds) {
      const isRevoked = (isChanged || hold.isNew) && this.#checkHold(hold, nowMs)
      hold.callers ??= this.#callers.of(hold.context)
      if (isRevoked || !this.#callers.areGood(hold.callers, hold.route, hold.context))
        this.#end(holder, 'ACCESS_REVOKED')
      else if (hold.endsAtMs <= nowMs) this.#end(holder, 'ROUTE_REMOVED')
      else nextMs = Math.min(nextMs, hold.endsAtMs - nowMs)
    }
    return nextMs
  }

  #end(holder: RouteHolder, code: CutOff): void {
    this.#holds.delete(holder)
    holder.onCutOff(code)
  }

  /** Follows the route of a request into the current table. Returns whether its port no longer admits the request. */
  #checkHold(hold: Hold, nowMs: number): boolean {
    hold.isNew = false
    hold.context.internal.table &&= this.#table
    // Only the port of an extension forwards a request without a route.
    if (hold.route === null || isUnchanged(this.#table, hold.route)) return false
    const { sentBy } = hold.context.access
    const context = sentBy !== null && hasBorrowedRoute(hold.context) ? sentBy : hold.context
    const route = matchRoute(this.#table, context.exchange)
    const before = context === hold.context ? hold.upstreamKey : context.internal.upstreamKey
    const key = route === null ? undefined : this.#findUpstream(route, before, context)
    if (key !== undefined) {
      hold.route = route
      hold.upstreamKey = key
      hold.endsAtMs = Number.POSITIVE_INFINITY
    } else if (hold.endsAtMs === Number.POSITIVE_INFINITY) {
      hold.endsAtMs = nowMs + this.#drainMs
    }
    if (route === null) return false
    // What a team may no longer use is not drained.
    const isTaken = route.api === context.route?.api && route.traits.closedBecause !== null
    return isTaken || isCallerRevoked(context, route)
  }

  /** Returns the key under which a route has the upstream of a request. A rename or an edit of the route may have changed it. */
  #findUpstream(
    route: CompiledRoute,
    before: string | null,
    context: RequestContext,
  ): string | undefined {
    const keys = (route.traits.split?.branches ?? [route]).map(({ upstreamKey }) => upstreamKey)
    return (
      keys.find((key) => key === before) ??
      keys.find((key) => hasTargetOf(upstreamOf(this.#table, key), context))
    )
  }
}

function hasTargetOf(
  other: CompiledUpstream | undefined,
  { attempt, upstream }: RequestContext,
): boolean {
  if (other === undefined || upstream === null) return false
  if (other.discovery !== null) return other.discovery.source === upstream.discovery?.source
  const target = attempt.target ?? upstream.targets[0]?.origin
  return other.targets.some(({ origin }) => origin === target)
}
