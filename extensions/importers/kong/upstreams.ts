import { targetUrl } from '../parts/network.ts'
import type { HealthSpec } from '#shared/definitions/upstreams/health.ts'
import type { UpstreamSpec } from '#shared/definitions/upstreams/upstream.ts'
import { TARGET_WEIGHT_MAX } from '#shared/base/bounds.ts'
import { formatDuration } from '#shared/text/duration.ts'
import { Fields } from './read/fields.ts'
import type { KongConfig, KongUpstream } from './read/entities.ts'
import type { Remarks } from '../parts/remarks.ts'

type Target = { readonly url: string; readonly weight: number }

const USUAL_PORTS: Readonly<Record<string, number>> = { http: 80, https: 443 }
const KONG_PORT = 8_000
const KONG_WEIGHT = 100
const DAY_MS = 86_400_000

/** Returns the targets of an `upstream` of Kong, and how it chooses between them. */
export function upstreamFields(
  upstream: KongUpstream,
  config: KongConfig,
  { scheme, remarks }: { readonly scheme: 'http' | 'https'; readonly remarks: Remarks },
): (UpstreamSpec & { readonly hostHeader: string }) | { readonly fault: string } {
  const fields = new Fields(upstream)
  const weights = new Map<string, number>()
  for (const item of config.targets.filter(({ owner }) => owner.place === upstream.place)) {
    const target = convertTarget(new Fields(item), scheme)
    if (target === null) remarks.lost(item.place, 'this target lacks a host or a port')
    else weights.set(target.url, target.weight)
  }
  // Kong's weights go up to 65,535.
  const scale = Math.min(1, TARGET_WEIGHT_MAX / Math.max(...weights.values()))
  const targets = [...weights].flatMap(([url, weight]) =>
    weight > 0 ? [{ url, weight: Math.ceil(weight * scale) }] : [],
  )
  const [first] = targets
  if (first === undefined) return { fault: 'its upstream has no target' }
  const isEven = targets.every(({ weight }) => weight === first.weight)
  const spec = {
    targets: isEven ? targets.map(({ url }) => ({ url })) : targets,
    ...convertBalance(fields, remarks),
    ...convertHealth(fields, remarks),
    hostHeader: formatHost(fields.text('host_header'), first.url),
  }
  fields.ignore('id', 'name', 'targets', 'tags', 'slots', 'created_at', 'updated_at', 'ws_id')
  fields.ignore('hash_fallback', 'hash_fallback_header', 'hash_fallback_query_arg', 'use_srv_name')
  fields.ignore('hash_on_cookie_path', 'hash_fallback_uri_capture')
  if (
    fields.group('client_certificate').names.length + fields.texts('client_certificate').length >
    0
  ) {
    remarks.lost(`${upstream.place}.client_certificate`, 'write `tls.clientCertificate` yourself')
  }
  fields.reportUnknown([], remarks)
  return spec
}

/** Returns the URL of a target, without the default port. Null: it is invalid. */
export function formatUrl(scheme: 'http' | 'https', host: string, port: number): string | null {
  const text = targetUrl(scheme, host, port === USUAL_PORTS[scheme] ? null : port)
  return host !== '' && /^[\w.[\]:-]+$/.test(host) && URL.canParse(text) ? text : null
}

function convertTarget(fields: Fields, scheme: 'http' | 'https'): Target | null {
  const [, host = '', port = String(KONG_PORT)] =
    /^(\[[^\]]+\]|[^:]+|[^:]*:[^:]*:.*?)(?::(\d+))?$/.exec(fields.text('target') ?? '') ?? []
  const url = formatUrl(scheme, host, Number(port))
  const weight = fields.number('weight') ?? KONG_WEIGHT
  return url === null || fields.missing.length > 0 ? null : { url, weight }
}

/** The target's port follows the name, unless it is the default port. */
function formatHost(name: string | undefined, url: string): string {
  if (name === undefined) return 'target'
  const { port } = new URL(url)
  return port === '' || name.includes(':') ? name : `${name}:${port}`
}

function convertBalance(
  fields: Fields,
  remarks: Remarks,
): Pick<UpstreamSpec, 'balance' | 'hashOn' | 'sticky'> {
  const hashOn = fields.text('hash_on') ?? 'none'
  const algorithm = fields.text('algorithm') ?? (hashOn === 'none' ? 'round-robin' : 'hash')
  const header = fields.text('hash_on_header')
  const cookie = fields.text('hash_on_cookie')
  const query = fields.text('hash_on_query_arg')
  fields.ignore('hash_on_uri_capture', 'sticky_sessions_cookie_path')
  const stickyCookie = fields.text('sticky_sessions_cookie')
  if (algorithm === 'sticky-sessions' && stickyCookie !== undefined) {
    return { sticky: { cookie: { name: stickyCookie } } }
  }
  if (algorithm === 'least-connections') return { balance: 'least-connections' }
  if (algorithm === 'latency') return { balance: 'latency' }
  if (algorithm === 'round-robin' && hashOn === 'none') return {}
  if (hashOn === 'header' && header !== undefined) return { balance: 'hash', hashOn: { header } }
  if (hashOn === 'cookie' && cookie !== undefined) return { balance: 'hash', hashOn: { cookie } }
  if (hashOn === 'query_arg' && query !== undefined) return { balance: 'hash', hashOn: { query } }
  if (hashOn === 'path') return { balance: 'hash', hashOn: { path: true } }
  if (hashOn !== 'none' && hashOn !== 'ip') {
    remarks.lost(
      `${fields.place}.hash_on`,
      `"${hashOn}" cannot be used to choose a target; the address of the client is used instead`,
    )
  }
  return { balance: 'ip-hash' }
}

/** Checks are off while an interval or a threshold is 0, which is the default. */
function convertHealth(fields: Fields, remarks: Remarks): Pick<UpstreamSpec, 'health'> {
  const checks = fields.group('healthchecks')
  const threshold = checks.number('threshold') ?? 0
  const active = convertActiveCheck(checks.group('active'), remarks)
  const passive = convertPassiveCheck(checks.group('passive'))
  if (active === undefined && passive === undefined) return {}
  return {
    health: {
      ...(active && { active }),
      ...(passive && { passive }),
      ...(threshold > 0 && { panicPercent: Math.round(threshold) }),
    },
  }
}

const CHECKS = ['http_failures', 'tcp_failures', 'timeouts'] as const

function convertActiveCheck(fields: Fields, remarks: Remarks): HealthSpec['active'] {
  const [healthy, unhealthy] = [fields.group('healthy'), fields.group('unhealthy')]
  const intervals = [healthy.number('interval'), unhealthy.number('interval')]
  const intervalMs = 1_000 * smallestPositive(intervals)
  const failures = smallestPositive(CHECKS.map((name) => unhealthy.number(name)))
  const successes = healthy.number('successes') ?? 0
  if (intervalMs === 0 || failures === 0) return undefined
  const type = fields.text('type') ?? 'http'
  const isHttp = type.startsWith('http')
  const path = fields.text('http_path') ?? '/'
  const timeoutMs = 1_000 * (fields.number('timeout') ?? 1)
  const statuses = healthy.texts('http_statuses').map(Number)
  if (fields.group('headers').names.length > 0) {
    remarks.lost(`${fields.place}.headers`, 'health checks cannot have custom headers')
  }
  return {
    ...(!isHttp && { type: type.startsWith('grpc') ? ('grpc' as const) : ('tcp' as const) }),
    ...(isHttp && path !== '/' && { path }),
    // Kong's default is 200 and 302. Ours is 200 to 399.
    ...(isHttp && statuses.length > 0 && !isUsual(statuses) && { statuses }),
    ...(intervalMs !== 10_000 && { interval: formatDuration(Math.min(intervalMs, DAY_MS / 24)) }),
    ...(timeoutMs !== 2_000 && { timeout: formatDuration(timeoutMs) }),
    ...(failures !== 3 && { unhealthyAfter: failures }),
    ...(successes !== 2 && { healthyAfter: Math.max(successes, 1) }),
  }
}

function convertPassiveCheck(fields: Fields): HealthSpec['passive'] {
  const unhealthy = fields.group('unhealthy')
  const failuresInRow = smallestPositive(CHECKS.map((name) => unhealthy.number(name)))
  return failuresInRow === 0 ? undefined : { failuresInRow }
}

/** Returns the smallest number above 0, or 0. */
function smallestPositive(numbers: readonly (number | undefined)[]): number {
  const set = numbers.filter((number) => number !== undefined && number > 0) as readonly number[]
  return set.length === 0 ? 0 : Math.min(...set)
}

function isUsual(statuses: readonly number[]): boolean {
  return statuses.length === 2 && statuses.includes(200) && statuses.includes(302)
}
