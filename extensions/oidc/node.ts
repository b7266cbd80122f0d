import { leaderCall, resolveSender } from '#control-plane/api/calls.ts'
import type { ApiContext } from '#control-plane/api/context.ts'
import type { NodeHost } from '#control-plane/api/extensions.ts'
import { ownerOf } from '#control-plane/fleet/gateway-gate.ts'
import type { RenewalCall, RenewalState } from './plugin/renewal-protocol.ts'
import { RenewalTable } from './plugin/renewal-table.ts'
import { assert } from '#shared/base/assert.ts'
import { OIDC } from './contracts.ts'
import { Logouts } from './logouts.ts'

declare module '#shared/registry/extension.ts' {
  interface Services {
    /** In nodes: only for the call of this extension. */
    sessionRenewals: RenewalTable
  }
}

/** How long a new leader grants no renewal that the previous leader may have granted. */
const RENEWAL_HANDOVER_MS = 10_000
const EXPIRY_CHECK_MS = 60_000

/** The call that gateways make before they renew a session. */
export const calls = [
  leaderCall(OIDC.renewSession, ({ api, request, params }, call) =>
    decideRenewal(api, call, ownerOf(resolveSender(api, request, params.name))),
  ),
]

/** Keeps the renewals and the logouts of sessions, in memory. */
export function start({ api: { clock }, services }: NodeHost): Disposable {
  const logouts = new Logouts()
  services.provide('sessionRenewals', new RenewalTable())
  services.provide('countMarkers', logouts)
  return { [Symbol.dispose]: clock.every(EXPIRY_CHECK_MS, () => logouts.expire(clock.monotonic())) }
}

/**
 * Decides which worker in the fleet renews a login session, and passes the encrypted result to the others. Nothing is
 * written to the log or the disk.
 */
async function decideRenewal(
  api: ApiContext,
  call: RenewalCall,
  account: string,
): Promise<RenewalState> {
  const { clock, plane, services } = api
  const renewals = services.find('sessionRenewals')
  assert(renewals !== null, 'extensions start before the API listens')
  if (call.type === 'claim' && renewals.find(call, clock.monotonic()) === null) {
    // A leader that was replaced without noticing must not grant anything.
    await plane.node.readBarrier(api.leaderWaitMs)
    const { ledForMs } = plane.node
    // The previous leader may have granted this renewal, and its table is lost.
    const isInDoubt = ledForMs < Math.min(call.dueForMs, RENEWAL_HANDOVER_MS)
    if (isInDoubt || !plane.isLeader) return { type: 'unknown' }
  }
  return renewals.apply(call, clock.monotonic(), account)
}
