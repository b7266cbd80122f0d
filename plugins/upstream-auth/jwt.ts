import { createPrivateKey, createPublicKey, hash, sign, type KeyObject } from 'node:crypto'
import { compileValue, variableValue } from 'raftway/content'
import type { PluginServices, Reply, RequestContext } from 'raftway/plugin'
import { BoundedMap } from 'raftway/util'
import { toSeconds } from 'raftway/plugin'
import { bearer, failure, missingSecret, targetRefusal, type Login } from './login.ts'
import type { JwtOptions } from './options.ts'
import { isToken } from './token-sources.ts'
import { CACHED_TOKENS_MAX } from './tokens.ts'

const PEM_KEY = /-----BEGIN ([A-Z ]*(?:PRIVATE|PUBLIC) KEY)-----[^]+?-----END \1-----/g
/** RFC 7518 3.3. */
const RSA_BITS_MIN = 2_048
const CACHED_CHARS_MAX = 16 * 1_024 * 1_024
/** By curve, or else by key type. */
const ALGORITHMS: Readonly<Record<string, string>> = {
  RSA: 'RS256',
  'P-256': 'ES256',
  'P-384': 'ES384',
  'P-521': 'ES512',
  Ed25519: 'EdDSA',
}

type PublicKey = { readonly kid: string; readonly alg: string; readonly use: 'sig' }
type Keys = {
  readonly key: KeyObject
  readonly own: PublicKey
  readonly published: readonly PublicKey[]
}
type SignedToken = { readonly token: string; readonly atMs: number }

/** Signs a JWT about the caller. A token is reused for the same claims during half of its lifetime. */
export function jwtLogin(options: JwtOptions, services: PluginServices): Login {
  const {
    key: { secret },
    header,
  } = options
  const seconds = toSeconds(options.lifetime) ?? 60
  const signed = new BoundedMap<string, SignedToken>(CACHED_TOKENS_MAX, {
    sizeMax: CACHED_CHARS_MAX,
    sizeOf: ({ token }) => token.length,
  })
  let last: { readonly text: string | null; readonly keys: Keys | Reply } = {
    text: null,
    keys: missingSecret(secret),
  }
  const currentKeys = (): Keys | Reply => {
    const text = services.secrets.get(secret)
    if (text === last.text) return last.keys
    signed.clear()
    last = { text, keys: text === null ? missingSecret(secret) : keysIn(text, secret) }
    return last.keys
  }
  return {
    subjectOf: compileClaims(options, services),
    publicKeys() {
      const keys = currentKeys()
      return 'status' in keys ? keys : keys.published
    },
    credential(target, claims) {
      const keys = targetRefusal(secret, target, services) ?? currentKeys()
      if ('status' in keys) return keys
      const nowMs = services.epochMs()
      const known = signed.get(claims)
      if (known !== undefined && nowMs >= known.atMs && nowMs < known.atMs + seconds * 500) {
        return { sign: bearer(known.token, header) }
      }
      const iat = Math.floor(nowMs / 1_000)
      const token = signToken({ ...JSON.parse(claims), iat, exp: iat + seconds }, keys)
      if (!isToken(token)) return failure('the claims are too long (UPSTREAM_TOKEN_CHARS_MAX)')
      signed.set(claims, { token, atMs: iat * 1_000 })
      return { sign: bearer(token, header) }
    },
  }
}

/** Returns the function that renders the claims of a request, as JSON. */
function compileClaims(
  { claims = {} }: JwtOptions,
  services: PluginServices,
): (context: RequestContext) => string {
  const compileClaim = (claim: (typeof claims)[string]): ((context: RequestContext) => unknown) => {
    if (Array.isArray(claim)) {
      const items = claim.map(compileClaim)
      return (context) => items.flatMap((item) => item(context) ?? [])
    }
    if (typeof claim !== 'string') return () => claim
    const value = compileValue(claim, services)
    return (context) => value(context) ?? undefined
  }
  const compiled = Object.entries(claims).map(
    ([name, claim]) => [name, compileClaim(claim)] as const,
  )
  return (context) =>
    JSON.stringify({
      sub: callerSubject(context),
      ...Object.fromEntries(compiled.map(([name, claim]) => [name, claim(context)])),
    })
}

/** The name of the Consumer, or else `ISSUER#SUBJECT`. A subject is unique only for its issuer, and no Consumer has `#` in its name. */
function callerSubject(context: RequestContext): string | undefined {
  const name = context.identity?.consumer?.name
  if (name !== undefined) return name
  const claim = (of: string): string | null => variableValue({ name: 'claims', of }, context)
  const subject = claim('sub')
  const issuer = (claim('iss') ?? '').replaceAll(/[%#]/g, encodeURIComponent)
  return subject === null ? undefined : `${issuer}#${subject}`
}

/** RFC 7515 7.1. */
function signToken(claims: object, { key, own: { alg, kid } }: Keys): string {
  const input = [{ alg, typ: 'JWT', kid }, claims]
    .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
    .join('.')
  const digest = alg === 'EdDSA' ? null : `sha${alg.slice(2)}`
  return `${input}.${sign(digest, Buffer.from(input), { key, dsaEncoding: 'ieee-p1363' }).toString('base64url')}`
}

function keysIn(text: string, secret: string): Keys | Reply {
  const unusable = failure(
    `the Secret "${secret}" must begin with an unencrypted private key as PEM, and all its keys must be RSA with at least ` +
      `${RSA_BITS_MIN} bits, P-256, P-384, P-521 or Ed25519`,
  )
  try {
    const blocks = text.match(PEM_KEY) ?? []
    const published = blocks.flatMap((pem) => derivePublicKey(pem) ?? [])
    const [own] = published
    if (own === undefined || published.length < blocks.length) return unusable
    return { key: createPrivateKey(blocks[0] ?? ''), own, published }
  } catch {
    return unusable
  }
}

/** The key id is the thumbprint (RFC 7638), so all gateways agree on it. Null: the key is not supported. */
function derivePublicKey(pem: string): PublicKey | null {
  const key = createPublicKey(pem)
  const { crv, e, kty, n, x, y } = key.export({ format: 'jwk' })
  const alg = ALGORITHMS[crv ?? kty ?? '']
  if (alg === undefined || (key.asymmetricKeyDetails?.modulusLength ?? Infinity) < RSA_BITS_MIN)
    return null
  const members = { crv, e, kty, n, x, y }
  return { ...members, kid: hash('sha256', JSON.stringify(members), 'base64url'), alg, use: 'sig' }
}
