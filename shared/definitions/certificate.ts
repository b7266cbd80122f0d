import { parseAddress } from '../addresses/ip-address.ts'
import { z } from 'zod'
import type { Issue } from '../base/errors.ts'
import { certificateIssuers, type CertificateIssuers } from './certificate-issuers.ts'
import { formatMembers, loadMemberSchemas } from './spec-member.ts'
import type { ManagedStatus } from './managed-status.ts'
import { certificateSourceSchema } from './secrets/source.ts'
import { HOST_CHARS_MAX } from '../base/bounds.ts'
import { pairFault, findPemError } from './certificate-checks.ts'
import { secretSchema } from './secrets/secret.ts'
import { pemSchema, servingGroupsSchema, servingPortsSchema } from '../schemas/common.ts'
import { loadable, lazy } from '../base/lazy.ts'

/** Hosts of one Certificate. @limit Definitions */
const HOSTS_PER_CERTIFICATE_MAX = 256
const OCSP_CHARS_MAX = 16 * 1024

const LABEL = '[A-Za-z0-9_]([A-Za-z0-9_-]{0,61}[A-Za-z0-9_])?'
const NAME = new RegExp(`^(\\*\\.)?${LABEL}(\\.${LABEL})*$`)

/** The members that replace `certificate` and `key`. */
const managers = lazy(() => [...certificateIssuers().keys(), 'from'])

/** The options and the validator of each issuer. */
export const issuerRules = loadable('loadSchemas()', async () => ({
  schemas: await loadMemberSchemas<CertificateIssuers>(certificateIssuers()),
  validators: new Map(
    await Promise.all(
      Array.from(
        certificateIssuers(),
        async ([name, { validator }]) => [name, await validator()] as const,
      ),
    ),
  ),
}))

const fieldsSchema = lazy(() =>
  z.strictObject({
    groups: servingGroupsSchema,
    hosts: z
      .array(
        z
          .string()
          .max(HOST_CHARS_MAX)
          .refine(
            (host) => NAME.test(host) || parseAddress(host) !== null,
            'must be a host name, an IP address, or "*.x" for one label before x',
          ),
      )
      .min(1)
      .max(HOSTS_PER_CERTIFICATE_MAX)
      .optional()
      .describe(
        `Host names that use this certificate. Required with ${formatMembers(managers(), 'and')}. Omitted: those in the certificate.`,
      ),
    ports: servingPortsSchema.describe(
      'Use this certificate, and apply its `clients`, only on these ports of a gateway. Omitted: all ports.',
    ),
    certificate: pemSchema
      .optional()
      .describe('The certificate, followed by its intermediate certificates, as PEM.'),
    key: secretSchema
      .describe('Its private key as PEM. Sealed before it is stored, never shown.')
      .optional(),
    ...issuerRules().schemas,
    from: certificateSourceSchema
      .optional()
      .describe(
        'In place of `certificate` and `key`: the leader reads both from a store, and follows changes.',
      ),
    default: z
      .boolean()
      .optional()
      .describe('Also use it for clients that send no host name, or a host without a certificate.'),
    minVersion: z.enum(['1.2', '1.3']).optional().describe('The oldest TLS version. Default 1.2.'),
    ocsp: z
      .string()
      .max(OCSP_CHARS_MAX)
      .regex(/^[A-Za-z0-9+/\s]+={0,2}\s*$/, 'must be base64')
      .optional()
      .describe('An OCSP response to staple, as DER in base64.'),
    clients: z
      .strictObject({
        mode: z
          .enum(['ask', 'require'])
          .describe(
            'ask: clients may present a certificate from these authorities. require: they must.',
          ),
        authorities: pemSchema.describe(
          'The authorities whose certificates clients may present, as PEM.',
        ),
      })
      .optional()
      .describe('Omitted: clients are not asked for certificates.'),
  }),
)

/** The spec of a Certificate: what gateways present on their https port, and which client certificates they accept. */
export const certificateSpecSchema = lazy(() =>
  fieldsSchema().superRefine((spec, context) => {
    const { clients } = spec
    for (const { path, message } of contentIssues(spec))
      context.addIssue({ code: 'custom', path: path.split('.'), message })
    const message = clients === undefined ? null : findPemError(clients.authorities)
    if (message !== null)
      context.addIssue({ code: 'custom', path: ['clients', 'authorities'], message })
  }),
)

/** In the stored spec of a managed Certificate, the leader adds `certificate`, `key` and `status`: see `managed.ts`. */
export type CertificateSpec = z.infer<ReturnType<typeof fieldsSchema>> & {
  readonly status?: ManagedStatus
}

function contentIssues(spec: CertificateSpec): readonly Issue[] {
  const { hosts, certificate, key } = spec
  const members: Readonly<Record<string, unknown>> = spec
  const manager = managers().find((name) => members[name] !== undefined)
  if (manager === undefined) {
    const message = `is required, unless ${formatMembers(managers(), 'or')} is set`
    if (certificate === undefined) return [{ path: 'certificate', message }]
    if (key === undefined) return [{ path: 'key', message }]
    const fault = pairFault(certificate, typeof key === 'string' ? key : null)
    return fault === null ? [] : [fault]
  }
  const surplus = ['certificate', 'key', 'ocsp', ...managers()].filter(
    (field) => field !== manager && members[field] !== undefined,
  )
  return [
    ...surplus.map((path) => ({
      path,
      message: `cannot be used with \`${manager}\`: remove one of them`,
    })),
    ...(hosts === undefined ? [{ path: 'hosts', message: `is required with \`${manager}\`` }] : []),
    ...(issuerRules()
      .validators.get(manager)
      ?.validate(members[manager], hosts ?? []) ?? []),
  ]
}
