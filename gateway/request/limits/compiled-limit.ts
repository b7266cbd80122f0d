import { parseAddress } from '#shared/addresses/ip-address.ts'
import { Networks } from '#shared/addresses/networks.ts'
import {
  countsAfterwards,
  countsCharges,
  countsQueryCost,
  fromParts,
  hasFractions,
  isForModels,
  toParts,
} from '#shared/schemas/model-counts.ts'
import type { CountedUnit } from '#shared/schemas/counted.ts'
import type { RateLimitSpec } from '#shared/schemas/rate-limit.ts'
import { getClaimText } from '#shared/callers/claims.ts'
import { apiOfRoute } from '#shared/definitions/route-name.ts'
import { findCharged, type RequestContext } from '../context.ts'
import { KeyHash, type KeyParts } from '../../callers/limits/key-hash.ts'
import { toMilliseconds } from '#shared/text/duration.ts'
import { isFor } from './limit-scope.ts'
import type { CounterRule } from '../../callers/limits/rules.ts'
import { findCallerPart } from '../../callers/limits/store-key.ts'
import { DEFAULT_TEAM } from '#shared/definitions/ownership.ts'
import { bucketOfTeam, EVERYWHERE } from '#shared/callers/merge-limits.ts'

/** A limit, compiled for requests. */
export type CompiledLimit = {
  readonly name: string
  /** In parts of the unit: see `toParts`. */
  readonly rule: CounterRule
  /** The API or the named bucket that it counts in, or `*`. Nodes send its counts to the groups that use it. */
  readonly bucket: string
  readonly isOpen: boolean
  readonly isShown: boolean
  readonly scope: 'worker' | 'gateway' | 'cluster'
  /** Whether the limit applies to a request. */
  readonly concerns: (context: RequestContext) => boolean
  /** Hash prefix of all keys of this limit. */
  readonly beginning: readonly [number, number]
  /**
   * Hashes the key that a request counts under. False: the request lacks a part of the key, and the limit does not
   * apply.
   */
  readonly hashKey: (context: RequestContext, key: KeyParts) => boolean
  /** Position of the part of the key that identifies the caller. */
  readonly callerAt: number
  /** What the limit counts of calls to models. Null: it applies to all requests. */
  readonly ofModels: CountedUnit | null
  readonly count: CountedUnit['count']
  /** 0 for a unit that is counted when the request has ended. */
  readonly costOf: (context: RequestContext) => number
  /** The limit's part of the RateLimit-Policy field. */
  readonly policy: string
}

/** Where a limit counts. `bucket` is the default for limits that specify none. */
export type LimitNamespace = {
  /** The team of the API. */
  readonly team: string
  readonly bucket: string
  /** Separates counters with scope `worker` from those of other workers. */
  readonly worker: number
  readonly seed: readonly [number, number]
  /** Hash prefix for limits that all gateways share. */
  readonly sharedSeed: readonly [number, number]
  /** Only the route's own limits count, and in counters of their own, so that they use up no enforced limit. */
  readonly isTrial?: boolean
}

/** Compiles a limit of a definition. Returns null if it is unlimited. */
export function compileLimit(spec: RateLimitSpec, place: LimitNamespace): CompiledLimit | null {
  if (spec.unlimited === true) return null
  const rule = compileRule(spec)
  const scope = spec.scope ?? 'gateway'
  const concerns = compileConcern(spec)
  const bucket = spec.bucket === undefined ? place.bucket : bucketOfTeam(spec.bucket, place.team)
  const beginning = hashPrefix(spec, rule, { ...place, bucket })
  return {
    name: spec.name,
    rule,
    bucket: apiOfRoute(bucket),
    isOpen: spec.onFailure !== 'closed',
    isShown: spec.shown === true,
    scope,
    concerns:
      spec.only === undefined ? concerns : (context) => isFor(spec, context) && concerns(context),
    beginning,
    hashKey: compileHasher(spec, beginning),
    callerAt: findCallerPart(spec),
    ofModels: isForModels(spec) ? spec : null,
    count: spec.count,
    costOf: compileCost(spec),
    policy: formatPolicy(spec, rule) + formatUnit(spec),
  }
}

function compileRule({
  algorithm = 'sliding-window',
  limit = 0,
  window = '1ms',
  burst = limit,
  count,
}: RateLimitSpec): CounterRule {
  // A limit of 0 never refills, so a burst would never be forgotten.
  return {
    algorithm,
    limit: toParts(limit, count),
    windowMs: toMilliseconds(window),
    burst: limit === 0 ? 0 : toParts(burst, count),
  }
}

/** A structured field of draft-ietf-httpapi-ratelimit-headers-10. */
function formatPolicy(
  { name, count }: RateLimitSpec,
  { algorithm, limit, windowMs, burst }: CounterRule,
): string {
  if (algorithm === 'concurrency') return `"${name}";q=${limit};qu="concurrent-requests"`
  const quota = toFieldNumber(algorithm === 'token-bucket' ? burst : limit, count)
  return `"${name}";q=${quota};w=${Math.ceil(windowMs / 1_000)}`
}

/** Converts parts to a number for a structured field, which has at most three decimals (RFC 9651 3.3.2). Rounds down. */
export function toFieldNumber(parts: number, count: CountedUnit['count']): number {
  return hasFractions(count) ? fromParts(parts - (parts % toParts(0.001, count)), count) : parts
}

function formatUnit(spec: RateLimitSpec): string {
  return countsCharges(spec) ? `;qu="${spec.count?.replace(/.*-tokens$/, 'tokens')}"` : ''
}

/** Whether the client is authenticated, not anonymous. */
function isKnown({ identity }: RequestContext): boolean {
  return identity !== null && identity.key !== ''
}

function compileConcern({ authenticated, exempt }: RateLimitSpec): CompiledLimit['concerns'] {
  const skipsKnown = authenticated === 'skip'
  if (exempt === undefined) return (context) => !(skipsKnown && isKnown(context))
  const consumers = new Set(exempt.consumers)
  const networks = exempt.networks === undefined ? null : new Networks(exempt.networks)
  const { roles = [] } = exempt
  const labels = Object.entries(exempt.labels ?? {})
  return (context) => {
    if (skipsKnown && isKnown(context)) return false
    const { exchange, identity } = context
    const { entitlements } = context.access
    const consumer = identity?.consumer ?? null
    if (networks !== null && networks.hasText(exchange.clientAddress)) return false
    if (entitlements !== null && roles.some((role) => entitlements.roles.has(role))) return false
    if (consumer === null) return true
    return !(
      consumers.has(consumer.name) || labels.some(([key, value]) => consumer.labels[key] === value)
    )
  }
}

/** Returns a request's value for one part of the key. Null if it has none. */
type PartOf = (context: RequestContext) => string | null

function compileHasher(
  spec: RateLimitSpec,
  [a, b]: CompiledLimit['beginning'],
): CompiledLimit['hashKey'] {
  const by = spec.by === undefined ? ['consumer' as const] : [spec.by].flat()
  const parts = by.map(compilePart)
  const skips = spec.absent === 'skip'
  const isByModel = by.includes('model')
  const isClientChosen = by.some(
    (part) => part === 'ip' || part === 'model' || (typeof part === 'object' && 'header' in part),
  )
  return (context, key) => {
    if (isByModel && (context.access.model?.name ?? null) === null) return false
    key.start(a, b)
    if (isClientChosen) key.clientChosen()
    for (const part of parts) {
      const text = part(context)
      if (text !== null) {
        key.text(text)
        continue
      }
      if (skips) return false
      // Separates a missing part from a value that reads the same.
      key.number(-1)
      key.text(addressText(context))
      key.clientChosen()
    }
    return true
  }
}

/** Returns the hash prefix that all counters of a limit share. */
function hashPrefix(
  spec: RateLimitSpec,
  rule: CounterRule,
  place: LimitNamespace,
): readonly [number, number] {
  const hash = new KeyHash()
  hash.start(...(spec.scope === 'cluster' ? place.sharedSeed : place.seed))
  hash.text(place.bucket)
  // The limit of a Consumer counts at all APIs that accept it. Addresses, labels and headers mean something else to each team.
  const isByCaller = [spec.by ?? 'consumer']
    .flat()
    .some((part) => part === 'consumer' || part === 'key')
  const isShared = place.bucket === EVERYWHERE && isByCaller
  if (!isShared && place.team !== DEFAULT_TEAM) hash.text(place.team)
  hash.text(spec.name)
  hash.text(JSON.stringify([spec.by ?? 'consumer', rule.algorithm, rule.windowMs]))
  if (hasFractions(spec.count)) hash.text('parts')
  if (place.isTrial === true) hash.text('trial')
  if (spec.scope === 'worker') hash.number(place.worker)
  return [hash.a, hash.b]
}

function compilePart(part: 'consumer' | 'key' | 'ip' | 'route' | 'api' | 'model' | object): PartOf {
  if (part === 'consumer') {
    return (context) => {
      const { identity } = context
      return identity !== null && isKnown(context)
        ? (identity.consumer?.name ?? identity.key)
        : null
    }
  }
  if (part === 'key')
    return (context) => (isKnown(context) ? (context.identity?.key ?? null) : null)
  if (part === 'ip') return addressText
  if (part === 'route') return ({ route }) => route?.name ?? null
  if (part === 'api') return ({ route }) => route?.api ?? null
  if (part === 'model') return ({ access }) => access.model?.name ?? null
  if (typeof part === 'object' && 'label' in part) {
    const label = String(part.label)
    return ({ identity }) => {
      const labels = identity?.consumer?.labels ?? NO_LABELS
      return Object.hasOwn(labels, label) ? (labels[label] ?? null) : null
    }
  }
  if (typeof part === 'object' && 'header' in part) {
    const name = String(part.header).toLowerCase()
    return ({ exchange }) => exchange.header(name) ?? null
  }
  const claim = typeof part === 'object' && 'claim' in part ? String(part.claim) : ''
  return ({ identity }) => getClaimText(identity?.claims ?? null, claim)
}

const NO_LABELS: Readonly<Record<string, string>> = {}

/** An IPv6 client usually owns its whole /64, so the /64 counts as one address. */
function addressText({ exchange: { clientAddress } }: RequestContext): string {
  return networkText(clientAddress)
}

/** Returns the /64 of an IPv6 address, or a larger network of `bytes` bytes. Other texts are returned unchanged. */
export function networkText(address: string, bytes = 8): string {
  if (!address.includes(':')) return address
  const parsed = parseAddress(address.split('%', 1)[0] ?? '')
  return parsed === null || parsed.length === 4 ? address : parsed.subarray(0, bytes).join('.')
}

function compileCost(spec: RateLimitSpec): CompiledLimit['costOf'] {
  if (countsQueryCost(spec)) return (context) => findCharged(context, spec.count) ?? 0
  const cost = countsAfterwards(spec) ? 0 : (spec.cost ?? 1)
  if (typeof cost === 'number') return () => cost
  const { header, max, default: usual = 1 } = cost
  const name = header.toLowerCase()
  return ({ exchange }) => {
    const text = exchange.header(name)
    if (text === undefined || !/^[0-9]{1,15}$/.test(text)) return usual
    return Math.min(max, Math.max(1, Number(text)))
  }
}
