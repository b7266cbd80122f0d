import {
  basicCredentials,
  keepCredential,
  unverifiedRemover,
  type AuthenticationResult,
  type Lockout,
} from 'raftway/callers'
import type { Authenticator } from 'raftway/plugin'
import {
  encodeHeaderValue,
  withHeaders,
  withReason,
  type PluginServices,
  type RequestContext,
  type Setup,
} from 'raftway/plugin'
import { BoundedMap } from 'raftway/util'
import { ownError } from './error-messages.ts'
import type { BasicAuthOptions } from './options.ts'
import { createHmac, randomBytes } from 'node:crypto'
import { htpasswdUsers } from './htpasswd-users.ts'
import { consumerUsers } from './users.ts'
import type plugin from './plugin.ts'

/** Correct passwords that a plugin caches. It clears the cache when there are more. */
const KNOWN_PASSWORDS_MAX = 10_000

const AUTHORIZATION = ['authorization']
const BUSY = ownError('OVERLOADED.passwords')

export const setup: Setup<typeof plugin> = (options, host) => ({
  authenticator: basicAuth(options, host),
})

/**
 * Authenticates clients by user name and password. A valid password is verified only once. Its HMAC, with a key of this
 * process, is cached until the user's password changes.
 */
export function basicAuth(
  options: BasicAuthOptions,
  { consumers, secrets }: Pick<PluginServices, 'consumers' | 'secrets'>,
): Authenticator {
  const { htpasswd } = options
  const users =
    htpasswd === undefined ? consumerUsers(consumers) : htpasswdUsers(htpasswd.secret, secrets)
  const challenge = {
    'WWW-Authenticate': encodeHeaderValue(
      `Basic realm="${options.realm ?? 'api'}", charset="UTF-8"`,
    ),
  }
  const missing = withHeaders(ownError('CREDENTIALS_MISSING.password'), challenge)
  const invalid = withHeaders(ownError('CREDENTIALS_INVALID.password'), challenge)
  const wrong = withReason(invalid, 'the password is wrong')
  const unknown = withReason(invalid, users.unknown)
  const malformed = withReason(
    invalid,
    'the Authorization header is not valid basic authentication',
  )
  const known = new PasswordCache()

  async function compare(
    code: string,
    username: string,
    password: string,
  ): Promise<AuthenticationResult> {
    const hash = users.find(username)?.hash ?? null
    const compared = users.compare(hash, password)
    if (compared === null) return BUSY
    if (!(await compared) || hash === null) return hash === null ? unknown : wrong
    known.put(code, hash)
    // The user and their password may have changed during the comparison.
    const login = users.find(username)
    return login?.hash === hash ? login.identity : wrong
  }

  function authenticate(
    context: RequestContext,
    lockout: Lockout,
  ): AuthenticationResult | Promise<AuthenticationResult> {
    const field = context.exchange.header('authorization')
    if (field === undefined || !/^basic( |$)/i.test(field)) return null
    if (options.keep === true) keepCredential(context, LOCATION)
    else context.request.removeReceived(AUTHORIZATION)
    context.access.isGuessable = true
    const given = basicCredentials(field)
    if (given === null) return malformed
    const { username, password } = given
    const code = credentialKey(username, password)
    const login = users.find(username)
    if (login !== null && known.has(code, login.hash)) return login.identity
    const refusal = lockout(context)
    if (refusal !== null) return refusal
    // Concurrent requests with the same password share one comparison, but only for the same stored hash.
    return known.sharing(`${code}${login?.hash ?? ''}`, () => compare(code, username, password))
  }

  return { authenticate, fields: AUTHORIZATION, missing, removeUnverified }
}

const LOCATION = { place: 'header', name: 'authorization' } as const
const removeAuthorization = unverifiedRemover(LOCATION)

/** Another scheme may be meant for the target. */
function removeUnverified(context: RequestContext): void {
  if (/(?:^|,\s*)basic\b/i.test(context.exchange.header('authorization') ?? ''))
    removeAuthorization(context)
}

const PROCESS_KEY = randomBytes(32)

/** A user name contains no colon, so two pairs never give the same text. */
function credentialKey(username: string, password: string): string {
  return createHmac('sha256', PROCESS_KEY).update(`${username}:${password}`).digest('base64')
}

/** Valid passwords with their stored hashes, and comparisons in progress. */
class PasswordCache {
  readonly #good = new BoundedMap<string, string>(KNOWN_PASSWORDS_MAX)
  readonly #underWay = new Map<string, Promise<AuthenticationResult>>()

  has(code: string, hash: string): boolean {
    return this.#good.get(code) === hash
  }

  put(code: string, hash: string): void {
    this.#good.set(code, hash)
  }

  /** Runs one comparison for all concurrent requests with the same key. */
  sharing(
    key: string,
    compare: () => Promise<AuthenticationResult>,
  ): Promise<AuthenticationResult> {
    const begun = this.#underWay.get(key)
    if (begun !== undefined) return begun
    const own = compare().finally(() => this.#underWay.delete(key))
    this.#underWay.set(key, own)
    return own
  }
}
