import { z } from 'zod'
import { CERTIFICATES_CHARS_MAX, HOST_CHARS_MAX } from '../../base/bounds.ts'
import { findPemError } from '../certificate-checks.ts'
import { secretNameSchema } from '../../schemas/common.ts'

const FILE_PATH_CHARS_MAX = 4_096
/** Names in `tls.subjectAltNames`. @limit Upstreams */
const ALT_NAMES_MAX = 16
const ALT_NAME_CHARS_MAX = 2_048

const fileSchema = z
  .string()
  .min(1)
  .max(FILE_PATH_CHARS_MAX)
  .startsWith('/', 'must be an absolute path')
  .refine((path) => !path.includes('\0'), 'must not contain NUL')

const pairFilesSchema = z.strictObject({
  certFile: fileSchema.describe('The certificate and its intermediate certificates, as PEM.'),
  keyFile: fileSchema.describe('Its private key, as PEM.'),
})

/** How gateways verify a TLS server, and which certificate they present. */
export const clientTlsSchema = z.strictObject({
  ca: z
    .string()
    .max(CERTIFICATES_CHARS_MAX)
    .regex(/-----BEGIN CERTIFICATE-----/, 'must be certificates in PEM')
    .superRefine((pem, context) => {
      const message = findPemError(pem)
      if (message !== null) context.addIssue({ code: 'custom', message })
    })
    .optional()
    .describe(
      'Authorities that may sign the certificates of targets, as PEM. Default: those of the gateway’s system.',
    ),
  serverName: z
    .string()
    .regex(/^[A-Za-z0-9]([A-Za-z0-9.-]*[A-Za-z0-9])?$/, 'must be a host name')
    .max(HOST_CHARS_MAX)
    .optional()
    .describe(
      'The host name to request (SNI), which the certificate must cover. Default: the host of the URL.',
    ),
  verify: z
    .boolean()
    .optional()
    .describe('Verify the certificates of targets. Default true. Use false only for tests.'),
  clientCertificate: pairFilesSchema
    .optional()
    .describe(
      'The client certificate of the gateway: files on each gateway, below a folder of `--allow-files`. Renewed files are read automatically.',
    ),
})

/** The same for the targets of an upstream, which have more options. */
export const upstreamTlsSchema = clientTlsSchema
  .extend({
    subjectAltNames: z
      .array(
        z
          .string()
          .max(ALT_NAME_CHARS_MAX)
          .regex(
            /^(?:(?:\*\.)?[\w.-]+|[A-Za-z][A-Za-z0-9+.-]*:[\x21-\x7e]+)$/,
            'must be a DNS name or a URI',
          ),
      )
      .min(1)
      .max(ALT_NAMES_MAX)
      .optional()
      .describe(
        'DNS names or URIs, such as a SPIFFE ID. The certificate of a target must have one of them. `serverName` is then only the SNI.',
      ),
    clientCertificate: z
      .union([pairFilesSchema, secretNameSchema])
      .optional()
      .describe(
        'The client certificate of the gateway. Either a Secret with the chain and the private key as PEM, or files on each gateway, below a folder of `--allow-files`. After a renewal, requests use the new certificate within a second.',
      ),
  })
  .refine(({ subjectAltNames, verify }) => subjectAltNames === undefined || verify !== false, {
    path: ['subjectAltNames'],
    message: 'cannot be checked with `verify: false`: remove one of them',
  })

export type UpstreamTls = z.infer<typeof upstreamTlsSchema>
