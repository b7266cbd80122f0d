import { z } from 'zod'
import { revisionSchema, WRITE_OUTCOME, WRITE } from '#shared/api/common.ts'
import { defineContracts } from '#shared/api/contract.ts'
import { nameSchema } from '#shared/schemas/common.ts'

/** The admin calls for Certificates with `acme`. */
export const ACME = defineContracts('Definitions', {
  renewCertificate: {
    ...WRITE,
    route: 'POST /v1/certificates/{name}/renew',
    need: { right: 'write', kind: 'Certificate' },
    summary: 'Order a new certificate and key now, for a Certificate with `acme`',
    params: { name: nameSchema },
    response: z.strictObject({ revision: revisionSchema, ...WRITE_OUTCOME }),
    errors: [...WRITE.errors, 'DEFINITION_NOT_FOUND'],
  },
})
