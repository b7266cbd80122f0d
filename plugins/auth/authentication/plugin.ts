import type { AuthenticationOptions, declaration } from './options.ts'
import {
  errorReply,
  Identity,
  isStricterFor,
  mayCall,
  MISDIRECTED,
  refuseAmbiguousPath,
  validityFor,
  withRetryAfter,
  type Authenticated,
  type Authenticator,
  type Check,
  type CompilePlugin,
  type Consumer,
  type Exchange,
  type Lockout,
  type PluginServices,
  type PluginSite,
  type Reply,
  type RequestContext,
  type StageResult,
  type Validity,
} from '../../../gateway/plugin.ts'
import { Attempts } from './attempts.ts'
import { knownBefore } from './same-login.ts'
import { comparePeople } from './same-person.ts'
import { identityFields } from './identity-fields.ts'
import { service } from './service.ts'

/** Failed logins allowed per address, and the time in which the allowance refills. */
const FAILED_CREDENTIALS_DEFAULT = 20
const FAILED_CREDENTIALS_MS = 60_000

const CONSUMER_DISABLED = errorReply('CONSUMER_DISABLED')
const CONSUMER_EXPIRED = errorReply('CONSUMER_EXPIRED')
const NOT_FROM_HERE = errorReply('ACCESS_DENIED.consumer-place')
const NOT_IN_PLAN = errorReply('ACCESS_DENIED.plans')
const TOO_MANY_ATTEMPTS = errorReply('TOO_MANY_ATTEMPTS')
const USUAL_ATTEMPTS = { limit: FAILED_CREDENTIALS_DEFAULT, windowMs: FAILED_CREDENTIALS_MS }
const NO_ANONYMOUS = errorReply('PLUGIN_UNUSABLE.anonymous')
const NOBODY: readonly Identity[] = []

export const compile: CompilePlugin<typeof declaration> = (options, services, site) => ({
  request: authentication(options, site, services),
})

/** Authenticates a client by any or all authenticators, then checks whether its Consumer may send this request. */
function authentication(
  options: AuthenticationOptions,
  { authenticators, plugins }: PluginSite,
  dependencies: PluginServices,
): Check {
  const { admit, strip, refuse, lockout } = admission(options, dependencies)
  const needsAll = options.require === 'all'
  const missingOf = missingReplies(authenticators)
  const differenceOf = comparePeople(options.agreeOn, { trustEmail: trustsEmail(plugins) })
  const validityByName: Validity = (identity) =>
    validityFor(identity, dependencies.consumers.byName(identity.consumer?.name ?? ''))

  function nobody(context: RequestContext): StageResult {
    const isOptional = options.require === 'none' || authenticators.length === 0
    // The calling API may have authenticated the caller.
    if (context.identity !== null && (isOptional || options.anonymous !== undefined)) {
      return admit(context, context.identity)
    }
    strip(context)
    if (options.anonymous !== undefined) {
      const consumer = dependencies.consumers.byName(options.anonymous)
      if (consumer === null) return NO_ANONYMOUS
      return admit(context, anonymousIdentity(consumer, validityByName))
    }
    return isOptional ? undefined : missingOf(context)
  }

  /**
   * Continues with the authenticator at `from`. With `require: all`, `known` has the identities that the previous ones
   * found.
   */
  function ask(context: RequestContext, from: number, known: readonly Identity[]): StageResult {
    for (let at = from; at < authenticators.length; at++) {
      const result = authenticators[at]?.authenticate(context, lockout) ?? null
      if (result instanceof Promise) {
        return result.then((later) => take(context, at, known, later))
      }
      if (result !== null || needsAll) return take(context, at, known, result)
    }
    const [first] = known
    if (first === undefined) return nobody(context)
    context.access.others = known.slice(1)
    return admit(context, first)
  }

  function take(
    context: RequestContext,
    at: number,
    known: readonly Identity[],
    result: Authenticated,
  ): StageResult {
    if (result !== null && !(result instanceof Identity)) return refuse(context, result)
    if (!needsAll) return result === null ? ask(context, at + 1, NOBODY) : admit(context, result)
    if (result === null) {
      // With `require: all`, credentials may be missing only if all are missing, and only if the options allow that.
      return at === 0 ? restAbsent(context) : missingOf(context)
    }
    for (const each of known) {
      const difference = differenceOf(each, result)
      if (difference !== null) return difference
    }
    return ask(context, at + 1, [...known, result])
  }

  /** The first credential is missing. The others must be missing too. */
  function restAbsent(context: RequestContext): StageResult {
    const given = authenticators.slice(1).map(({ authenticate }) => authenticate(context, lockout))
    if (given.every((each) => each === null)) return nobody(context)
    return Promise.all(given.map(async (each) => each)).then((all) =>
      all.every((each) => each === null) ? nobody(context) : missingOf(context),
    )
  }

  const fields = authenticators.flatMap((each) => each.fields)
  return (context) => {
    context.access.fields = fields
    const known = knownBefore(context, dependencies.current.table.defaults)
    return known === null ? ask(context, 0, NOBODY) : admit(context, known)
  }
}

function trustsEmail(plugins: PluginSite['plugins']): boolean {
  const all = [plugins.jwt, plugins.oidc, plugins['oauth2-introspection']]
  return all.some((options) => options?.trustEmail === true)
}

/** Returns one identity per Consumer, because results are cached in it. */
function anonymousIdentity(consumer: Consumer, validity: Validity): Identity {
  let identity = ANONYMOUS.get(consumer)
  if (identity === undefined) {
    identity = new Identity({ consumer, credential: null, key: '', validity })
    ANONYMOUS.set(consumer, identity)
  }
  return identity
}

const ANONYMOUS = new WeakMap<Consumer, Identity>()

type Admission = {
  /** Admits an authenticated client, or returns the refusal. */
  readonly admit: (context: RequestContext, identity: Identity) => Reply | undefined
  /** Returns the response for invalid credentials, and counts the attempt. */
  readonly refuse: (context: RequestContext, reply: Reply) => Reply
  readonly lockout: Lockout
  /** Removes headers with which a client tries to impersonate another. */
  readonly strip: (context: RequestContext) => void
}

function admission(
  { attempts, headers }: AuthenticationOptions,
  dependencies: PluginServices,
): Admission {
  const fields = identityFields(headers)
  const { steadyMs, metrics } = dependencies
  const { counters } = dependencies.service(service)
  const onFull = (): void => metrics.noRoom('attempts', 1)
  const guard =
    attempts === false
      ? null
      : new Attempts(attempts ?? USUAL_ATTEMPTS, { counters, steadyMs, onFull })
  return {
    lockout: ({ exchange: { clientAddress } }) => {
      const waitMs = guard?.lockoutMs(clientAddress) ?? 0
      return waitMs === 0 ? null : withRetryAfter(TOO_MANY_ATTEMPTS, waitMs)
    },
    refuse: ({ access, exchange }, reply) => {
      // Only a wrong credential that can be guessed counts as an attempt. Server errors and long random keys do not.
      const isAttempt = access.isGuessable && reply.status === 401
      const waitMs = isAttempt ? (guard?.failed(exchange.clientAddress) ?? 0) : 0
      if (waitMs === 0) return reply
      noteProxy(exchange, dependencies)
      return withRetryAfter(TOO_MANY_ATTEMPTS, waitMs)
    },
    strip: fields.strip,
    admit: (context, identity) => {
      const { consumer } = identity
      context.access.presented = identity
      const waitMs = context.access.isGuessable
        ? (guard?.succeeded(identity, context.exchange.clientAddress) ?? 0)
        : 0
      if (waitMs > 0) return withRetryAfter(TOO_MANY_ATTEMPTS, waitMs)
      const refusal = consumer === null ? undefined : refusalOf(consumer, context, dependencies)
      if (refusal !== undefined) return refusal
      const { route, exchange } = context
      const entitlements = identity.entitlements(dependencies.current.table.plans)
      const { method } = exchange
      if (route !== null && !mayCall(entitlements, route, method)) return NOT_IN_PLAN
      const ambiguous = refuseAmbiguousPath(context, dependencies, (other, chosen) =>
        isStricterFor(entitlements, { other, chosen }, method),
      )
      if (ambiguous !== undefined) return ambiguous
      context.identity = identity
      context.access.entitlements = entitlements
      fields.strip(context)
      fields.tell(context, identity, entitlements)
      return undefined
    },
  }
}

/**
 * An address with X-Forwarded-For may be a proxy. If it is blocked, all clients behind it are. The log tells the
 * operator how to trust it.
 */
function noteProxy(exchange: Exchange, { warn }: PluginServices): void {
  const { clientAddress, isFromProxy } = exchange
  if (isFromProxy || exchange.header('x-forwarded-for') === undefined) return
  const cure = `--trusted-proxies ${clientAddress}`
  warn(
    { address: clientAddress, cure },
    'an address that looks like a proxy is blocked for invalid credentials, along with all clients behind it',
  )
}

function refusalOf(
  consumer: Consumer,
  { exchange }: RequestContext,
  { epochMs }: PluginServices,
): Reply | undefined {
  if (!consumer.isEnabled) return CONSUMER_DISABLED
  if (consumer.expiresAtMs !== Infinity && consumer.expiresAtMs <= epochMs())
    return CONSUMER_EXPIRED
  const { networks, referers } = consumer
  if (networks !== null && !networks.hasText(exchange.clientAddress)) return NOT_FROM_HERE
  if (referers === null) return undefined
  const isAllowed = referers.has(exchange.header('referer'), exchange.header('origin'))
  return isAllowed ? undefined : NOT_FROM_HERE
}

/** Returns the response for missing credentials. 421 if the client could send them over another connection. */
function missingReplies(
  authenticators: readonly Authenticator[],
): (context: RequestContext) => Reply {
  const missing = missingReply(authenticators)
  const movable = authenticators.flatMap(({ isElsewhere }) => isElsewhere ?? [])
  if (movable.length === 0) return () => missing
  return (context) => (movable.some((isElsewhere) => isElsewhere(context)) ? MISDIRECTED : missing)
}

/** The response of the first authenticator, with the challenges of all. */
function missingReply(authenticators: readonly Authenticator[]): Reply {
  const [first, ...others] = authenticators.map(({ missing }) => missing)
  if (first === undefined) return errorReply('CREDENTIALS_MISSING')
  const more = others.flatMap(({ lines }) => /WWW-Authenticate: [^\r]*\r\n/.exec(lines) ?? [])
  return { ...first, lines: first.lines + [...new Set(more)].join('') }
}
