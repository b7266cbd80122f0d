import { z } from 'zod'
import { CERTIFICATES_CHARS_MAX, HOST_CHARS_MAX } from '../../limits.ts'
import { pemFault } from '../certificate-checks.ts'

const FILE_PATH_CHARS_MAX = 4_096

const fileSchema = z
  .string()
  .min(1)
  .max(FILE_PATH_CHARS_MAX)
  .startsWith('/', 'must be an absolute path')
  .refine((path) => !path.includes('\0'), 'must not contain NUL')

/** How gateways verify TLS targets, and which certificate they present. */
export const upstreamTlsSchema = z.strictObject({
  ca: z
    .string()
    .max(CERTIFICATES_CHARS_MAX)
    .regex(/-----BEGIN CERTIFICATE-----/, 'must be certificates in PEM')
    .superRefine((pem, context) => {
      const message = pemFault(pem)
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
  clientCertificate: z
    .strictObject({
      certFile: fileSchema.describe('The certificate and its intermediate certificates, as PEM.'),
      keyFile: fileSchema.describe('Its private key, as PEM.'),
    })
    .optional()
    .describe(
      'The client certificate of the gateway: files on each gateway, below a folder of `--allow-files`. They are read again every minute.',
    ),
})

export type UpstreamTls = z.infer<typeof upstreamTlsSchema>
