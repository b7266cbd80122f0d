import { z } from 'zod'
import { secretNameSchema } from 'raftway/schemas'

const REALM_CHARS_MAX = 128

/** Authenticates clients by user name and password (RFC 7617), the `basic` credentials of Consumers or an htpasswd file. */
export const schema = z.strictObject({
  realm: z
    .string()
    .min(1)
    .max(REALM_CHARS_MAX)
    .regex(/^[\x20\x21\x23-\x5b\x5d-\x7e]+$/, 'must be ASCII without quotes')
    .optional()
    .describe('The name that browsers show when they ask for the password. Default "api".'),
  htpasswd: secretNameSchema
    .optional()
    .describe(
      'A Secret with an htpasswd file. Only its users are accepted, and no Consumers. The target gets the user name as X-Consumer-Credential. Formats: ' +
        '`$apr1$`, `$1$`, bcrypt up to cost 14, `$5$` and `$6$` below a million rounds, `{SHA}`, `{SSHA}` and `{PLAIN}`.',
    ),
  keep: z.boolean().optional().describe('Forward the password to the target. Default false.'),
})

/** Options for the reference page and the console. */
export const example: z.input<typeof schema> = { realm: 'Orders' }

export type BasicAuthOptions = z.infer<typeof schema>
