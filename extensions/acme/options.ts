import { parseAddress } from '#shared/addresses/ip-address.ts'
import { z } from 'zod'
import type { Issue } from '#shared/base/errors.ts'
import { CERTIFICATE_CHARS_MAX } from '#shared/base/bounds.ts'
import { findPemError } from '#shared/definitions/certificate-checks.ts'
import { remoteUrlSchema, secretNameSchema } from '#shared/schemas/common.ts'
import { secondsSchema } from '#shared/schemas/duration-schema.ts'
import { ACME_DIRECTORY_DEFAULT } from './manifest.ts'

/** Hosts of one Certificate with `acme`. Let's Encrypt accepts no more. @limit Definitions */
const ACME_HOSTS_MAX = 100

/** `acme` of a Certificate: how the cluster gets it from a certificate authority (RFC 8555). */
export const acmeSchema = z
  .strictObject({
    agreeTerms: z
      .boolean()
      .refine((agrees) => agrees, "must be true: read the authority's terms of service first")
      .describe('Confirms that you agree to the terms of service of the authority.'),
    directory: remoteUrlSchema
      .refine((url) => url.startsWith('https://'), 'must be an https URL')
      .optional()
      .describe(`The directory URL of the authority. Default ${ACME_DIRECTORY_DEFAULT}.`),
    trust: z
      .string()
      .max(CERTIFICATE_CHARS_MAX)
      .regex(/^\s*-----BEGIN CERTIFICATE-----/, 'must be certificates as PEM')
      .optional()
      .describe(
        'CA certificates that verify a private `directory`, as PEM. Default: those of Node.',
      ),
    email: z
      .email('must be a mail address')
      .max(254)
      .optional()
      .describe('A contact address for the account.'),
    profile: z
      .string()
      .min(1)
      .max(64)
      .optional()
      .describe('A certificate profile of the authority, such as `shortlived`.'),
    keyType: z
      .enum(['ecdsa', 'rsa'])
      .optional()
      .describe('ECDSA P-256, or RSA with 2048 bits. Default ecdsa.'),
    challenge: z
      .enum(['http-01', 'tls-alpn-01', 'dns-01'])
      .optional()
      .describe(
        'How the authority validates the hosts: on port 80, on port 443, or by a DNS record. Default dns-01 with `dns`, otherwise http-01.',
      ),
    dns: z
      .strictObject({
        url: remoteUrlSchema.describe(
          'The leader posts `{"fqdn", "value"}` to URL/present to create a TXT record, and to URL/cleanup to delete it.',
        ),
        authorization: secretNameSchema
          .optional()
          .describe('A Secret with the whole Authorization header. Omitted: none.'),
        propagationDelay: secondsSchema(0, 3_600)
          .optional()
          .describe(
            'How long a new record takes to reach all name servers of the zone. Default 1m.',
          ),
      })
      .optional()
      .describe('The webhook that creates DNS records for dns-01.'),
    externalAccount: z
      .strictObject({
        keyId: z.string().min(1).max(256).describe('The key id from the authority.'),
        key: secretNameSchema.describe('A Secret with the HMAC key, in base64url.'),
      })
      .optional()
      .describe('External account binding, for authorities that require an account with them.'),
  })
  .describe('In place of `certificate` and `key`: the cluster orders and renews the certificate.')

export type AcmeOptions = z.infer<typeof acmeSchema>

declare module '#shared/definitions/certificate-issuers.ts' {
  interface CertificateIssuers {
    acme: AcmeOptions
  }
}

/** Finds what no authority would accept. Paths start at the spec. */
export function acmeIssues(acme: AcmeOptions, hosts: readonly string[]): readonly Issue[] {
  const { dns, trust, challenge = dns === undefined ? 'http-01' : 'dns-01' } = acme
  const isDns = challenge === 'dns-01'
  const issues: Issue[] = []
  const add = (path: string, message: string | null | false): void => {
    if (message) issues.push({ path, message })
  }
  add('acme.trust', trust !== undefined && findPemError(trust))
  add('acme.dns', isDns && !dns && 'is required for dns-01: specify the URL of your DNS webhook')
  add('acme.dns', !isDns && !!dns && `is not used by ${challenge}: remove it, or use dns-01`)
  add('hosts', hosts.length > ACME_HOSTS_MAX && TOO_MANY)
  for (const [at, host] of hosts.entries()) {
    add(`hosts.${at}`, !isDns && host.startsWith('*.') && NEEDS_DNS)
    add(
      `hosts.${at}`,
      isDns && parseAddress(host) !== null && 'is an address: use http-01 or tls-alpn-01',
    )
    add(`hosts.${at}`, host.includes('_') && 'contains "_", which authorities do not accept')
  }
  return issues
}

const NEEDS_DNS = 'is a wildcard, which only dns-01 can validate: add `acme.dns`'
const TOO_MANY = `must have at most ${ACME_HOSTS_MAX} hosts with \`acme\` (ACME_HOSTS_MAX): use several Certificates`
