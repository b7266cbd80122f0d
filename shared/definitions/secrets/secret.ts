import { z } from 'zod'
import { DESCRIPTION_CHARS_MAX, HOST_CHARS_MAX, SECRET_CHARS_MAX } from '../../base/bounds.ts'
import type { ManagedStatus } from '../managed-status.ts'
import { secretSourceSchema } from './source.ts'
import { parseSocketPath } from '../../addresses/socket-url.ts'
import { parseSecretHost } from './secret-hosts.ts'
import { lazy } from '../../base/lazy.ts'

/** The largest secret in UTF-8, sealed and encoded as base64. */
const SEALED_CHARS_MAX = 3 * SECRET_CHARS_MAX * 2
/** Hosts that one Secret may be sent to. @limit Definitions */
const SECRET_HOSTS_MAX = 64

/** The message for an invalid secret. It never quotes the value. */
export const SECRET_MESSAGE = `must be text of 1 to ${SECRET_CHARS_MAX} characters, or the redacted form from an export`

/** The redacted form of a secret. Written back, it keeps the stored value. */
export const redactedSchema = z.strictObject({ redacted: z.string().regex(/^[0-9a-f]{32}$/) })

/** The schema of a secret. `check` recognizes it, and never quotes the value. */
export const secretSchema = z
  .union([
    z.string().min(1).max(SECRET_CHARS_MAX),
    z.strictObject({
      sealed: z
        .string()
        .regex(/^[0-9a-f]{16}\.[A-Za-z0-9_-]+$/)
        .max(SEALED_CHARS_MAX),
    }),
    redactedSchema,
  ])
  .describe(
    'The secret text. It is encrypted before it is stored, and shown only as {"redacted": "…"}. You can write the ' +
      'redacted form back to keep the value.',
  )

const hostsSchema = z
  .array(
    z
      .string()
      .max(HOST_CHARS_MAX)
      .refine(
        (text) => parseSecretHost(text) !== null || parseSocketPath(text) !== null,
        'must be a host such as id.example.com, *.example.com for subdomains, or 10.0.0.7:8443; with "http://" before it where ' +
          'there is no TLS; or unix:/run/app.sock',
      ),
  )
  .max(SECRET_HOSTS_MAX)

/** Whether a schema is that of a secret. `describe` creates copies, so we compare the definition. */
export function isSecretSchema(schema: z.ZodType | undefined): boolean {
  return schema?.def === secretSchema.def
}

/** The spec of a Secret, which other definitions and gateways use by its name. */
export const secretSpecSchema = lazy(() =>
  z
    .strictObject({
      value: secretSchema.optional(),
      from: secretSourceSchema
        .optional()
        .describe('In place of `value`: the leader reads it from a store, and follows changes.'),
      hosts: hostsSchema
        .optional()
        .describe(
          'The only hosts that may get the value, or a token that the gateway obtains or signs with it. []: it never leaves a gateway. Omitted: any host that a definition specifies.',
        ),
      description: z.string().max(DESCRIPTION_CHARS_MAX).optional().describe('A free-form note.'),
    })
    .refine(({ value, from }) => value !== undefined || from !== undefined, {
      path: ['value'],
      message: 'is required, unless `from` is set',
    })
    .refine(({ value, from }) => value === undefined || from === undefined, {
      path: ['value'],
      message: 'cannot be used with `from`: remove one of them',
    }),
)

/** In the stored spec of a Secret with `from`, the leader adds `value` and `status`: see `managed.ts`. */
export type SecretSpec = z.infer<ReturnType<typeof secretSpecSchema>> & {
  readonly status?: ManagedStatus
}
