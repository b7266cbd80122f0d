import {
  authorize,
  getClaimText,
  IDENTITY_FIELDS,
  removeForgedHeaders,
  consumerValidUntil,
  type AuthenticationResult,
  type Claims,
  type Consumer,
  type Entitlements,
  type Lockout,
  type Validity,
} from 'raftway/callers'
import { maySetHeader } from 'raftway/http'
import {
  encodeHeaderValue,
  errorReply,
  HttpHeaders,
  Identity,
  markAsPersonal,
  RequestState,
  toMilliseconds,
  withHeaders,
  withRetryAfter,
  type Authenticator,
  type Check,
  type Exchange,
  type PluginServices,
  type PluginSite,
  type ReadonlyHeaders,
  type Reply,
  type RequestContext,
  type Setup,
  type StageResult,
} from 'raftway/plugin'
import type { CurrentTable } from 'raftway/routing'
import { ownError } from './error-messages.ts'
import { verifiedClaimAt } from '../tokens/claim-values.ts'
import type { AuthenticationOptions } from './options.ts'
import { Attempts } from './attempts.ts'
import { service } from './service.ts'
import type plugin from './plugin.ts'

const MISDIRECTED = errorReply('MISDIRECTED_REQUEST.certificate')

/** Failed logins allowed per address, and the time in which the allowance refills. */
const FAILED_CREDENTIALS_DEFAULT = 20
const FAILED_CREDENTIALS_MS = 60_000

const TOO_MANY_ATTEMPTS = errorReply('TOO_MANY_ATTEMPTS')
const USUAL_ATTEMPTS = { limit: FAILED_CREDENTIALS_DEFAULT, windowMs: FAILED_CREDENTIALS_MS }
const NO_ANONYMOUS = ownError('PLUGIN_UNUSABLE.anonymous')
const NOBODY: readonly Identity[] = []

export const setup: Setup<typeof plugin> = (options, host) => ({
  request: authentication(options, host, host),
})

/** Authenticates a client by any or all authenticators, then checks whether its Consumer may send this request. */
function authentication(
  options: AuthenticationOptions,
  { authenticators, plugins }: PluginSite,
  dependencies: PluginServices,
): Check {
  const { admit, strip, refuse, lockout } = admission(options, authenticators, dependencies)
  const needsAll = options.require === 'all'
  const missingOf = missingReplies(authenticators)
  const differenceOf = comparePeople(options.agreeOn, { trustEmail: trustsEmail(plugins) })
  const validityByName: Validity = (identity) =>
    consumerValidUntil(identity, dependencies.consumers.byName(identity.consumer?.name ?? ''))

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
  function authenticateFrom(
    context: RequestContext,
    from: number,
    known: readonly Identity[],
  ): StageResult {
    for (let at = from; at < authenticators.length; at++) {
      const result = authenticators[at]?.authenticate(context, lockout) ?? null
      if (result instanceof Promise) {
        return result.then((later) => handleResult(context, at, known, later))
      }
      if (result !== null || needsAll) return handleResult(context, at, known, result)
    }
    const [first] = known
    if (first === undefined) return nobody(context)
    context.access.others = known.slice(1)
    return admit(context, first)
  }

  function handleResult(
    context: RequestContext,
    at: number,
    known: readonly Identity[],
    result: AuthenticationResult,
  ): StageResult {
    if (result !== null && !(result instanceof Identity)) return refuse(context, result)
    if (!needsAll)
      return result === null ? authenticateFrom(context, at + 1, NOBODY) : admit(context, result)
    if (result === null) {
      // With `require: all`, credentials may be missing only if all are missing, and only if the options allow that.
      return at === 0 ? restAbsent(context) : missingOf(context)
    }
    const difference = known.map((each) => differenceOf(each, result)).find((each) => each !== null)
    return difference ?? authenticateFrom(context, at + 1, [...known, result])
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
    const known = findCallerIdentity(context, dependencies.current)
    return known === null ? authenticateFrom(context, 0, NOBODY) : admit(context, known)
  }
}

function trustsEmail(plugins: PluginSite['plugins']): boolean {
  // `oidc` belongs to an extension, so its type is unknown here.
  const all = plugins as Readonly<Record<string, { readonly trustEmail?: unknown } | undefined>>
  return ['jwt', 'oidc', 'oauth2-introspection'].some((name) => all[name]?.trustEmail === true)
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
  authenticators: readonly Authenticator[],
  dependencies: PluginServices,
): Admission {
  const fields = identityFields(headers, authenticators)
  const { steadyMs, workerMetrics } = dependencies
  const { counters } = dependencies.service(service)
  const onFull = (): void => workerMetrics.noRoom('attempts', 1)
  const rate = attempts
    ? { ...attempts, windowMs: toMilliseconds(attempts.window) }
    : USUAL_ATTEMPTS
  const guard = attempts === false ? null : new Attempts(rate, { counters, steadyMs, onFull })
  return {
    lockout: ({ exchange: { clientAddress } }) => {
      const waitMs = guard?.failures.waitMs(clientAddress) ?? 0
      return waitMs === 0 ? null : withRetryAfter(TOO_MANY_ATTEMPTS, waitMs)
    },
    refuse: ({ access, exchange }, reply) => {
      // Only a wrong credential that can be guessed counts as an attempt. Server errors and long random keys do not.
      const isAttempt = access.isGuessable && reply.status === 401
      const waitMs = isAttempt ? (guard?.failures.count(exchange.clientAddress) ?? 0) : 0
      if (waitMs === 0) return reply
      noteProxy(exchange, dependencies)
      return withRetryAfter(TOO_MANY_ATTEMPTS, waitMs)
    },
    strip: fields.strip,
    admit: (context, identity) => {
      context.access.presented = identity
      const waitMs = context.access.isGuessable
        ? (guard?.succeeded(identity, context.exchange.clientAddress) ?? 0)
        : 0
      if (waitMs > 0) return withRetryAfter(TOO_MANY_ATTEMPTS, waitMs)
      const refusal = authorize(context, identity, dependencies)
      if (refusal !== undefined) return refusal
      fields.strip(context)
      fields.forwardIdentity(context, identity, context.access.entitlements as Entitlements) // `authorize` has set them.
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
  const more = others.flatMap(
    ({ headers }) => headers.pick(['www-authenticate']).rawEntries()[0]?.[1] ?? [],
  )
  return withHeaders(
    first,
    [...new Set(more)].map((value) => ['WWW-Authenticate', value] as const),
  )
}

/** Set if a calling API has checked the credentials of a request. */
const INHERITED = new RequestState<true>()

/**
 * Whether an internal API has exactly the same authentication as the API that calls it. A credential is then checked only once: a
 * signature cannot be used twice, and would not match a rewritten path.
 */
function hasSameLogin(
  { calledBy, route }: Pick<RequestContext, 'calledBy' | 'route'>,
  current: CurrentTable,
): boolean {
  const callingRoute = calledBy?.route ?? null
  return (
    callingRoute !== null && route !== null && current.hasSameAuthentication(callingRoute, route)
  )
}

/** The caller, if the calling API has checked the same credentials. Null: they are checked here, and the calling APIs are notified. */
function findCallerIdentity(context: RequestContext, current: CurrentTable): Identity | null {
  if (context.identity !== null && hasSameLogin(context, current)) {
    INHERITED.set(context, true)
    return context.identity
  }
  markAsPersonal(context)
  return null
}

const OTHER_CONSUMER = ownError('CREDENTIALS_INVALID.several')
const NO_CONSUMER = ownError('CREDENTIALS_INVALID.consumer-and-none')
const OTHER_SUBJECT = ownError('CREDENTIALS_INVALID.subject')

type Trust = Parameters<typeof verifiedClaimAt>[2]

/** Returns the refusal if two credentials of a request belong to different people, else null. */
type Compare = (a: Identity, b: Identity) => Reply | null

/**
 * Two credentials belong to the same person if they have the same Consumer. Without Consumers, the issuer and subject of both tokens
 * must be equal. `claim` specifies a claim to compare instead, even within one Consumer. False: any two may be combined.
 */
function comparePeople(claim: string | false | undefined, trust: Trust): Compare {
  if (claim === false) return () => null
  const wanted = claim === undefined ? ['iss', 'sub'] : [claim]
  const otherToken =
    claim === undefined ? OTHER_SUBJECT : ownError('CREDENTIALS_INVALID.other-claim', { claim })
  return (a, b) => {
    // Compare names: each lookup may return a new object.
    if (a.consumer?.name !== b.consumer?.name) {
      return a.consumer === null || b.consumer === null ? NO_CONSUMER : OTHER_CONSUMER
    }
    // Keys and passwords have no claims, so the Consumer is enough.
    const isToken = a.claims !== null && b.claims !== null
    if (a.consumer !== null && (claim === undefined || !isToken)) return null
    return wanted.every((each) => isEqual(a.claims, b.claims, each, trust)) ? null : otherToken
  }
}

/** A claim that is missing, empty or not a plain value matches nothing. */
function isEqual(a: Claims | null, b: Claims | null, claim: string, trust: Trust): boolean {
  if (a === null || b === null) return false
  const value = verifiedClaimAt(a, claim, trust)
  const isName = (typeof value === 'string' && value !== '') || typeof value === 'number'
  return isName && value === verifiedClaimAt(b, claim, trust)
}

/** Header fields that identify the client to a target. */
type IdentityFields = {
  /** Removes the same fields from the client's request, since they would be forged, and the credentials that were not verified. */
  readonly strip: (context: RequestContext) => void
  readonly forwardIdentity: (
    context: RequestContext,
    identity: Identity,
    entitlements: Entitlements,
  ) => void
}

/**
 * Returns the fields of the options, and the default ones where the options specify no other. Clients can send neither: see `dropForged`.
 */
function identityFields(
  headers: AuthenticationOptions['headers'],
  authenticators: readonly Authenticator[],
): IdentityFields {
  const consumerField = headers?.consumer ?? 'X-Consumer-Name'
  const credentialField = headers?.credential ?? 'X-Consumer-Credential'
  const rolesField = headers?.roles ?? 'X-Consumer-Roles'
  const labels = Object.entries(headers?.labels ?? {})
  const metadata = Object.entries(headers?.metadata ?? {})
  const claims = Object.entries(headers?.claims ?? {})
  const more = [...labels, ...metadata, ...claims].map(([, name]) => name)
  const own = [consumerField, credentialField, rolesField, ...more].map((name) =>
    name.toLowerCase(),
  )
  const names = [...new Set([...IDENTITY_FIELDS, ...own])]
  function buildHeaders(identity: Identity, { roles }: Entitlements): ReadonlyHeaders {
    const { consumer, credential, claims: given } = identity
    return new HttpHeaders([
      ...toEntry(consumerField, consumer?.name),
      ...toEntry(credentialField, credential),
      ...toEntry(rolesField, roles.size === 0 ? null : [...roles].join(',')),
      ...labels.flatMap(([label, name]) => toEntry(name, consumer?.labels[label])),
      ...metadata.flatMap(([key, name]) => toEntry(name, consumer?.spec.metadata?.[key])),
      ...claims.flatMap(([claim, name]) => toEntry(name, getClaimText(given, claim))),
    ])
  }

  return {
    strip(context) {
      removeForgedHeaders(context, names)
      // The calling API has removed them, and what it has kept must stay.
      if (INHERITED.get(context) === true) return
      for (const { removeUnverified } of authenticators) removeUnverified?.(context)
    },
    forwardIdentity: (context, identity, entitlements) => {
      let { told } = identity
      if (told === null || told.by !== names || told.entitlements !== entitlements) {
        told = { by: names, entitlements, headers: buildHeaders(identity, entitlements) }
        identity.told = told
      }
      context.request.headers.appendAll(told.headers)
    },
  }
}

function toEntry(name: string, value: string | null | undefined): [string, string][] {
  const isSent = value !== undefined && value !== null && maySetHeader(name)
  return isSent ? [[name, encodeHeaderValue(value)]] : []
}
