import { parseToken } from '#shared/callers/token-text.ts'
import { describeError, isRaftwayError } from '#shared/base/errors.ts'
import { fetchAuthority } from '#shared/net/pinned-authority.ts'
import { ApiProblem } from './problem.ts'

/**
 * Returns the cluster authority that matches the token's fingerprint, as PEM. Asks the nodes in turn. Null: the token has no fingerprint,
 * or no node uses TLS.
 *
 * Throws ApiProblem: UNREACHABLE, or PEER_REFUSED if a node belongs to another cluster. Such a node never sees the token.
 */
export async function fetchPinnedAuthority(
  urls: readonly string[],
  token: string | null,
): Promise<string | null> {
  const fingerprint = token === null ? '' : (parseToken(token)?.fingerprint ?? '')
  const secure = urls.filter((url) => url.startsWith('https:'))
  if (fingerprint === '' || secure.length === 0) return null
  let last = ''
  for (const url of secure) {
    try {
      return await fetchAuthority(url, fingerprint)
    } catch (error) {
      last = describeError(error)
      if (!isRaftwayError(error, 'PEER_UNREACHABLE'))
        throw new ApiProblem({ code: 'PEER_REFUSED', status: 0, detail: last, cause: error })
    }
  }
  throw new ApiProblem({ code: 'UNREACHABLE', status: 0, detail: last })
}
