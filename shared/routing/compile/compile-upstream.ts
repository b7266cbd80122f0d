import { findMember } from '../../definitions/spec-member.ts'
import { discoveryProviders } from '../../definitions/upstreams/discovery-providers.ts'
import { catalog } from '../../registry/catalog.ts'
import { getOwnMember } from '../../text/json.ts'
import { parseSocketPath } from '../../addresses/socket-url.ts'
import type { TargetSpec, UpstreamSpec } from '../../definitions/upstreams/upstream.ts'
import { CONNECT_MS_DEFAULT, RETRIES_MAX } from '../../base/bounds.ts'
import { internalHost } from '../match/hosts.ts'
import { compileKeySource } from '../match/request-key.ts'
import type {
  ActiveCheck,
  CompiledHealth,
  CompiledTarget,
  CompiledUpstream,
  PassiveJudgement,
  StickyOptions,
} from '../types.ts'
import type { StickySpec } from '../../definitions/upstreams/sticky.ts'
import type { HealthSpec } from '../../definitions/upstreams/health.ts'
import { hostNamed } from '../../definitions/upstreams/host-header.ts'
import { compileDiscovery } from './compile-discovery.ts'
import { compileBreaker, compileRetry } from './compile-retries.ts'
import { toMilliseconds, toSeconds } from '../../text/duration.ts'

/** Default size limit of a target's response head. A larger head results in 502. @limit Upstreams */
const RESPONSE_HEAD_BYTES_MAX = 256 * 1024
/** Default limit on the header fields of a target's response. More result in 502. @limit Upstreams */
const RESPONSE_HEAD_FIELDS_MAX = 1_000
const FIRST_BYTE_MS_DEFAULT = 30_000
const UPSTREAM_IDLE_MS_DEFAULT = 60_000
const KEEP_ALIVE_MS_DEFAULT = 60_000
const CONNECTION_AGE_MS_DEFAULT = 300_000
const CONNECTIONS_PER_TARGET_DEFAULT = 256
const RETRIES_DEFAULT = 1

/** Compiles an upstream. Cannot fail, because the schema has checked every URL. */
export function compileUpstream(key: string, given: UpstreamSpec): CompiledUpstream {
  const ofProvider = findMember(discoveryProviders(), given.discover)?.member.defaults
  const spec: UpstreamSpec = ofProvider === undefined ? given : { ...ofProvider, ...given }
  const selected = [...catalog().protocols].find(([name]) => getOwnMember(spec, name) === true)
  const defaults = selected?.[1].defaults
  // A target creates such an id after the first request has been load-balanced, so only the plugin can provide session affinity for it.
  const headers = [spec.sticky?.header, spec.hashOn?.header].map((name) => name?.toLowerCase())
  const bySession = [...catalog().protocols].find(([, { sessionHeader }]) =>
    headers.includes(sessionHeader),
  )
  return {
    key,
    balance: spec.balance ?? 'round-robin',
    hashOn: compileKeySource(spec.hashOn),
    sticky: bySession === undefined ? compileSticky(spec.sticky) : null,
    plugin: (selected ?? bySession)?.[0] ?? null,
    targets:
      spec.api === undefined ? (spec.targets ?? []).map(compileTarget) : [apiTarget(spec.api)],
    discovery: compileDiscovery(spec.discover),
    protocol: spec.protocol ?? 'http1',
    connectMs: toMilliseconds(spec.timeouts?.connect) ?? CONNECT_MS_DEFAULT,
    firstByteMs:
      toMilliseconds(spec.timeouts?.firstByte) ?? defaults?.firstByteMs ?? FIRST_BYTE_MS_DEFAULT,
    idleMs: toMilliseconds(spec.timeouts?.idle) ?? UPSTREAM_IDLE_MS_DEFAULT,
    requestMs: toMilliseconds(spec.timeouts?.request) ?? 0,
    // An internal API retries its own targets.
    retries:
      spec.api === undefined
        ? (spec.retries?.attempts ?? defaults?.retries.attempts ?? defaultRetries(spec))
        : 0,
    connectionsMax: spec.keepAlive?.connectionsMax ?? CONNECTIONS_PER_TARGET_DEFAULT,
    keepAliveMs: toMilliseconds(spec.keepAlive?.idleTimeout) ?? KEEP_ALIVE_MS_DEFAULT,
    connectionAgeMs: toMilliseconds(spec.keepAlive?.maxAge) ?? CONNECTION_AGE_MS_DEFAULT,
    hostHeader: spec.hostHeader ?? defaults?.hostHeader ?? 'client',
    redirects: spec.redirects ?? 'translate',
    cookieFlags: compileCookieFlags(spec),
    proxyProtocol: spec.proxyProtocol ?? 'none',
    responses: {
      strict: spec.strict ?? false,
      headBytesMax: spec.headBytesMax ?? RESPONSE_HEAD_BYTES_MAX,
      headFieldsMax: spec.headFieldsMax ?? RESPONSE_HEAD_FIELDS_MAX,
    },
    earlyHints: spec.earlyHints ?? 'http2',
    sendsVia: spec.via ?? true,
    retry: compileRetry(
      defaults === undefined ? spec.retries : { ...defaults.retries, ...spec.retries },
    ),
    breaker: compileBreaker(spec.breaker),
    tls: spec.tls ?? null,
    health: compileHealth(withDefaultChecks(spec), spec),
    isWatched: isWatched(spec),
    spec: given,
  }
}

/** Whether an upstream must start before its first request. */
export function isWatched({ health, discover }: UpstreamSpec): boolean {
  return health?.active !== undefined || discover !== undefined
}

/** An internal API, in place of a target. */
function apiTarget(name: string): CompiledTarget {
  const host = internalHost(name)
  // Not `api://`: then the API would look like a host to which a Secret may be sent.
  const origin = `api:${name}`
  return { origin, isTls: false, host, serverName: host, port: 0, authority: host, weight: 1 }
}

/** Matches URLs that need no parser: the host is a canonical name or IPv4 address. */
const PLAIN =
  /^(https?):\/\/((?:[a-z0-9-]+\.)*[a-z][a-z0-9-]*|(?:(?:0|[1-9][0-9]{0,2})\.){3}(?:0|[1-9][0-9]{0,2}))(?::([1-9][0-9]{0,4}))?\/?$/

const ON_SOCKET = {
  isTls: false,
  host: 'localhost',
  serverName: 'localhost',
  port: 0,
  authority: 'localhost',
}

function compileTarget(target: TargetSpec): CompiledTarget {
  const { backup: isBackup, zone } = target
  const compiled = compileAddress(target)
  return isBackup === true || zone !== undefined ? { ...compiled, isBackup, zone } : compiled
}

/** As in nginx, a request can try every primary target and then a backup. */
function defaultRetries({ targets = [] }: UpstreamSpec): number {
  if (!targets.some(({ backup }) => backup)) return RETRIES_DEFAULT
  const primaries = targets.filter(({ backup }) => backup !== true).length
  return Math.min(RETRIES_MAX, Math.max(RETRIES_DEFAULT, primaries))
}

/** Without any check, each request would wait for the failed targets before it reaches a backup. */
function withDefaultChecks({ health, targets }: UpstreamSpec): HealthSpec | undefined {
  if ((health?.active ?? health?.passive) !== undefined) return health
  return targets?.some(({ backup }) => backup) === true ? { ...health, passive: {} } : health
}

function compileAddress(target: TargetSpec): CompiledTarget {
  const plain = PLAIN.exec(target.url)
  if (plain !== null) return compilePlainTarget(target, plain)
  if (/^tcp:/i.test(target.url)) return compileTcpTarget(target)
  const socketPath = parseSocketPath(target.url)
  if (socketPath !== null)
    return { ...ON_SOCKET, origin: `unix:${socketPath}`, socketPath, weight: target.weight ?? 1 }
  const url = new URL(target.url)
  const isTls = url.protocol === 'https:'
  // IPv6 addresses have brackets in a URL, but not in a connection.
  const host = url.hostname.replace(/^\[(.*)\]$/, '$1')
  return {
    origin: url.origin,
    isTls,
    host,
    serverName: host,
    port: url.port === '' ? (isTls ? 443 : 80) : Number(url.port),
    authority: url.host,
    weight: target.weight ?? 1,
  }
}

function compileTcpTarget(target: TargetSpec): CompiledTarget {
  // `URL` parses hosts as addresses only for schemes that it knows.
  const { hostname } = new URL(target.url.replace(/^tcp/i, 'http'))
  const host = hostname.replace(/^\[(.*)\]$/, '$1')
  const port = Number(/:([0-9]+)\/?$/.exec(target.url)?.[1])
  const authority = `${hostname}:${port}`
  return {
    origin: `tcp://${authority}`,
    isTls: false,
    host,
    serverName: host,
    port,
    authority,
    weight: target.weight ?? 1,
  }
}

/** The URL parser takes 2 µs per target. That was a fifth of the time that a starting gateway needs to compile its config. */
function compilePlainTarget(
  target: TargetSpec,
  [, scheme, name = '', text]: RegExpExecArray,
): CompiledTarget {
  const isTls = scheme === 'https'
  const portDefault = isTls ? 443 : 80
  const port = text === undefined ? portDefault : Number(text)
  const authority = port === portDefault ? name : `${name}:${port}`
  return {
    origin: `${scheme}://${authority}`,
    isTls,
    host: name,
    serverName: name,
    port,
    authority,
    weight: target.weight ?? 1,
  }
}

/** Returns the options for session affinity, or null if there is none. */
function compileSticky(spec: StickySpec | undefined): StickyOptions | null {
  if (spec?.header !== undefined) return { type: 'header', name: spec.header }
  if (spec?.cookie === undefined) return null
  const { name, path = '/', sameSite = 'lax', lifetime } = spec.cookie
  const age = lifetime === undefined ? '' : `; Max-Age=${toSeconds(lifetime)}`
  // Browsers reject SameSite=None without Secure.
  const secure = sameSite === 'none' ? '; Secure' : ''
  return {
    type: 'cookie',
    name,
    attributes: `; Path=${path}${age}; HttpOnly; ${SAME_SITE[sameSite]}${secure}`,
  }
}

const NO_FLAGS: readonly string[] = []
const SAME_SITE = { strict: 'SameSite=Strict', lax: 'SameSite=Lax', none: 'SameSite=None' }

function compileCookieFlags({ cookieFlags }: UpstreamSpec): readonly string[] {
  if (cookieFlags === undefined) return NO_FLAGS
  const { secure, httpOnly, sameSite } = cookieFlags
  return [
    ...(secure === true ? ['Secure'] : []),
    ...(httpOnly === true ? ['HttpOnly'] : []),
    ...(sameSite === undefined ? [] : [SAME_SITE[sameSite]]),
  ]
}

const CHECK_INTERVAL_MS_DEFAULT = 10_000
const CHECK_TIMEOUT_MS_DEFAULT = 2_000
const UNHEALTHY_AFTER_DEFAULT = 3
const HEALTHY_AFTER_DEFAULT = 2
const FAILURES_IN_ROW_DEFAULT = 5
const EJECT_MS_DEFAULT = 30_000
const EJECT_LONGEST_MS_DEFAULT = 300_000
const EJECT_PERCENT_DEFAULT = 50
const PANIC_PERCENT_DEFAULT = 10

/** Shared by all upstreams without health options. */
const NO_HEALTH_CHECKS: CompiledHealth = {
  active: null,
  passive: null,
  panicPercent: PANIC_PERCENT_DEFAULT,
  slowStartMs: 0,
}

/** The fields of an upstream that its health checks need. */
type HealthCheckFields = Pick<UpstreamSpec, 'hostHeader' | 'tls' | 'protocol' | 'proxyProtocol'>

/** Returns health options with their defaults. */
export function compileHealth(
  spec: HealthSpec | undefined,
  upstream: HealthCheckFields,
): CompiledHealth {
  if (spec === undefined) return NO_HEALTH_CHECKS
  return {
    active: spec.active === undefined ? null : compileActive(spec.active, upstream),
    passive: spec.passive === undefined ? null : compilePassive(spec.passive),
    panicPercent: spec.panicPercent ?? PANIC_PERCENT_DEFAULT,
    slowStartMs: toMilliseconds(spec.slowStart) ?? 0,
  }
}

function compileActive(
  spec: NonNullable<HealthSpec['active']>,
  { hostHeader, tls, protocol, proxyProtocol }: HealthCheckFields,
): ActiveCheck {
  return {
    type: spec.type ?? 'http',
    path: spec.path ?? '/',
    host: spec.host ?? hostNamed(hostHeader),
    statuses: spec.statuses ?? null,
    service: spec.service ?? '',
    port: spec.port ?? null,
    tls: tls ?? null,
    protocol: protocol ?? 'http1',
    proxyProtocol: proxyProtocol ?? 'none',
    intervalMs: toMilliseconds(spec.interval) ?? CHECK_INTERVAL_MS_DEFAULT,
    timeoutMs: toMilliseconds(spec.timeout) ?? CHECK_TIMEOUT_MS_DEFAULT,
    unhealthyAfter: spec.unhealthyAfter ?? UNHEALTHY_AFTER_DEFAULT,
    healthyAfter: spec.healthyAfter ?? HEALTHY_AFTER_DEFAULT,
  }
}

function compilePassive(spec: NonNullable<HealthSpec['passive']>): PassiveJudgement {
  const ejectMs = toMilliseconds(spec.ejectionTime) ?? EJECT_MS_DEFAULT
  return {
    failuresInRow: spec.failuresInRow ?? FAILURES_IN_ROW_DEFAULT,
    ejectMs,
    ejectMsMax: Math.max(ejectMs, toMilliseconds(spec.ejectionTimeMax) ?? EJECT_LONGEST_MS_DEFAULT),
    ejectPercentMax: spec.ejectPercentMax ?? EJECT_PERCENT_DEFAULT,
  }
}
