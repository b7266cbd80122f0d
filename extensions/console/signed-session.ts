import { createHmac, hash, timingSafeEqual } from 'node:crypto'
import { z } from 'zod'
import {
  CONSOLE_LOGOUTS_MAX,
  sessionMarkSchema,
  type SessionMark,
} from '#shared/definitions/consumers/access.ts'
import type { Definition, DefinitionInput } from '#shared/definitions/kinds.ts'
import { HOST_CHARS_MAX } from '#shared/base/bounds.ts'

/** Roles for human users. The others are for programs. */
const PEOPLE_ROLES = ['admin', 'editor', 'viewer'] as const

/** A session expires after this time, regardless of activity. */
export const SESSION_MS = 8 * 3_600_000

const nameSchema = z.string().min(1).max(HOST_CHARS_MAX)

const subjectSchema = z.discriminatedUnion('type', [
  /** `mark` distinguishes the token from a later one with the same name: see `markOfToken`. */
  z.strictObject({ type: z.literal('token'), name: nameSchema, mark: z.string() }),
  /** An OpenID login. Revocations after the config revision `revision` invalidate it. */
  z.strictObject({
    type: z.literal('login'),
    name: nameSchema,
    role: z.enum(PEOPLE_ROLES),
    revision: z.int().min(0),
  }),
])

const sessionSchema = sessionMarkSchema.extend({ subject: subjectSchema })

/** The signed-in user. */
export type SessionSubject = Readonly<z.infer<typeof subjectSchema>>

/** A session of the console. Every node of the cluster can verify it. */
export type Session = Readonly<z.infer<typeof sessionSchema>>

/**
 * The two parts of a session, which are only valid together. `text` is stored in a cookie, which scripts cannot read, but which
 * browsers send to every port of the host. `key` is kept in the page's storage, which other ports cannot read.
 */
export type SignedSession = { readonly text: string; readonly key: string }

/** Identifies a token by its hash, without revealing it. */
export function markOfToken(tokenHash: string, secret: string): string {
  return computeMac('token', tokenHash, secret)
}

/** Encodes and signs a session. */
export function signSession(session: Session, secret: string): SignedSession {
  const json = Buffer.from(JSON.stringify(session)).toString('base64url')
  return {
    text: `${json}.${computeMac('text', json, secret)}`,
    key: computeMac('key', json, secret),
  }
}

/** Returns the session, or null unless this cluster has signed both parts. */
export function readSignedSession({ text, key }: SignedSession, secret: string): Session | null {
  const [json = ''] = text.split('.')
  const given = Buffer.from(`${text} ${key}`)
  const wanted = Buffer.from(
    `${json}.${computeMac('text', json, secret)} ${computeMac('key', json, secret)}`,
  )
  if (given.length !== wanted.length || !timingSafeEqual(given, wanted)) return null
  return sessionSchema.safeParse(JSON.parse(Buffer.from(json, 'base64url').toString())).data ?? null
}

/** The name under which the calls of a session are recorded. */
export function formatCallerName({ type, name }: SessionSubject): string {
  return type === 'login' ? `openid/${name}` : name
}

/** Whether a session has expired, was signed out of, or belongs to a login that was revoked. */
export function isEnded(
  { id, untilMs, subject }: Session,
  revocations: Iterable<Definition>,
  nowMs: number,
): boolean {
  if (nowMs >= untilMs) return true
  const own = signOutName(formatCallerName(subject))
  return [...revocations].some((each) => {
    if (each.kind !== 'Revocation') return false
    const { login, sessions = [] } = each.spec
    if (subject.type === 'login' && login === subject.name) return each.revision > subject.revision
    if (each.name !== own) return false
    const isFull = sessions.length === CONSOLE_LOGOUTS_MAX
    return (
      sessions.some((one) => one.id === id) || (isFull && untilMs <= (sessions[0]?.untilMs ?? 0))
    )
  })
}

/** Builds the write that ends a session. Each caller has one Revocation of bounded size, so viewers cannot fill the config. */
export function signOutWrite(caller: string, session: SessionMark) {
  const name = signOutName(caller)
  const change = (current: Definition | undefined): DefinitionInput => {
    const before = current?.kind === 'Revocation' ? (current.spec.sessions ?? []) : []
    const sessions = [...before.filter(({ id }) => id !== session.id), session]
      .toSorted((a, b) => a.untilMs - b.untilMs)
      .slice(-CONSOLE_LOGOUTS_MAX)
    return { kind: 'Revocation', name, spec: { sessions } }
  }
  return {
    key: null,
    author: `token:${caller}`,
    message: 'signed out of the console',
    action: { type: 'edit', kind: 'Revocation', name, asked: session, change },
    ifConfigRevision: null,
    dryRun: false,
  } as const
}

function signOutName(caller: string): string {
  return `signed-out-${hash('sha256', caller).slice(0, 32)}`
}

function computeMac(part: 'text' | 'key' | 'token', text: string, secret: string): string {
  return createHmac('sha256', secret).update(`${part}\n${text}`).digest('base64url')
}
