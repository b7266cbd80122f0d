import { z } from 'zod'
import { AUTHOR_CHARS_MAX } from '#shared/api/common.ts'
import { ROLES, sessionMarkSchema } from '#shared/definitions/consumers/access.ts'
import { HOST_CHARS_MAX, NAME_CHARS_MAX } from '#shared/base/bounds.ts'
import { tryParseJson } from '#shared/text/json.ts'

/** Header with the caller of a forwarded call. Only nodes of this cluster may send it. */
export const CALLER_HEADER = 'raftway-caller'

const callerSchema = z.strictObject({
  /** `local`: the API is open and required no credentials. */
  via: z.enum(['local', 'token', 'certificate']),
  /** Name of the token or the certificate; `local` for local callers. */
  name: z.string().min(1).max(HOST_CHARS_MAX),
  role: z.enum(ROLES),
  kinds: z.array(z.string().max(NAME_CHARS_MAX)).max(64).nullable(),
  /** See `TokenHolder`. */
  team: z.string().max(NAME_CHARS_MAX).optional(),
  /** The group of a caller that is a gateway, or acts as one. */
  group: z.string().max(NAME_CHARS_MAX).optional(),
  /** For a gateway with a certificate: the token that it enrolled with. */
  token: z.string().max(NAME_CHARS_MAX).optional(),
  /** The session in which the call was made, if its credential has one. A Revocation can end it. */
  session: sessionMarkSchema.optional(),
  /** For a gateway's token: the valid certificate that was presented with it, and the token that it came with. */
  certified: z
    .strictObject({ name: z.string().max(HOST_CHARS_MAX), token: z.string().max(NAME_CHARS_MAX) })
    .optional(),
  /** Client address. */
  address: z.string().max(HOST_CHARS_MAX),
})

/**
 * The authenticated caller, as determined by the node that received the call. It is forwarded to the leader and stored
 * in history.
 */
export type Caller = Readonly<z.infer<typeof callerSchema>>

/** The caller of an open API. */
export function localCaller(address: string): Caller {
  return { via: 'local', name: 'local', role: 'admin', kinds: null, address }
}

/** The caller's name in messages, history and the audit log: `local`, `token:ci`. */
export function callerName({ via, name }: Caller): string {
  return via === 'local' ? name : `${via}:${name}`
}

/** Whose turns a caller uses in the queues of a node: those of its team, or its own. */
export function tenantOf(caller: Caller): string {
  return caller.team ?? callerName(caller)
}

/** The author that history shows. It keeps the name that the client claims, but always adds the authenticated name. */
export function resolveAuthor(caller: Caller, claimed: string | null): string {
  if (caller.via === 'local') return claimed ?? 'anonymous'
  const proved = callerName(caller)
  return (claimed === null ? proved : `${claimed} via ${proved}`).slice(0, 2 * AUTHOR_CHARS_MAX)
}

/** Encodes a caller as a header value. */
export function encodeCaller(caller: Caller): string {
  return Buffer.from(JSON.stringify(caller)).toString('base64url')
}

/** Decodes a caller header. Returns null if it is malformed. Only the connection proves that a node sent it. */
export function decodeCaller(text: string): Caller | null {
  // Consecutive calls often come from the same caller, so the last result is kept.
  if (text !== latest.text) latest = { text, caller: readCaller(text) }
  return latest.caller
}

let latest: { readonly text: string; readonly caller: Caller | null } = { text: '', caller: null }

function readCaller(text: string): Caller | null {
  return (
    callerSchema.safeParse(tryParseJson(Buffer.from(text, 'base64url').toString())).data ?? null
  )
}
