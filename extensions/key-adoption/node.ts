import { leaderCall, resolveSender } from '#control-plane/api/calls.ts'
import type { NodeHost } from '#control-plane/api/extensions.ts'
import { REVISION_WRITES } from '#control-plane/fleet/gateway-gate.ts'
import { definitionKey } from '#shared/definitions/changes.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { grantIssues } from './admission.ts'
import { adoptKey } from './adoptions.ts'
import { ADOPTIONS } from './contracts.ts'

/** The call with which a gateway reports a key that the old gateway has accepted. */
export const calls = [
  leaderCall(ADOPTIONS.adoptKey, async ({ api, request, params }, adoption) => {
    const sender = resolveSender(api, request, params.name)
    await api.hub.groups.settled()
    if (!api.hub.groups.receives(sender.group, definitionKey('Api', adoption.api)))
      throw new RaftwayError(
        'FORBIDDEN',
        `The group of this gateway does not serve an API ${adoption.api}.`,
      )
    api.gate.admitWrites(sender, REVISION_WRITES)
    return { revision: await adoptKey(api, sender, adoption) }
  }),
]

/** Adds the rule that only an admin decides how keys are adopted. */
export function start({ services }: NodeHost): void {
  services.provide('admissionRule', { authorize: grantIssues })
}
