import type { TokenMark } from '../../shared/callers/certificate.ts'
import { RaftwayError } from '../../shared/errors.ts'
import type { TokenUse } from '../../shared/callers/token-uses.ts'
import { useOfToken } from '../access/token-uses.ts'
import type { ControlPlane } from '../ports.ts'

/**
 * Records that a node or gateway enrolled with a token. Runs on the leader; repeated uses with the same key count once.
 * Returns the reference to the token for the certificate. Throws FORBIDDEN, TOKEN_USED_UP, and the errors of `write`.
 */
export async function countUse(
  plane: Pick<ControlPlane, 'identity' | 'state' | 'write'>,
  token: string,
  use: TokenUse,
): Promise<TokenMark> {
  await plane.write(useOfToken(token, use))
  const used = plane.state.get('Token', token)
  if (used?.kind !== 'Token') throw new RaftwayError('FORBIDDEN', 'the token no longer exists')
  const clusterId = plane.identity?.clusterId ?? ''
  return { name: token, hash: used.spec.hash, clusterId, revision: used.revision }
}
