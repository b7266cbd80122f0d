// The access tokens of the plugin `oauth-server`: what its extension provides to workers, and how a token is bound to an API key.
import { createHmac, createPrivateKey, randomUUID, sign } from 'node:crypto'
import type { ApiKeyCredential, Claims } from 'raftway/callers'
import type { PluginServices } from 'raftway/plugin'

/** The claim that binds a token to the API key that it was issued for. */
export const KEY_CLAIM = 'raftway_key'

/** What every gateway knows about an issuer of this cluster. */
export type OwnIssuer = {
  readonly issuer: string
  /** The API that it belongs to. */
  readonly api: string
  /** The gateway groups that issue its tokens. */
  readonly groups: readonly string[]
  /** Keeps the holder of a token from testing guesses of the API key against its binding. */
  readonly salt: string
  /** Empty if the issuer was removed. */
  readonly keys: readonly { readonly jwk: Readonly<Record<string, string>> }[]
}

/** The issuers of this cluster, by their URL. */
export type OwnIssuers = {
  /** Changes with the issuers, and with the definitions that decide which groups may receive a Consumer. */
  readonly version: number
  readonly isEmpty: boolean
  find(issuer: string): OwnIssuer | null
  /** Null: this gateway does not issue these tokens. `place` and `secret` are for `secrets.decrypt`. */
  findSigningKey(
    issuer: string,
  ):
    | ({ readonly api: string; readonly kid: string } & Parameters<
        PluginServices['secrets']['decrypt']
      >[0])
    | null
}

/** Returns the service of the extension `oauth-server`. Null: this build lacks it. */
export function findOwnIssuers({
  findService,
}: Pick<PluginServices, 'findService'>): OwnIssuers | null {
  // The extension declares the type of the service, and plugins must compile without it.
  return (findService as (name: string) => OwnIssuers | null)('ownIssuers')
}

/** Returns the Plans that the tokens of a key may have, with their scopes: those whose `access` names the API of the issuer. */
export function listTokenPlans(
  { identity }: ApiKeyCredential,
  api: string | undefined,
  { current }: Pick<PluginServices, 'current'>,
): readonly { readonly plan: string; readonly scope: string }[] {
  return [...identity.entitlements(current.table.plans).plans].flatMap((plan) => {
    const { access = [], scope = plan } = current.table.plans.get(plan) ?? {}
    return access.some((rule) => rule.api === api) ? { plan, scope } : []
  })
}

/** What a token is issued for. */
export type TokenGrant = {
  readonly key: ApiKeyCredential
  readonly audiences: readonly string[]
  readonly scopes: readonly string[]
  readonly lifetimeSeconds: number
  /** They override the usual claims. */
  readonly claims?: Claims | null
}

/**
 * Returns the value of KEY_CLAIM. It differs for each token, and for another secret or a new Consumer under the same names.
 * `createdRevision` is that of the Consumer.
 */
export function computeBinding(
  { salt }: OwnIssuer,
  { jti, hash, createdRevision }: { jti: unknown; hash: string; createdRevision: number },
): string {
  const bound = JSON.stringify([jti, hash, createdRevision])
  return createHmac('sha256', salt).update(bound).digest('base64url')
}

/** Returns a function that signs access tokens (RFC 9068 2). Null: this gateway lacks the private key, or cannot decrypt it. */
export function createTokenSigner(
  url: string,
  { consumers, epochMs, findService, secrets }: PluginServices,
): ((grant: TokenGrant) => string) | null {
  const issuers = findOwnIssuers({ findService })
  const [issuer, found] = [issuers?.find(url), issuers?.findSigningKey(url)]
  const pem = found && secrets.decrypt(found)
  if (!issuer || !found || !pem) return null
  const privateKey = { key: createPrivateKey(pem), dsaEncoding: 'ieee-p1363' } as const
  const header = encode({ alg: 'ES256', typ: 'at+jwt', kid: found.kid })
  return ({ key: { hash, identity }, audiences, scopes, lifetimeSeconds, claims }) => {
    const name = identity.consumer?.name ?? ''
    const createdRevision = consumers.keysOf(name)?.createdRevision ?? 0
    const iat = Math.floor(epochMs() / 1_000)
    const jti = claims?.['jti'] ?? randomUUID()
    const input = `${header}.${encode({
      iss: url,
      sub: name,
      client_id: name,
      aud: audiences.length === 1 ? audiences[0] : audiences,
      scope: [...new Set(scopes)].join(' '),
      iat,
      exp: iat + lifetimeSeconds,
      jti,
      [KEY_CLAIM]: computeBinding(issuer, { jti, hash, createdRevision }),
      ...claims,
    })}`
    return `${input}.${sign('sha256', Buffer.from(input), privateKey).toString('base64url')}`
  }
}

function encode(value: object): string {
  return Buffer.from(JSON.stringify(value)).toString('base64url')
}
