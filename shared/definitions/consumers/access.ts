import { z } from 'zod'
import { DESCRIPTION_CHARS_MAX, HOST_CHARS_MAX, TOKEN_USES_MAX } from '../../base/bounds.ts'
import { momentSchema, nameSchema, groupsSchema } from '../../schemas/common.ts'

/** Names or name patterns of one token. */
const TOKEN_NAMES_MAX = 100

/**
 * The rights of a token. admin: everything. editor: read, and write all kinds but Team, Token and Revocation. viewer: read.
 * gateway: watch and report. node: enrol a node, nothing on the API.
 */
export const ROLES = ['admin', 'editor', 'viewer', 'gateway', 'node'] as const

export type Role = (typeof ROLES)[number]

/** The name of a gateway. By default it is the host name, so it may be longer than the name of a definition. */
const GATEWAY_NAME = /^[A-Za-z0-9]([A-Za-z0-9._-]{0,251}[A-Za-z0-9])?$/

/** A name of a gateway, with at most one `*` for any characters. */
const NAME_PATTERN = /^[A-Za-z0-9._-]*\*?[A-Za-z0-9._-]*$/

const descriptionSchema = z.string().max(DESCRIPTION_CHARS_MAX)

/** The spec of a Token. Only the bearer knows the secret. */
export const tokenSpecSchema = z
  .strictObject({
    role: z
      .enum(ROLES)
      .describe(
        'admin: everything. editor: read, and write everything except Teams, Tokens and Revocations. viewer: read. ' +
          'gateway: watch and report. node: enrol a node.',
      ),
    hash: z
      .string()
      .regex(/^[0-9a-f]{64}$/, 'must be 64 hex digits')
      .describe('SHA-256 of the secret part of the token, in hex.'),
    lastFour: z
      .string()
      .regex(/^[A-Za-z0-9_-]{4}$/, 'must be 4 characters')
      .optional()
      .describe('The last characters of the secret, to help identify the token.'),
    expiresAt: momentSchema.optional().describe('When the token expires. Omitted: never.'),
    kinds: z
      .array(z.string().regex(/^[A-Z][A-Za-z]{0,62}$/, 'must be a kind, such as Api'))
      .min(1)
      .max(64)
      .optional()
      .describe(
        'editor: the only kinds that it may write. viewer: the only kinds that it may read.',
      ),
    team: nameSchema
      .optional()
      .describe(
        'For editor and viewer: the only team whose definitions it may read or write. Omitted: all teams.',
      ),
    groups: groupsSchema
      .optional()
      .describe('For gateway: the groups that it may join. Omitted: [default].'),
    names: z
      .array(
        z
          .string()
          .min(1)
          .max(HOST_CHARS_MAX)
          .regex(NAME_PATTERN, 'must be a name, or one with a "*" for any letters, such as edge-*'),
      )
      .min(1)
      .max(TOKEN_NAMES_MAX)
      .optional()
      .describe(
        'For node and gateway: names that may join with the token, such as gw1 or edge-*. Omitted: the first one that joins.',
      ),
    maxUses: z
      .int()
      .min(1)
      .max(TOKEN_USES_MAX)
      .optional()
      .describe(
        'For node and gateway: how many may join with the token. Omitted: one, or every gateway in `names`.',
      ),
    enrolled: z
      .array(
        z.strictObject({
          name: z.string().min(1).max(HOST_CHARS_MAX),
          key: z.string().regex(/^[0-9a-f]{64}$/, 'must be 64 hex digits'),
          forgotten: z
            .literal(true)
            .optional()
            .describe('The gateway was forgotten, so other tokens may use its name.'),
        }),
      )
      .max(TOKEN_USES_MAX)
      .optional()
      .describe('Written by nodes: who joined with the token, and the SHA-256 of their key.'),
    description: descriptionSchema.optional().describe('A free-form note.'),
  })
  .refine(({ role, kinds }) => kinds === undefined || role === 'editor' || role === 'viewer', {
    path: ['kinds'],
    message: 'is for editors and viewers only',
  })
  .refine(({ role, team }) => team === undefined || role === 'editor' || role === 'viewer', {
    path: ['team'],
    message: 'is for editors and viewers only',
  })
  .refine(({ role, groups }) => groups === undefined || role === 'gateway', {
    path: ['groups'],
    message:
      'is for gateways only: to limit an editor to some groups, list them in a Team, and give the token that team',
  })
  .refine(({ role, maxUses }) => maxUses === undefined || role === 'node' || role === 'gateway', {
    path: ['maxUses'],
    message: 'is for nodes and gateways only',
  })
  .refine(({ role, names }) => names === undefined || role === 'node' || role === 'gateway', {
    path: ['names'],
    message: 'is for nodes and gateways only',
  })

export type TokenSpec = z.infer<typeof tokenSpecSchema>

/** A Revocation lists at most this many sessions. If it is full, all sessions that expire earlier have ended too. */
export const CONSOLE_LOGOUTS_MAX = 32

/** Identifies a session of the console. */
export const sessionMarkSchema = z.strictObject({
  id: z.string().max(64),
  untilMs: z.int().describe('When the session expires, in milliseconds since 1970.'),
})

export type SessionMark = Readonly<z.infer<typeof sessionMarkSchema>>

/** The spec of a Revocation: it disables a token or certificate everywhere, immediately. */
export const revocationSpecSchema = z
  .strictObject({
    token: nameSchema.optional().describe('The name of a token, or "bootstrap".'),
    certificate: z
      .string()
      .regex(/^[0-9a-f]{8,128}$/, 'must be lower-case hex digits')
      .optional()
      .describe('Serial number or SHA-256 fingerprint of a certificate, in lower-case hex.'),
    node: nameSchema.optional().describe('The name of a node. All its certificates are refused.'),
    gateway: z
      .string()
      .regex(GATEWAY_NAME, 'must be the name of a gateway')
      .optional()
      .describe('The name of a gateway. All its certificates are refused.'),
    login: z
      .string()
      .min(1)
      .max(HOST_CHARS_MAX)
      .optional()
      .describe(
        'A user who signed in to the console with OpenID, such as ada@example.com. Sessions that are older than this Revocation end.',
      ),
    sessions: z
      .array(sessionMarkSchema)
      .max(CONSOLE_LOGOUTS_MAX)
      .optional()
      .describe(
        'Written by nodes: the console sessions that one token or login has signed out of.',
      ),
    reason: descriptionSchema.optional(),
  })
  .refine(
    ({ token, certificate, node, gateway, login, sessions }) =>
      [token, certificate, node, gateway, login, sessions].filter((each) => each !== undefined)
        .length === 1,
    { message: 'must specify one token, certificate, node, gateway or login' },
  )

export type RevocationSpec = z.infer<typeof revocationSpecSchema>
