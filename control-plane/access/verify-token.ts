import { timingSafeEqual } from 'node:crypto'
import type { Role, RevocationSpec, TokenSpec } from '#shared/definitions/consumers/access.ts'
import { BOOTSTRAP_NAME, type Definition, type Kind } from '#shared/definitions/kinds.ts'
import { hashOfSecret, parseToken } from '#shared/callers/token-text.ts'

/** Read access to tokens, independent of where they are stored. */
export type AccessView = {
  token(name: string): TokenSpec | undefined
  isRevoked(token: string): boolean
  /** Hash of the bootstrap admin token; null until a leader has created it. */
  readonly bootstrapHash: string | null
}

/** A verified token and its rights. */
export type TokenHolder = {
  readonly name: string
  readonly role: Role
  /** The only kinds that an editor may write or a viewer may read; null for all. */
  readonly kinds: readonly string[] | null
  /** The only team whose definitions the token may see or write; undefined for all. */
  readonly team?: string | undefined
  readonly hash: string
  /** Milliseconds since 1970; null if the token does not expire. */
  readonly expiresAtMs: number | null
}

/**
 * Why a token is refused. `unknown` covers both an unknown name and a wrong secret, so that callers cannot distinguish them. The other
 * reasons are shown only to callers with the right secret.
 */
export type TokenRefusal = 'malformed' | 'unknown' | 'revoked' | 'expired' | 'role'

export type TokenVerification =
  | { readonly ok: true; readonly holder: TokenHolder }
  | { readonly ok: false; readonly reason: TokenRefusal; readonly name: string | null }

/** Compared with the secret if the token does not exist. No secret has this hash. */
const NOBODY = '0'.repeat(64)

/**
 * Verifies a token. `need` lists the accepted roles; null accepts any. Runs in constant time: an unknown name costs as
 * much as a wrong secret, and hashes are compared without early exit.
 */
export function verifyToken(
  view: AccessView,
  text: string,
  nowMs: number,
  need: readonly Role[] | null,
): TokenVerification {
  const parsed = parseToken(text)
  if (parsed === null) return { ok: false, reason: 'malformed', name: null }
  const { name } = parsed
  const holder = findTokenHolder(view, name)
  const isRight = sameHash(hashOfSecret(parsed.secret), holder?.hash ?? NOBODY)
  if (!isRight || holder === null) return { ok: false, reason: 'unknown', name }
  const reason = findRefusal(view, holder, nowMs)
  if (reason !== null) return { ok: false, reason, name }
  if (need !== null && !need.includes(holder.role)) return { ok: false, reason: 'role', name }
  return { ok: true, holder }
}

/** Checks a verified token again. Returns why it is no longer valid, or null if nothing changed. */
export function stillHolds(
  view: AccessView,
  before: TokenHolder,
  nowMs: number,
): TokenRefusal | null {
  const holder = findTokenHolder(view, before.name)
  if (holder === null || !sameHash(holder.hash, before.hash)) return 'unknown'
  const isSame = rightsText(holder) === rightsText(before)
  return findRefusal(view, holder, nowMs) ?? (isSame ? null : 'role')
}

/** Definitions are canonical, so equal rights give equal text. */
function rightsText({ role, kinds, team }: TokenHolder): string {
  return JSON.stringify([role, kinds, team])
}

/** An uncached view that reads definitions on each call. For callers that check tokens rarely. */
export function createAccessView(
  state: {
    get(kind: Kind, name: string): Definition | undefined
    view(kind: Kind): Iterable<Definition>
  },
  bootstrapHash: string | null,
): AccessView {
  return {
    bootstrapHash,
    token: (name) => parseTokenSpec(state.get('Token', name)),
    isRevoked: (token) =>
      [...state.view('Revocation')].some((each) => parseRevocationSpec(each)?.token === token),
  }
}

export function parseTokenSpec(definition: Definition | undefined): TokenSpec | undefined {
  return definition?.kind === 'Token' ? definition.spec : undefined
}

export function parseRevocationSpec(definition: Definition): RevocationSpec | undefined {
  return definition.kind === 'Revocation' ? definition.spec : undefined
}

/** The token of this name, whether or not it is still valid. Null if there is none. */
export function findTokenHolder(view: AccessView, name: string): TokenHolder | null {
  if (name === BOOTSTRAP_NAME) {
    const { bootstrapHash: hash } = view
    return hash === null ? null : { name, role: 'admin', kinds: null, hash, expiresAtMs: null }
  }
  const spec = view.token(name)
  if (spec === undefined) return null
  const { role, hash, kinds, team, expiresAt } = spec
  const expiresAtMs = expiresAt === undefined ? null : Date.parse(expiresAt)
  return { name, role, kinds: kinds ?? null, team, hash, expiresAtMs }
}

function findRefusal(view: AccessView, holder: TokenHolder, nowMs: number): TokenRefusal | null {
  if (view.isRevoked(holder.name)) return 'revoked'
  return holder.expiresAtMs !== null && nowMs >= holder.expiresAtMs ? 'expired' : null
}

function sameHash(a: string, b: string): boolean {
  return timingSafeEqual(Buffer.from(a, 'hex'), Buffer.from(b, 'hex'))
}
