import { z } from 'zod'
import {
  headerNameSchema,
  nameSchema,
  networksSchema,
  findPemError,
  pemSchema,
  REGEX_CHARS_MAX,
} from 'raftway/schemas'

/** Length of a text that a value of a request is compared with. */
const PATTERN_CHARS_MAX = 1_024

const CERTIFICATE_RULES_MAX = 1_000

const ruleSchema = z.strictObject({
  field: z
    .enum(['common-name', 'subject', 'dns', 'uri', 'email'])
    .describe(
      'The field of the certificate: its common name, whole subject (`CN=a,O=b`, in the order of the certificate), or ' +
        'one of its alternative names.',
    ),
  value: z.union([
    z.string().min(1).max(PATTERN_CHARS_MAX),
    z.strictObject({ regex: z.string().min(1).max(REGEX_CHARS_MAX) }),
  ]),
  consumer: nameSchema
    .optional()
    .describe('The Consumer with this certificate. Omitted: the Consumer whose name is the value.'),
})

/** Authenticates clients by their certificate. The Certificate of the host must ask for one (`clients`). */
export const schema = z
  .strictObject({
    authorities: pemSchema
      .refine((pem) => findPemError(pem) === null, 'contains a damaged certificate: copy it again')
      .optional()
      .describe(
        'The authorities that issue the certificates of this API’s clients, as PEM. Required for `rules`. Omitted: only ' +
          'certificates that a Consumer lists by fingerprint, or that `proxies` report, are accepted.',
      ),
    rules: z
      .array(ruleSchema)
      .min(1)
      .max(CERTIFICATE_RULES_MAX)
      .optional()
      .describe(
        'Find the Consumer by a field of the certificate, if no Consumer lists its fingerprint. The first rule that ' +
          'matches counts.',
      ),
    subjects: z
      .strictObject({ regex: z.string().min(1).max(REGEX_CHARS_MAX) })
      .optional()
      .describe(
        'In place of Consumers: accept every certificate of `authorities` if this expression matches a part of its subject. ' +
          'The subject is written as in RFC 4514 and nginx, last part first: `CN=a,O=b`. Such a caller has the claims `sub`, `iss`, ' +
          '`certificate` (PEM with % escapes) and `verify` (always SUCCESS).',
      ),
    proxies: z
      .strictObject({
        networks: networksSchema.describe('Proxies that may report the certificate of a client.'),
        header: headerNameSchema
          .optional()
          .describe(
            'The header with the certificate. Default X-Client-Cert, for xfcc X-Forwarded-Client-Cert.',
          ),
        form: z
          .enum(['certificate', 'xfcc'])
          .optional()
          .describe(
            'certificate (default): PEM with % escapes, or DER in base64 (RFC 9440). xfcc: the format of Envoy. If it has ' +
              'several certificates, the last one is used.',
          ),
      })
      .optional()
      .describe(
        'Proxies that terminate TLS in front of this gateway. They must verify the certificate, and remove the header if a ' +
          'client sends it. The gateway ignores and removes the header from any other source.',
      ),
    keep: z
      .boolean()
      .optional()
      .describe('Forward the header of the proxy to the target. Default false.'),
  })
  .refine(
    ({ authorities, proxies, rules }) =>
      rules === undefined || authorities !== undefined || proxies !== undefined,
    {
      path: ['authorities'],
      message:
        'is required for `rules`, because any authority can issue a certificate with any name: add the PEM of those that you trust',
    },
  )
  .refine(({ authorities, subjects }) => subjects === undefined || authorities !== undefined, {
    path: ['authorities'],
    message: 'is required for `subjects`: add the PEM of those that you trust',
  })
  .refine(({ rules, subjects }) => subjects === undefined || rules === undefined, {
    path: ['rules'],
    message: 'cannot be combined with `subjects`, which uses no Consumers: remove one of them',
  })

/** Options for the reference page and the console. */
export const example: z.input<typeof schema> = {
  proxies: { networks: ['10.0.0.0/8'] },
  rules: [{ field: 'common-name', value: 'billing', consumer: 'billing' }],
}

export type MtlsOptions = z.infer<typeof schema>
export type CertificateRule = z.infer<typeof ruleSchema>
