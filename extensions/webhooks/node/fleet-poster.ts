import type { ServiceRegistry } from '#shared/registry/extension.ts'
import { X509Certificate } from 'node:crypto'
import { isSelfService } from '#shared/definitions/changes.ts'
import type { SealKeys } from '#shared/definitions/secrets/seal.ts'
import { DEFAULT_TEAM } from '#shared/definitions/ownership.ts'
import type { WebhookSpec } from '../spec.ts'
import { describeError, isRaftwayError } from '#shared/base/errors.ts'
import type { Logger } from '#shared/base/logger.ts'
import { sendWebhook, webhookRetryMs } from '#shared/net/webhook.ts'
import type { TargetGuard } from '#shared/net/target-guard.ts'
import type { Clock } from '#control-plane/base/clock.ts'
import type { ControlPlane, FleetEventState, HistoryRecord } from '#control-plane/ports.ts'
import { resolveAuthorization } from '#control-plane/base/secret-values.ts'
import { eventId, type RecentDeliveries } from './next-memory.ts'
import type { FleetEvent } from './fleet-state.ts'
import { listRefreshes, type DerivedEvent } from '#control-plane/fleet/revision-events.ts'

/** Maximum config changes per Webhook call, and definitions listed per change. */
const FLEET_CHANGES_MAX = 20
const FLEET_CHANGES_NAMED_MAX = 50

export type PosterOptions = {
  readonly services: ServiceRegistry
  readonly plane: Pick<ControlPlane, 'identity' | 'state'>
  readonly sealKeys: SealKeys
  readonly guard: TargetGuard
  readonly clock: Pick<Clock, 'monotonic'>
  readonly logger: Logger
}

/**
 * Sends fleet events to one Webhook of the default team, one call at a time. Retries a failed call with backoff until it succeeds. Definition events are
 * read from the history, so they use no space while they are pending.
 */
export class FleetPoster {
  readonly #name: string
  readonly #options: PosterOptions
  #ids: ReadonlySet<string> = new Set()
  #revision = 0
  #dropped = 0
  #isPosting = false
  #failures = 0
  #retryAtMs = -Infinity

  constructor(name: string, options: PosterOptions) {
    this.#name = name
    this.#options = options
  }

  /** What the Webhook has received since the `FleetEventState` was last replaced. */
  get delivered(): RecentDeliveries {
    return { ids: this.#ids, revision: this.#revision, dropped: this.#dropped }
  }

  /** The `FleetEventState` now records the deliveries up to `then`. */
  settle(then: RecentDeliveries): void {
    this.#ids = new Set([...this.#ids].filter((id) => !then.ids.has(id)))
    this.#dropped -= then.dropped
  }

  /** Sends the Webhook's pending events, unless a call is in flight. */
  wake(spec: WebhookSpec, memory: FleetEventState): void {
    if (this.#isPosting || this.#options.clock.monotonic() < this.#retryAtMs) return
    const events = memory.waiting
      .filter(({ event, for: names }) => names.includes(this.#name) && !this.#ids.has(event.id))
      .map(({ event }) => event)
    const known = memory.webhooks[this.#name]
    if (known === undefined) return
    const upTo = known.revision === null ? 0 : this.#options.plane.state.revision
    const after = Math.max(known.revision ?? 0, this.#revision)
    if (events.length === 0 && upTo <= after) return
    this.#isPosting = true
    const dropped = known.dropped - this.#dropped
    void this.#post(spec, { events, after, upTo, dropped }).finally(() => {
      this.#isPosting = false
    })
  }

  /** Never rejects. */
  async #post(
    spec: WebhookSpec,
    due: {
      readonly events: readonly FleetEvent[]
      readonly after: number
      readonly upTo: number
      readonly dropped: number
    },
  ): Promise<void> {
    const { plane, guard, clock, logger } = this.#options
    const { url } = spec
    try {
      const changed = await this.#readChanges(due)
      const wanted = changed.events.filter(({ event }) => spec.events.includes(event))
      const events = [...due.events, ...wanted]
      const dropped = due.dropped + changed.dropped
      const authorization = resolveAuthorization(
        { ...spec, team: DEFAULT_TEAM },
        { ...this.#options, state: plane.state },
      )
      const body = { webhook: this.#name, events, dropped }
      if (events.length + dropped > 0)
        await sendWebhook(guard, () => ({ url, authorization, body }))
      this.#ids = new Set([...this.#ids, ...due.events.map(({ id }) => id)])
      this.#revision = changed.upTo
      this.#dropped += due.dropped
      this.#failures = 0
    } catch (error) {
      const pauseMs = webhookRetryMs(this.#failures++)
      this.#retryAtMs = clock.monotonic() + pauseMs
      const fields = { webhook: this.#name, reason: describeError(error), pauseMs }
      logger.warn(fields, 'fleet events could not be sent; retrying')
    }
  }

  /** The next definition changes, as events. Compacted history counts as dropped. */
  async #readChanges({ after, upTo }: { readonly after: number; readonly upTo: number }): Promise<{
    readonly events: readonly FleetEvent[]
    readonly upTo: number
    readonly dropped: number
  }> {
    if (upTo <= after) return { events: [], upTo: after, dropped: 0 }
    const { state, identity } = this.#options.plane
    try {
      const records = await state.history({ after, upTo, limit: FLEET_CHANGES_MAX })
      const clusterId = identity?.clusterId ?? ''
      const events = records.flatMap((record) => [
        ...(isSelfService(record) ? [] : [changeEvent(clusterId, record)]),
        ...[rolloutEvents, certificateEvents, ...this.#options.services.findAll('revisionEvents')]
          .flatMap((derive) => derive(record))
          .map((each) => completed(clusterId, record, each)),
      ])
      return { events, upTo: records.at(-1)?.revision ?? upTo, dropped: 0 }
    } catch (error) {
      if (!isRaftwayError(error, 'REVISION_COMPACTED')) throw error
      const first = state.compactedRevision
      const { events, upTo: end } = await this.#readChanges({ after: first, upTo })
      return { events, upTo: end, dropped: first - after }
    }
  }
}

function completed(
  clusterId: string,
  { revision, atMs }: HistoryRecord,
  { event, subject, fields }: DerivedEvent,
): FleetEvent {
  const id = eventId(clusterId, event, `${subject}/${revision}`)
  return { id, event, ...fields, revision, at: new Date(atMs).toISOString() }
}

function rolloutEvents({ changes }: HistoryRecord): readonly DerivedEvent[] {
  return changes.flatMap(({ name, after }) => {
    if (after?.kind !== 'Rollout') return []
    const { state, step, steps, reason, groups, gateways, canaries, author, message } = after.spec
    const progress = { state, step, steps, reason, groups, gateways, canaries: canaries.length }
    const fields = { rollout: name, ...progress, author, message }
    return { event: 'rollout-changed', subject: name, fields } as const
  })
}

function certificateEvents(record: HistoryRecord): readonly DerivedEvent[] {
  return listRefreshes(record, 'Certificate').flatMap(
    ({ name, source, was, is, failure }): DerivedEvent[] => {
      const about = { certificate: name, source }
      if (failure)
        return [{ event: 'certificate-failed', subject: name, fields: { ...about, ...failure } }]
      if (is.certificate === undefined || is.certificate === was.certificate) return []
      const expiresAt = new X509Certificate(is.certificate).validToDate.toISOString()
      return [{ event: 'certificate-renewed', subject: name, fields: { ...about, expiresAt } }]
    },
  )
}

function changeEvent(clusterId: string, record: HistoryRecord): FleetEvent {
  const { revision, atMs, author, message, changes } = record
  return {
    id: eventId(clusterId, 'definition-changed', String(revision)),
    event: 'definition-changed',
    revision,
    author,
    message,
    changes: changes
      .slice(0, FLEET_CHANGES_NAMED_MAX)
      .map(({ op, kind, name }) => ({ op, kind, name })),
    count: changes.length,
    at: new Date(atMs).toISOString(),
  }
}
