import { z } from 'zod'
import { revisionSchema, WRITE_OUTCOME, WRITE } from '#shared/api/common.ts'
import { defineContracts } from '#shared/api/contract.ts'
import { nameSchema } from '#shared/schemas/common.ts'

/** The admin call for the keys of `oauth-server`. */
export const OAUTH_SERVER = defineContracts('Definitions', {
  rotateIssuerKeys: {
    ...WRITE,
    route: 'POST /v1/tokenissuers/{name}/rotate',
    need: { right: 'operate' },
    summary: 'Change the signing key of an API with `oauth-server`',
    params: { name: nameSchema },
    body: z.strictObject({
      revoke: z
        .boolean()
        .optional()
        .describe('Drop all keys, which ends all tokens at once. Default false.'),
    }),
    response: z.strictObject({ revision: revisionSchema, ...WRITE_OUTCOME }),
    errors: [...WRITE.errors, 'DEFINITION_NOT_FOUND'],
  },
})
