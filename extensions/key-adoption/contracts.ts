import { z } from 'zod'
import { adoptionSchema } from '#plugins/auth/key-auth/adoption-protocol.ts'
import { defineContracts } from '#shared/api/contract.ts'
import { FROM_GATEWAY } from '#shared/api/gateways.ts'

/** The call that the plugin `key-auth` makes to the leader. */
export const ADOPTIONS = defineContracts('Gateways', {
  adoptKey: {
    ...FROM_GATEWAY,
    route: 'POST /v1/gateways/{name}/adoptions',
    summary: 'Store a key that an old gateway accepts: see `adopt` of the plugin key-auth',
    body: adoptionSchema,
    response: z.strictObject({
      revision: z
        .int()
        .nullable()
        .describe('Gateways with this revision know the key. Null: it was revoked here.'),
    }),
    errors: ['INVALID_DEFINITION', 'WRITE_UNCERTAIN', 'FEATURE_UNAVAILABLE'],
  },
})
