// @internal For built-in plugins. It may change in any release.
// Identifies callers, and decides what they may do. For plugins that authenticate.

// Authenticators
export type { AuthenticationResult, Lockout } from '#gateway/request/phases/plugin.ts'
export { removeForgedHeaders } from '#gateway/request/identity-fields.ts'
export { IDENTITY_FIELDS } from '#gateway/request/forward/rewrite-request.ts'
export { basicCredentials } from './callers/basic-credentials.ts'
export { keepCredential, unverifiedRemover, type CredentialLocation } from './callers/unverified.ts'

// Consumers
export { TeamConsumers } from '#gateway/callers/consumers/team-consumers.ts'
export { authorize } from './callers/authorize.ts'
export type { Consumer } from '#gateway/callers/consumers/consumer.ts'
export { type HmacSecret, type ApiKeyCredential } from '#gateway/callers/consumers/consumers.ts'
export type { Entitlements } from '#gateway/callers/consumers/grants.ts'
export { consumerValidUntil, type Validity } from '#gateway/callers/consumers/identity.ts'
export { Referers } from '#gateway/callers/consumers/referers.ts'
export { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
export { API_KEY_CHARS_MAX } from '#shared/base/bounds.ts'

// Credentials
export type { ClientCertificateFacts } from '#gateway/http/exchange.ts'
export { Authorities, parseClientCertificate } from '#gateway/downstream/tls/authorities.ts'
export { parseArgon2Hash, type Argon2Hash } from '#shared/definitions/consumers/argon2-hash.ts'
export { getClaim, getClaimText, KEY_OWNER, type Claims } from '#shared/callers/claims.ts'
export { parseHtpasswd } from './callers/htpasswd.ts'

// Secrets
export { RequestSecrets, getRequestSecrets } from '#gateway/callers/secrets/request-secrets.ts'
export {
  maySendTo,
  parseSecretHost,
  toSecretHost,
} from '#shared/definitions/secrets/secret-hosts.ts'
export {
  encodeForUrl,
  getBodyEncoder,
  Placeholders,
  type PlacedSecrets,
} from '#gateway/callers/secrets/placeholders.ts'
