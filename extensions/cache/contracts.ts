import { z } from 'zod'
import { purgeSelectionSchema } from './plugin/purge.ts'
import { revisionSchema, WRITE, WRITE_OUTCOME } from '#shared/api/common.ts'
import { defineContracts } from '#shared/api/contract.ts'

/** The admin call of the cache. */
export const CACHE = defineContracts('Config', {
  purgeCache: {
    ...WRITE,
    route: 'POST /v1/cache/purge',
    need: { right: 'write', kind: 'Api' },
    summary: 'Purge responses from the HTTP caches of all gateways. An empty object purges all',
    body: purgeSelectionSchema,
    response: z.strictObject({ revision: revisionSchema, ...WRITE_OUTCOME }),
    errors: ['DEFINITION_NOT_FOUND', 'WRITE_UNCERTAIN', 'IDEMPOTENCY_KEY_REUSED'],
  },
})
