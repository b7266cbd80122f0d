import { z } from 'zod'
import { isNetwork } from '../addresses/networks.ts'
import {
  CERTIFICATE_CHARS_MAX,
  HOST_CHARS_MAX,
  LABEL_CHARS_MAX,
  LABELS_MAX,
  NAME_CHARS_MAX,
  ROLE_CHARS_MAX,
  URL_CHARS_MAX,
} from '../base/bounds.ts'
import { ALL_GROUPS, GROUP_NAME } from '../base/groups.ts'

/** Methods of one route. @limit Routing */
const METHODS_PER_ROUTE_MAX = 16
/** Networks in one list. @limit Consumers and rate limits */
const NETWORKS_PER_LIST_MAX = 10_000

/** Lower-case letters, digits, `.` and `-`, as in DNS. */
export const NAME_PATTERN = /^[a-z0-9]([a-z0-9.-]{0,61}[a-z0-9])?$/

/** The name of a definition. */
export const nameSchema = z
  .string()
  .regex(
    NAME_PATTERN,
    `must be 1 to ${NAME_CHARS_MAX} characters of a-z, 0-9, "." and "-", starting and ending with a letter or digit`,
  )

/** Gateway groups that one definition or token can list. @limit Definitions */
const GROUPS_MAX = 1_000

/** The name of a gateway group. */
export const groupSchema = z
  .string()
  .regex(
    GROUP_NAME,
    `must be a group name: 1 to ${NAME_CHARS_MAX} characters of a-z, 0-9, "." and "-"`,
  )

/** A list of gateway groups that may be empty, or `["*"]`. */
export const audienceSchema = z
  .array(
    z
      .string()
      .regex(
        new RegExp(`^\\*$|${GROUP_NAME.source}`),
        `must be "*", or a group name: 1 to ${NAME_CHARS_MAX} characters of a-z, 0-9, "." and "-"`,
      ),
  )
  .max(GROUPS_MAX)
  .refine((groups) => new Set(groups).size === groups.length, 'lists a group twice')
  .refine(
    (groups) => groups.length <= 1 || !groups.includes(ALL_GROUPS),
    'must not list other groups with "*", which already means all groups',
  )

/** A list of at least one gateway group, or `["*"]`. */
export const groupsSchema = audienceSchema.min(1)

/** The `groups` field of an API, Listener, Stream or Certificate. */
export const servingGroupsSchema = groupsSchema
  .optional()
  .describe('The gateway groups that serve it. ["*"]: all groups. Omitted: [default].')

/** Ports in `ports` of one API or Certificate. @limit Definitions */
const SERVING_PORTS_MAX = 256

/** A TCP port. */
export const portSchema = z.int().min(1).max(65_535)

/** The `ports` field of an API or Certificate. */
export const servingPortsSchema = z
  .array(portSchema)
  .min(1)
  .max(SERVING_PORTS_MAX)
  .refine((ports) => new Set(ports).size === ports.length, 'lists a port twice')
  .optional()

const LABEL = '[A-Za-z0-9_]([A-Za-z0-9_-]{0,61}[A-Za-z0-9_])?'
const HOST = new RegExp(`^(\\*?\\.)?${LABEL}(\\.${LABEL})*$`)

/** A host in a definition. */
export const hostSchema = z
  .string()
  .max(HOST_CHARS_MAX)
  .regex(
    HOST,
    'must be a host name, ".x" for x and everything below, or "*.x" for only below; no port',
  )

const labelSchema = z
  .string()
  .max(LABEL_CHARS_MAX)
  .regex(
    /^[A-Za-z0-9]([A-Za-z0-9._/-]*[A-Za-z0-9])?$/,
    'must be letters, digits, ".", "_", "/" and "-"',
  )

export const labelsSchema = z
  .record(labelSchema, z.string().max(LABEL_CHARS_MAX))
  .refine(
    (labels) => Object.keys(labels).length <= LABELS_MAX,
    `at most ${LABELS_MAX} labels (LABELS_MAX)`,
  )

/** An HTTP method. */
export const methodSchema = z
  .string()
  .regex(/^[!#$%&'*+.^_`|~0-9A-Z-]{1,32}$/, 'must be a method in upper case, such as GET')

/** A list of one or more HTTP methods. */
export const methodsSchema = z.array(methodSchema).min(1).max(METHODS_PER_ROUTE_MAX)

/** A time in UTC. */
export const momentSchema = z.iso.datetime({
  error: 'must be a time in UTC, such as 2030-01-31T12:00:00Z',
})

/** A role of a Consumer, which access rules can require. */
export const roleSchema = z
  .string()
  .max(ROLE_CHARS_MAX)
  .regex(/^[A-Za-z0-9]([A-Za-z0-9._:/-]*[A-Za-z0-9])?$/, 'must be letters, digits and . _ : / -')

/** Consumers with the same value of this label share one count. */
export const byLabelSchema = z.strictObject({ label: z.string().min(1).max(LABEL_CHARS_MAX) })

/** Addresses, and networks in CIDR notation. */
export const networksSchema = z
  .array(
    z
      .string()
      .max(64)
      .refine(isNetwork, 'must be an address, or a network such as 10.0.0.0/8 or 2001:db8::/32'),
  )
  .min(1)
  .max(NETWORKS_PER_LIST_MAX)

/**
 * A reference to a Secret.
 *
 * @example
 * const schema = z.strictObject({ token: secretNameSchema })
 * // In a phase: host.secrets.get(options.token.secret)
 */
export const secretNameSchema = z.strictObject({ secret: nameSchema.describe('Name of a Secret.') })

/** The URL of a server that gateways call. */
export const remoteUrlSchema = z
  .string()
  .max(URL_CHARS_MAX)
  .refine(isRemoteUrl, 'must be an http or https URL without credentials and fragment')

function isRemoteUrl(text: string): boolean {
  if (!URL.canParse(text)) return false
  const { protocol, username, password, hash } = new URL(text)
  const isHttp = protocol === 'https:' || protocol === 'http:'
  return isHttp && username === '' && password === '' && hash === ''
}

/** A text in the PEM format. `findPemError` checks its content. */
export const pemSchema = z
  .string()
  .max(CERTIFICATE_CHARS_MAX)
  .regex(/^\s*-----BEGIN CERTIFICATE-----/, 'must be certificates as PEM')
