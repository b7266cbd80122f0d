import { createHmac, timingSafeEqual } from 'node:crypto'
import { z } from 'zod'
import { ROLES } from '../../shared/definitions/consumers/access.ts'
import { tokenScopeSchema } from '../../shared/definitions/token-scope.ts'
import { AUTHOR_CHARS_MAX, HOST_CHARS_MAX, NAME_CHARS_MAX } from '../../shared/limits/limits.ts'

/** Header with the caller of a forwarded call. Only nodes of this cluster may send it. */
export const CALLER_HEADER = 'raftway-caller'

const callerSchema = z.strictObject({
  /** `local`: the API is open and asked for no proof. */
  via: z.enum(['local', 'token', 'certificate']),
  /** Name of the token or the certificate; `local` for local callers. */
  name: z.string().min(1).max(HOST_CHARS_MAX),
  role: z.enum(ROLES),
  kinds: z.array(z.string().max(NAME_CHARS_MAX)).max(64).nullable(),
  /** See `TokenHolder`. */
  scope: tokenScopeSchema.optional(),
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

/** The author that history shows. It keeps the name that the client claims, but always adds the authenticated name. */
export function authorOf(caller: Caller, claimed: string | null): string {
  if (caller.via === 'local') return claimed ?? 'anonymous'
  const proved = callerName(caller)
  return (claimed === null ? proved : `${claimed} via ${proved}`).slice(0, 2 * AUTHOR_CHARS_MAX)
}

/** The call that a caller header is bound to. The header is valid for this call only. */
export type CallHead = { readonly method: string; readonly target: string; readonly key: string }

/** Encodes a caller as a header value, signed with the cluster's forwarding secret if there is one. */
export function encodeCaller(caller: Caller, head: CallHead, secret: string | null): string {
  const text = Buffer.from(JSON.stringify(caller)).toString('base64url')
  return secret === null ? text : `${text}.${seal(text, head, secret).toString('base64url')}`
}

/**
 * Decodes and verifies a caller header. With `secret` null, the connection itself proves that a node sent it. Returns
 * null if the header is damaged, or was not signed by a node of this cluster for this call.
 */
export function decodeCaller(header: string, head: CallHead, secret: string | null): Caller | null {
  const [text = '', mac = ''] = header.split('.')
  if (secret !== null) {
    const given = Buffer.from(mac, 'base64url')
    const wanted = seal(text, head, secret)
    if (given.length !== wanted.length || !timingSafeEqual(given, wanted)) return null
  }
  // Consecutive calls often come from the same caller, so the last result is kept.
  if (text !== latest.text) latest = { text, caller: readCaller(text) }
  return latest.caller
}

let latest: { readonly text: string; readonly caller: Caller | null } = { text: '', caller: null }

function readCaller(text: string): Caller | null {
  try {
    const parsed = callerSchema.safeParse(JSON.parse(Buffer.from(text, 'base64url').toString()))
    return parsed.success ? parsed.data : null
  } catch {
    return null // Not JSON, so no node wrote it.
  }
}

function seal(text: string, { method, target, key }: CallHead, secret: string): Buffer {
  const words = `raftway-caller\n${method}\n${target}\n${key}\n${text}`
  return createHmac('sha256', secret).update(words).digest()
}
