import { z } from 'zod'
import { certificateIssuers } from '../definitions/certificate-issuers.ts'
import { formatMembers } from '../definitions/spec-member.ts'
import { READ_QUERY, timeSchema } from './common.ts'
import { type ResponseOf, defineContracts } from './contract.ts'
import { lazy } from '../base/lazy.ts'

const sourceSchema = lazy(() => {
  const sources = [...certificateIssuers().keys(), 'vault', 'file', 'env']
  return z.string().describe(`Where the contents come from: ${formatMembers(sources, 'or')}.`)
})

const errorSchema = z
  .strictObject({ message: z.string(), since: timeSchema, retryAt: timeSchema.optional() })
  .optional()
  .describe('Why the last attempt to get new contents failed. The earlier ones stay in use.')

/** What nodes know about Certificates and Secrets, beyond their definitions. */
export const CERTIFICATES = defineContracts('Definitions', {
  listCertificateStatus: {
    route: 'GET /v1/certificate-status',
    need: { right: 'read', kind: 'Certificate' },
    summary: 'List the hosts, issuer and validity of each Certificate',
    query: READ_QUERY,
    response: z.strictObject({
      items: z.array(
        z.strictObject({
          name: z.string(),
          hosts: z.array(z.string()).describe('The hosts that it is served for.'),
          issuer: z.string().optional(),
          validFrom: timeSchema.optional(),
          validTo: timeSchema.optional(),
          fingerprint: z.string().optional().describe('SHA-256, in hex.'),
          state: z
            .enum(['valid', 'expiring', 'expired', 'not yet valid', 'pending'])
            .describe(
              '`expiring`: less than 30 days and less than a third of its lifetime are left, and no renewal is planned. `pending`: there is no certificate for all hosts yet.',
            ),
          get source() {
            return sourceSchema().optional()
          },
          error: errorSchema,
          renewsAt: timeSchema.optional().describe('When the cluster plans to renew it.'),
        }),
      ),
    }),
  },
  listSecretStatus: {
    route: 'GET /v1/secret-status',
    need: { right: 'read', kind: 'Secret' },
    summary: 'List the Secrets that are read from a store, each with its last error',
    query: READ_QUERY,
    response: z.strictObject({
      items: z.array(
        z.strictObject({
          name: z.string(),
          fingerprint: z.string().optional().describe('Changes when the value changes.'),
          get source() {
            return sourceSchema()
          },
          error: errorSchema,
        }),
      ),
    }),
  },
})

/** The contents and the state of a Certificate. */
export type CertificateStatus = ResponseOf<
  typeof CERTIFICATES.listCertificateStatus
>['items'][number]

/** The state of a Secret with `from`. */
export type SecretStatus = ResponseOf<typeof CERTIFICATES.listSecretStatus>['items'][number]
