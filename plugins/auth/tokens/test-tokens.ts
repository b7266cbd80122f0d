import { hashApiKey, type ApiKeyCredential, type Claims } from 'raftway/callers'
import type { TestCaller, TestRequest } from 'raftway/testing'
import type { ClaimUseOptions } from './options.ts'

const LIFETIME_SECONDS = 60

type Issuer = Pick<ClaimUseOptions, 'consumer'> & {
  readonly iss: string | undefined
  readonly aud?: string | undefined
}

/** Returns the claims of a fresh token of this issuer for the caller. Scopes and other required claims come only from the case. */
export function createTestClaims(
  { caller, nowMs }: { readonly caller: TestCaller; readonly nowMs: number },
  { iss, aud, consumer: lookup = {} }: Issuer,
): Claims {
  const iat = Math.floor(nowMs / 1_000)
  const usual = { iss, aud, sub: 'test-user', iat, exp: iat + LIFETIME_SECONDS }
  const { claim = 'sub', by = 'subject' } = lookup
  const { name, credentials } = caller.consumer ?? {}
  const listed = credentials?.subjects?.find(({ issuer = iss }) => issuer === iss)?.subject
  const value = by === 'name' ? name : (listed ?? name)
  const owner = value === undefined ? {} : toClaim(claim, value)
  const claims = Object.entries({ ...usual, ...owner, ...caller.claims })
  return Object.fromEntries(claims.filter((entry) => entry[1] !== null && entry[1] !== undefined))
}

/** Lets the name of the Consumer be its subject, for `createTestClaims`. */
export function addTestSubject({ caller: { consumer }, addCredentials }: TestRequest): void {
  if (consumer !== null) addCredentials({ subjects: [{ subject: consumer.name }] })
}

/** Gives the Consumer a copy of its first key that is enabled, with the secret of the test. Null: the gateway has no such Consumer. */
export function addTestKey({
  caller: { consumer },
  addCredentials,
  services,
}: TestRequest): ApiKeyCredential | null {
  if (consumer === null) return null
  const { keys = [] } = consumer.credentials
  const original = keys.find(({ enabled }) => enabled !== false) ?? keys[0]
  addCredentials({ keys: [{ name: 'test', ...original, hash: hashApiKey(consumer.secret) }] })
  return services.consumers.byApiKey(consumer.secret)
}

function toClaim(path: string, value: string): Claims {
  return path === 'email' ? { email: value, email_verified: true } : { [path]: value }
}
