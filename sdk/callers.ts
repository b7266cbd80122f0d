// Identifies callers, and decides what they may do. For plugins that authenticate.

// Authenticators
export type { Authenticated, Authenticator, Lockout } from '#gateway/request/phases/plugin.ts'
export { refuseAmbiguousPath } from '#gateway/request/ambiguous-path.ts'
export { removeForged } from '#gateway/request/identity-fields.ts'
export { basicCredentials } from './callers/basic-credentials.ts'
export { keepCredential, unverifiedRemover, type CredentialLocation } from './callers/unverified.ts'
export { errorMessage, type ErrorMessage } from '#shared/traffic-messages.ts'

// Consumers
export type { Consumer } from '#gateway/callers/consumers/consumer.ts'
export { Consumers, type HmacSecret, type KnownKey } from '#gateway/callers/consumers/consumers.ts'
export { isStricterFor, mayCall, type Entitlements } from '#gateway/callers/consumers/grants.ts'
export { Identity, validityFor, type Validity } from '#gateway/callers/consumers/identity.ts'
export { Referers } from '#gateway/callers/consumers/referers.ts'
export { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
export type { Counted } from '#shared/definitions/consumers/counted.ts'

// Credentials
export type { ClientCertificateFacts } from '#gateway/http/exchange.ts'
export { Authorities, clientFactsOf } from '#gateway/downstream/tls/authorities.ts'
export { readArgon2Hash, type Argon2Hash } from '#shared/callers/argon2-hash.ts'
export { claimAt, claimText, ID_TOKEN, KEY_OWNER, type Claims } from '#shared/callers/claims.ts'
export { parseHtpasswd } from '#shared/callers/htpasswd.ts'

// Secrets
export { RequestSecrets, secretsOf } from '#gateway/callers/secrets/request-secrets.ts'
export { openedText } from '#shared/definitions/secrets/opened-secret.ts'
export {
  maySendTo,
  readSecretHost,
  secretHostOf,
} from '#shared/definitions/secrets/secret-hosts.ts'
export {
  encodeForUrl,
  encodingFor,
  Placeholders,
  type PlacedSecrets,
} from '#shared/process/placeholders.ts'
