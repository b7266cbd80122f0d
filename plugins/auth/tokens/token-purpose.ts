import type { Claims } from 'raftway/callers'
import type { PluginServices, RequestContext } from 'raftway/plugin'
import type { TokenPurposeOptions } from './options.ts'

/** Values of `token_use` and `token_type` that issuers use for access tokens. `dpop` also needs `allowBound`. */
const ACCESS_TYPE = /^(?:bearer|dpop|jwt|access|access[_-]?token|urn:.*:(?:access_token|jwt))$/
/** Values of the claims `typ` (Keycloak) and `type`, which other issuers use for anything. */
const OTHER_TYPE = /^(?:refresh|offline|id|logout)(?:[_-]?token)?$/

/**
 * Whether a token is an access token, as far as it declares its type (RFC 8725 3.11). `headerType` is `typ` of a JWT's header. An ID
 * token without such a mark differs only in its audience.
 */
export function isAccessToken(
  claims: Claims,
  { otherTypes = [] }: TokenPurposeOptions,
  headerType?: unknown,
): boolean {
  const isNamed = (value: unknown, isOther: (type: string) => boolean): boolean => {
    const type = typeof value === 'string' ? value.toLowerCase().replace(/^application\//, '') : ''
    return type !== '' && isOther(type) && !otherTypes.some((each) => each.toLowerCase() === type)
  }
  return !(
    ['token_use', 'token_type'].some((name) =>
      isNamed(claims[name], (type) => !ACCESS_TYPE.test(type)),
    ) ||
    ['typ', 'type'].some((name) => isNamed(claims[name], (type) => OTHER_TYPE.test(type))) ||
    isNamed(headerType, (type) => OTHER_TYPE.test(type) || /(?<!^at)\+jwt$/.test(type)) ||
    // OpenID Connect Back-Channel Logout 2.4.
    Object.hasOwn(Object(claims['events']), 'http://schemas.openid.net/event/backchannel-logout')
  )
}

/**
 * Whether this request may use the token. A token that is bound to a key (`cnf`, RFC 7800) is worthless to a thief only if the
 * binding is checked. The gateway can check a binding to the client's certificate (RFC 8705 3), and no other.
 */
export function mayPresent(
  claims: Claims | null,
  context: RequestContext,
  { allowBound }: TokenPurposeOptions,
  tls: PluginServices['tls'] | undefined,
): boolean {
  const binding = claims?.['cnf'] ?? null
  if (allowBound === true) return true
  if (binding === null) {
    const type = claims?.['token_type']
    return typeof type !== 'string' || type.toLowerCase() !== 'dpop'
  }
  let first = context
  while (first.calledBy !== null) first = first.calledBy
  const client = tls?.certificates.clientOf(first.exchange) ?? null
  if (client === null) return false
  const hash = Buffer.from(client.fingerprint.replaceAll(':', ''), 'hex').toString('base64url')
  const proofs = Object.entries(binding)
  return (
    proofs.length === 1 && proofs.every(([name, value]) => name === 'x5t#S256' && value === hash)
  )
}
