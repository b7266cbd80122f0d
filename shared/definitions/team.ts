import { z } from 'zod'
import { isNetwork } from '../addresses/networks.ts'
import { parseSocketPath } from '../addresses/socket-url.ts'
import { DESCRIPTION_CHARS_MAX } from '../base/bounds.ts'
import { GROUP_NAME } from '../base/groups.ts'
import { audienceSchema, hostSchema, nameSchema } from '../schemas/common.ts'
import { splitPath } from './destinations.ts'
import { ALL_TEAMS } from './ownership.ts'
import { parseSecretHost } from './secrets/secret-hosts.ts'

/** Entries in each list of a Team, and in `sharedWith`. @limit Definitions */
const TEAM_ENTRIES_MAX = 1_000

/** A path that all servers interpret the same way: no escapes, parameters, dot segments or double slashes. */
const PLAIN_PATH = /^(\/(?!\.{1,2}(\/|$))[\p{L}\p{M}\p{N}._~!$&'()+=:@-]+)*\/?$/u

const servedHostSchema = z.string().refine((text) => {
  const { host, path } = splitPath(text)
  return hostSchema.safeParse(host).success && PLAIN_PATH.test(path)
}, 'must be a host as in `hosts` of an API, optionally with a plain path, such as example.com/shop/: no scheme, port or escapes')

const targetSchema = z
  .string()
  .refine(
    (text) =>
      isNetwork(text) ||
      parseSecretHost(text) !== null ||
      parseSocketPath(text.replace(/\/$/, '')) !== null,
    'must be a host or *.example.com, optionally with a port, a socket such as unix:/run/app.sock, a folder such as unix:/run/team/, or a network such as 10.1.0.0/16',
  )

/** The member `sharedWith` of a definition. */
export const sharedWithSchema = z
  .array(
    z
      .string()
      .refine((name) => name === ALL_TEAMS || GROUP_NAME.test(name), 'must be a team, or "*"'),
  )
  .max(TEAM_ENTRIES_MAX)
  .describe('The other teams that may refer to it. ["*"]: all. Omitted: none.')

/** The member `team` of a definition. */
export const ownerSchema = nameSchema.describe(
  'The team that owns it. Omitted: its present team, or that of the token that writes it, or `default`.',
)

/** The spec of a Team: the limits of its definitions, whoever writes them. */
export const teamSpecSchema = z.strictObject({
  groups: audienceSchema
    .optional()
    .describe(
      'The gateway groups that may serve its definitions. A group with a service belongs to one Team. Omitted: none.',
    ),
  hosts: z
    .array(servedHostSchema)
    .max(TEAM_ENTRIES_MAX)
    .optional()
    .describe(
      'The hosts of its Certificates, and what it may serve in groups that it shares: `example.com`, `*.example.com`, `example.com/shop/`. ' +
        'The hosts of two Teams may not overlap. Omitted: none.',
    ),
  targets: z
    .array(targetSchema)
    .max(TEAM_ENTRIES_MAX)
    .optional()
    .describe(
      'What its definitions may connect to: `shop.internal`, `*.shop.internal:8443`, `10.1.0.0/16`, `unix:/run/shop/`, or a service for `discover.group`. Omitted: nothing.',
    ),
  accept: z
    .array(nameSchema)
    .max(TEAM_ENTRIES_MAX)
    .optional()
    .describe('The other teams whose Consumers are valid at its APIs. Omitted: none.'),
  description: z.string().max(DESCRIPTION_CHARS_MAX).optional().describe('A free-form note.'),
})

export type TeamSpec = z.infer<typeof teamSpecSchema>
