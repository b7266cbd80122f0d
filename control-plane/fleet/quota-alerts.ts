import { sendWebhook, type WebhookCall } from '#shared/net/webhook.ts'
import type { TargetGuard } from '#shared/net/target-guard.ts'
import type { QuotaSpec } from '#shared/schemas/quota.ts'
import { describeError } from '#shared/base/errors.ts'
import { QUOTA_EVENT } from '#shared/definitions/events.ts'
import type { ServiceRegistry } from '#shared/registry/extension.ts'
import type { Logger } from '#shared/base/logger.ts'
import { fromParts, toParts } from '#shared/schemas/model-counts.ts'
import { readCounted } from '#shared/callers/quota-count.ts'
import { periodEnd } from '#shared/callers/quota-period.ts'
import { describeViolation } from '#shared/routing/teams/served-version.ts'
import { findBlocking } from '#shared/routing/teams/violations.ts'
import { sleep, type Clock } from '../base/clock.ts'
import { toTeamConfig } from '../base/team-config.ts'
import type { ControlPlane, UsageStep } from '../ports.ts'
import { resolveEntitlements } from './consumer-usage.ts'

/** Unsent alerts of one node. Beyond this, alerts are dropped and the loss is logged. */
const ALERTS_WAITING_MAX = 1_000

declare module '#shared/registry/extension.ts' {
  interface Services {
    /** In nodes: gets the alerts of one usage report, on the leader. It must not throw. */
    quotaAlertSubscriber: (alerts: readonly Alert[]) => void
  }
}

/** An alert as JSON. It is sent to the URL of a quota as it is. */
type Alert = {
  readonly event: typeof QUOTA_EVENT
  /** For a shared quota, the Consumer whose request was counted. */
  readonly consumer: string
  readonly quota: string
  /** Name of the key, if keys are counted separately. */
  readonly key: string | null
  /** The label by which Consumers share the quota: `org=acme`. */
  readonly group: string | null
  readonly percent: number
  /** The unit of `limit` and `used`, if the quota has one. */
  readonly count?: QuotaSpec['count']
  readonly limit: number
  readonly used: number
  /** Null, like the end, if the quota never renews. */
  readonly periodStartedAt: string | null
  readonly periodEndsAt: string | null
}

function describePeriod(
  quota: QuotaSpec,
  startMs: number,
): Pick<Alert, 'periodStartedAt' | 'periodEndsAt'> {
  const endMs = periodEnd(quota, startMs)
  if (endMs === Infinity) return { periodStartedAt: null, periodEndsAt: null }
  return {
    periodStartedAt: new Date(startMs).toISOString(),
    periodEndsAt: new Date(endMs).toISOString(),
  }
}

/** One POST request with alerts. */
type Call = WebhookCall & {
  /** Fields for the log. */
  readonly about: object
  /** Returns why the call may not be made, or null. Called before each attempt. */
  readonly findRefusal?: () => string | null
}

type SenderOptions = {
  readonly guard: TargetGuard
  readonly clock: Pick<Clock, 'after' | 'now'>
  readonly logger: Logger
}

type QuotaAlertsOptions = SenderOptions & {
  readonly plane: Pick<ControlPlane, 'onUsageGrown' | 'state'>
  readonly services: ServiceRegistry
}

/**
 * Sends alerts when a quota reaches a threshold. Runs on the leader. Normally sends one alert per threshold and period.
 * It may be repeated if a response was lost, and it is lost if the leader stops before sending it.
 */
export class QuotaAlerts {
  readonly #options: QuotaAlertsOptions
  readonly #sender: AlertSender
  readonly #stop: () => void

  constructor(options: QuotaAlertsOptions) {
    this.#options = options
    this.#sender = new AlertSender(options)
    this.#stop = options.plane.onUsageGrown((steps) => {
      const alerts: Alert[] = []
      for (const step of steps) this.#checkThresholds(step, alerts)
      if (alerts.length === 0) return
      for (const notify of options.services.findAll('quotaAlertSubscriber')) notify(alerts)
    })
  }

  close(): void {
    this.#sender.close()
    this.#stop()
  }

  /**
   * Adds the thresholds that a step has reached to `alerts`, and sends them to the URL of the quota, if there is one.
   */
  #checkThresholds(step: UsageStep, alerts: Alert[]): void {
    const { quota: name, key, group } = readCounted(step.quota)
    const { quota, from } = this.#findQuota(step.consumer, name) ?? {}
    if (quota?.alerts === undefined) return
    const { percents, url } = quota.alerts
    for (const percent of percents) {
      const at = (percent * toParts(quota.limit, quota.count)) / 100
      if (step.before >= at || step.used < at) continue
      const alert: Alert = {
        event: QUOTA_EVENT,
        consumer: step.consumer,
        quota: name,
        key,
        group,
        percent,
        ...(quota.count && { count: quota.count }),
        limit: quota.limit,
        used: fromParts(step.used, quota.count),
        ...describePeriod(quota, step.startMs),
      }
      alerts.push(alert)
      if (url === undefined) continue
      const about = { consumer: step.consumer, quota: name, percent }
      const findRefusal = () =>
        from?.type === 'plan'
          ? this.#findRefusal('Plan', from.name, url)
          : this.#findRefusal('Consumer', step.consumer, url)
      this.#sender.send({ url, authorization: null, body: alert, about, findRefusal })
    }
  }

  /** The Team of the definition that has the quota may have lost the target since it was written. */
  #findRefusal(kind: 'Plan' | 'Consumer', name: string, url: string): string | null {
    const { state } = this.#options.plane
    const owner = state.get(kind, name)
    if (owner?.kind !== 'Plan' && owner?.kind !== 'Consumer') return `${kind}/${name} was deleted`
    const at = owner.spec.quotas?.findIndex(({ alerts }) => alerts?.url === url) ?? -1
    if (at === -1) return `${kind}/${name} no longer has this URL`
    const found = findBlocking(owner, toTeamConfig(state)).find(
      ({ type, path }) => type === 'team' || path === `spec.quotas.${at}.alerts.url`,
    )
    return found === undefined ? null : `${kind}/${name}: ${describeViolation(found)}`
  }

  /** The quota of the Consumer or its Plans. Only gateways know the quotas of routes. */
  #findQuota(consumer: string, name: string) {
    const { state } = this.#options.plane
    const found = state.get('Consumer', consumer)
    if (found?.kind !== 'Consumer') return undefined
    return resolveEntitlements(state, found).quotas.find(({ quota }) => quota.name === name)
  }
}

/** Posts quota alerts, and retries them until it is closed. */
export class AlertSender {
  readonly #options: SenderOptions
  #waiting = 0
  #isClosed = false

  constructor(options: SenderOptions) {
    this.#options = options
  }

  close(): void {
    this.#isClosed = true
  }

  send(call: Call): void {
    if (this.#waiting >= ALERTS_WAITING_MAX) {
      this.#options.logger.warn(call.about, 'quota alerts are dropped: too many are waiting')
      return
    }
    this.#waiting += 1
    void this.#post(call)
  }

  /** Never rejects. */
  async #post(call: Call): Promise<void> {
    const { clock, guard, logger } = this.#options
    const pause = (ms: number): Promise<void> | null => (this.#isClosed ? null : sleep(clock, ms))
    try {
      await sendWebhook(guard, () => checked(call), pause)
      logger.info(call.about, 'quota alerts were sent')
    } catch (error) {
      logger.warn({ ...call.about, reason: describeError(error) }, 'quota alerts could not be sent')
    }
    this.#waiting -= 1
  }
}

function checked(call: Call): Call {
  const refusal = call.findRefusal?.() ?? null
  if (refusal !== null) throw new Error(refusal)
  return call
}
