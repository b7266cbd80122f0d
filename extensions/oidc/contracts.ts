import { renewalCallSchema, renewalStateSchema } from './plugin/renewal-protocol.ts'
import { defineContracts } from '#shared/api/contract.ts'
import { FROM_GATEWAY } from '#shared/api/gateways.ts'

/** The call that the plugin `oidc` makes to the leader. */
export const OIDC = defineContracts('Gateways', {
  renewSession: {
    ...FROM_GATEWAY,
    route: 'POST /v1/gateways/{name}/renewals',
    summary: 'Decide which gateway renews a session of the plugin oidc',
    body: renewalCallSchema,
    response: renewalStateSchema,
    errors: ['WRITE_UNCERTAIN'],
  },
})
