import { hash } from 'node:crypto'
import { BOOTSTRAP_NAME, type Definition } from '#shared/definitions/kinds.ts'
import type { RolloutSpec } from '#shared/definitions/rollout.ts'
import type { Origin } from '../ports.ts'

/** The definitions that decide whether a token is valid. */
type Access = {
  get(kind: 'Token', name: string): Definition | undefined
  listOf(kind: 'Revocation'): Iterable<Definition>
}

/** Identifies the token or the OpenID login that starts a rollout. Null if the caller has neither. */
export function identifyAuthor(
  origin: Origin | undefined,
  access: Access,
): RolloutSpec['startedWith'] {
  const [, token] = /^token:(.+)/s.exec(origin?.caller ?? '') ?? []
  return token === undefined ? null : { token, digest: digestToken(access.get('Token', token)) }
}

/** Why the author of a rollout may no longer write its changes. Null if they may. `nowMs` is in milliseconds since 1970. */
export function authorFault(
  { spec: { startedWith }, createdRevision }: Extract<Definition, { kind: 'Rollout' }>,
  access: Access,
  nowMs: number,
): string | null {
  if (!startedWith) return null
  const { token: name, digest } = startedWith
  const subject = `the token ${name}, which started the rollout,`
  for (const { kind, spec, revision } of access.listOf('Revocation')) {
    if (kind !== 'Revocation') continue
    // The Revocation of a login ends only the sessions that are older.
    const endsLogin =
      spec.login !== undefined && `openid/${spec.login}` === name && revision > createdRevision
    if (spec.token === name || endsLogin) return `${subject} was revoked`
  }
  const token = access.get('Token', name)
  if (token?.kind !== 'Token') {
    const needsNone = name === BOOTSTRAP_NAME || name.startsWith('openid/')
    return needsNone ? null : `${subject} was deleted`
  }
  if (digestToken(token) !== digest)
    return `${subject} was replaced, or its permissions have changed`
  return Date.parse(token.spec.expiresAt ?? '') <= nowMs ? `${subject} has expired` : null
}

/** Changes with the secret and the permissions of a token. Gateways receive it, so it must reveal neither. */
function digestToken(token: Definition | undefined): string {
  if (token?.kind !== 'Token') return ''
  const { hash: secret, role, kinds, team } = token.spec
  return hash('sha256', JSON.stringify([secret, role, kinds, team]), 'base64url')
}
