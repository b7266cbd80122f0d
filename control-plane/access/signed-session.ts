import { createHmac, timingSafeEqual } from 'node:crypto'
import { z } from 'zod'
import type { Definition } from '../../shared/definitions/kinds.ts'
import { HOST_CHARS_MAX } from '../../shared/limits/limits.ts'

/** The roles that people can have. The others are for programs. */
const PEOPLE_ROLES = ['admin', 'editor', 'viewer'] as const

const sessionSchema = z.strictObject({
  /** Who signed in, as the OpenID provider names them. */
  name: z.string().min(1).max(HOST_CHARS_MAX),
  role: z.enum(PEOPLE_ROLES),
  /** The config revision when the session began. Later Revocations end it. */
  revision: z.int().min(0),
  /** When the session ends, in milliseconds since 1970. */
  untilMs: z.number(),
})

/** A session of somebody without a token. Every node of the cluster can verify it. */
export type SignedSession = Readonly<z.infer<typeof sessionSchema>>

const MARK = 'rws_'

/** Whether a text claims to be a signed session, and not a token. */
export function isSignedSession(text: string): boolean {
  return text.startsWith(MARK)
}

/**
 * Returns the secret that signs sessions in a cluster with TLS. The forwarding secret is in the database and in every
 * backup, so the authority's seed is needed too. A new authority ends all sessions.
 */
export function sessionSecretWith(seed: Uint8Array, forwardingSecret: string): string {
  return createHmac('sha256', seed).update(`raftway-session\n${forwardingSecret}`).digest('hex')
}

/** Encodes and signs a session. */
export function signSession(session: SignedSession, secret: string): string {
  const text = Buffer.from(JSON.stringify(session)).toString('base64url')
  return `${MARK}${text}.${macOf(text, secret).toString('base64url')}`
}

/** Returns the session, or null if this cluster has not signed it, or if it has ended. */
export function readSignedSession(
  signed: string,
  secret: string,
  nowMs: number,
): SignedSession | null {
  const [text = '', mac = ''] = signed.slice(MARK.length).split('.')
  const given = Buffer.from(mac, 'base64url')
  const wanted = macOf(text, secret)
  if (given.length !== wanted.length || !timingSafeEqual(given, wanted)) return null
  const parsed = sessionSchema.safeParse(JSON.parse(Buffer.from(text, 'base64url').toString()))
  return parsed.success && nowMs < parsed.data.untilMs ? parsed.data : null
}

/** Whether a Revocation has ended a session before its time. */
export function isEnded(
  { name, revision }: SignedSession,
  revocations: Iterable<Definition>,
): boolean {
  return [...revocations].some(
    (each) => each.kind === 'Revocation' && each.spec.login === name && each.revision > revision,
  )
}

/** The first line separates these signatures from those of forwarded callers, which use the same secret without TLS. */
function macOf(text: string, secret: string): Buffer {
  return createHmac('sha256', secret).update(`raftway-session\n${text}`).digest()
}
