import type { NodeHost } from '#control-plane/api/extensions.ts'
import { resolveAuthorization } from '#control-plane/base/secret-values.ts'
import { AlertSender } from '#control-plane/fleet/quota-alerts.ts'
import { describeError } from '#shared/base/errors.ts'
import { QUOTA_EVENT } from '#shared/definitions/events.ts'
import { EVENTS_WAITING_MAX } from '#shared/base/bounds.ts'
import { DEFAULT_TEAM } from '#shared/definitions/ownership.ts'
import { FleetEvents } from './fleet-events.ts'

/** Posts the events of quotas, the fleet and the config, while this node leads. */
export function start({ api, guard, options, services }: NodeHost): Disposable {
  const sender = new AlertSender({ ...api, guard })
  services.provide('quotaAlertSubscriber', (alerts) => postAlerts(alerts, api, sender))
  const { electionMs } = options
  const fleet = new FleetEvents({ ...api, guard, groups: api.hub.groups, electionMs })
  return {
    [Symbol.dispose]() {
      sender.close()
      fleet.close()
    },
  }
}

/** Sends quota alerts in the same format as the events of gateways. */
function postAlerts(alerts: readonly object[], api: NodeHost['api'], sender: AlertSender): void {
  const { clock, logger, plane, sealKeys } = api
  const at = new Date(clock.now()).toISOString()
  const events = alerts.slice(0, EVENTS_WAITING_MAX).map((alert) => ({ ...alert, at }))
  const dropped = alerts.length - events.length
  for (const { kind, name, team = DEFAULT_TEAM, spec } of plane.state.view('Webhook')) {
    // Alerts concern the Consumers of all teams.
    if (kind !== 'Webhook' || team !== DEFAULT_TEAM || !spec.events.includes(QUOTA_EVENT)) continue
    const about = { webhook: name, alerts: alerts.length }
    try {
      const authorization = resolveAuthorization(
        { ...spec, team },
        { state: plane.state, sealKeys },
      )
      sender.send({ url: spec.url, authorization, body: { webhook: name, events, dropped }, about })
    } catch (error) {
      logger.warn({ ...about, reason: describeError(error) }, 'quota alerts cannot be sent')
    }
  }
}
