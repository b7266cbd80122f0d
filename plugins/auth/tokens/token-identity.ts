import {
  getClaim,
  KEY_OWNER,
  consumerValidUntil,
  type Claims,
  type Consumer,
  type TeamConsumers,
  type Validity,
} from 'raftway/callers'
import type { SendToUrl } from 'raftway/http'
import { Identity, withReason, type PluginServices, type Reply } from 'raftway/plugin'
import type { ClaimUseOptions } from './options.ts'
import { insufficientScope, TOKEN_REPLIES } from './bearer.ts'
import { fitsClaim, verifiedClaimAt, splitClaim } from './claim-values.ts'

/** The dependencies of plugins that authenticate by token. */
export type TokenDependencies = Pick<
  PluginServices,
  'consumers' | 'secrets' | 'epochMs' | 'warn'
> & { readonly send: SendToUrl } & Partial<Pick<PluginServices, 'tls'>>

/** Returns the client of a valid token by its claims, or the response that refuses it. */
export type Identify = (claims: Claims) => Identity | Reply

/**
 * Returns the function that identifies clients by claims, according to the options. It is pure: after a Consumer changed, the same
 * claims are evaluated again. `identifyOwn` replaces the lookup of the Consumer, unless it returns null.
 */
export function identifier(
  options: ClaimUseOptions,
  consumers: TeamConsumers,
  identifyOwn?: (claims: Claims, plans: readonly string[]) => Identity | Reply | null,
): Identify {
  const wanted = Object.entries(options.claims ?? {})
  const required = options.scopes?.required ?? []
  const usual = options.scopes?.default
  const refusesOthers = options.scopes?.others === 'refuse'
  const ofAnyIssuer = Object.entries(options.scopes?.plans ?? {})
  const byIssuer = new Map<unknown, typeof ofAnyIssuer>(
    Object.entries(options.scopes?.plansByIssuer ?? {}).map(([iss, own]) => [
      iss,
      Object.entries(own),
    ]),
  )
  const planned = new Set([ofAnyIssuer, ...byIssuer.values()].flat().map(([scope]) => scope))
  const lacksScope = insufficientScope(required)
  const lacksPlan = withReason(
    insufficientScope([...planned]),
    'no scope of the token selects a Plan',
  )
  const { claim = 'sub', by = 'subject' } = options.consumer ?? {}
  const needsConsumer = options.consumer !== undefined && options.consumer.required !== false

  function findConsumer(claims: Claims): Consumer | null {
    const owner = claims[KEY_OWNER]
    if (owner !== undefined) return consumers.byName(owner)
    const value = verifiedClaimAt(claims, claim, options)
    if (typeof value !== 'string' || value === '') return null
    if (by === 'name') return consumers.byName(value)
    return consumers.bySubject(typeof claims['iss'] === 'string' ? claims['iss'] : '', value)
  }

  // The token's current owner. Its subject may have been removed from the Consumer, or given to another one.
  const validity: Validity = (identity) => {
    const now = identify(identity.claims ?? {})
    return now instanceof Identity ? consumerValidUntil(identity, now.consumer) : 0
  }

  const identify: Identify = (claims) => {
    const unmet = wanted.find(
      ([path, value]) => !fitsClaim(verifiedClaimAt(claims, path, options), value),
    )
    if (unmet !== undefined)
      return withReason(
        TOKEN_REPLIES.claims,
        `the claim ${unmet[0]} is missing or has another value`,
      )
    const scopes = parseScopes(claims, options.scopes?.claim)
    const lacking = required.find((scope) => !scopes.has(scope))
    if (lacking !== undefined) return withReason(lacksScope, `the token lacks the scope ${lacking}`)
    const planOf = byIssuer.get(claims['iss']) ?? ofAnyIssuer
    const named = planOf.flatMap(([scope, plan]) => (scopes.has(scope) ? [plan] : []))
    if (named.length === 0 && scopes.size > 0 && refusesOthers) return lacksPlan
    const plans = named.length === 0 && usual !== undefined ? [usual] : named
    // Without any Plan a client would have full access. A token must not gain that by having no scope.
    if (planned.size > 0 && plans.length === 0) return lacksPlan
    const own = identifyOwn?.(claims, plans) ?? null
    if (own !== null) return own
    const consumer = findConsumer(claims)
    const isNeeded = needsConsumer || claims[KEY_OWNER] !== undefined
    if (consumer === null && isNeeded)
      return withReason(
        TOKEN_REPLIES.noConsumer,
        claims[KEY_OWNER] === undefined
          ? `no Consumer matches the claim ${claim} by ${by}`
          : 'the Consumer that owns the key does not exist',
      )
    const more = plans.length === 0 ? {} : { plans }
    const key = subjectKey(claims)
    return new Identity({ consumer, credential: null, key, claims, validity, ...more })
  }
  return identify
}

function parseScopes(claims: Claims, claim: string | undefined): ReadonlySet<string> {
  const value =
    claim === undefined
      ? (getClaim(claims, 'scope') ?? getClaim(claims, 'scp'))
      : getClaim(claims, claim)
  return new Set(splitClaim(value))
}

/** The same key for every token of one subject. */
function subjectKey(claims: Claims): string {
  const { iss, sub } = claims
  return `token ${JSON.stringify([claims[KEY_OWNER] ?? iss ?? null, sub ?? claims['client_id'] ?? claims['jti'] ?? null])}`
}
