import type { DiscoverSpec } from '../../definitions/upstreams/discovery.ts'
import type { CompiledTarget, DiscoveryOptions, ListOptions } from '../types.ts'

const DISCOVERY_HTTP_MS_DEFAULT = 10_000
const DISCOVERY_FILE_MS_DEFAULT = 1_000
const DISCOVERY_TIMEOUT_MS_DEFAULT = 5_000
const DNS_TTL_MS_MIN_DEFAULT = 1_000

/** Returns discovery options with their defaults, or null for an upstream with fixed targets. */
export function compileDiscovery(spec: DiscoverSpec | undefined): DiscoveryOptions | null {
  if (spec === undefined) return null
  const isTls = spec.scheme === 'https'
  const portDefault = spec.port ?? (isTls ? 443 : 80)
  const { dns, http, file, kubernetes } = spec
  if (kubernetes !== undefined) {
    const { namespace, service, port = null } = kubernetes
    return { type: 'kubernetes', isTls, namespace, service, port }
  }
  if (dns !== undefined) {
    return {
      type: 'dns',
      isTls,
      portDefault,
      ttlMsMin: dns.ttlMsMin ?? DNS_TTL_MS_MIN_DEFAULT,
      name: dns.name,
      isService: dns.type === 'srv',
      server: dns.server === undefined ? null : serverOf(dns.server),
      family: dns.family ?? 'any',
    }
  }
  if (http !== undefined) {
    return {
      type: 'http',
      isTls,
      portDefault,
      ttlMsMin: http.intervalMs ?? DISCOVERY_HTTP_MS_DEFAULT,
      url: http.url,
      timeoutMs: http.timeoutMs ?? DISCOVERY_TIMEOUT_MS_DEFAULT,
      list: compileList(http, portDefault),
    }
  }
  return {
    type: 'file',
    isTls,
    portDefault,
    ttlMsMin: file?.intervalMs ?? DISCOVERY_FILE_MS_DEFAULT,
    path: file?.path ?? '',
    list: compileList(file ?? {}, portDefault),
  }
}

function compileList(
  spec: Pick<NonNullable<DiscoverSpec['http']>, 'list' | 'hostField' | 'portField' | 'weightField'>,
  portDefault: number,
): ListOptions {
  return {
    list: namesOf(spec.list ?? ''),
    host: namesOf(spec.hostField ?? 'host'),
    port: namesOf(spec.portField ?? 'port'),
    weight: namesOf(spec.weightField ?? 'weight'),
    portDefault,
  }
}

function namesOf(path: string): readonly string[] {
  return path === '' ? [] : path.split('.')
}

function serverOf(text: string): { readonly host: string; readonly port: number } {
  const at = text.lastIndexOf(':')
  const host = text.slice(0, at).replace(/^\[(.*)\]$/, '$1')
  return { host, port: Number(text.slice(at + 1)) }
}

/**
 * Creates the target for a discovered address. Connections go to `host`, and `name` is its host name for HTTP and TLS.
 */
export function discoveredTarget(
  found: {
    readonly host: string
    readonly port: number
    readonly weight: number
    readonly name: string | null
  },
  isTls: boolean,
): CompiledTarget {
  const { host, port, weight, name } = found
  const scheme = isTls ? 'https' : 'http'
  return {
    origin: `${scheme}://${authorityOf(host, port, isTls)}`,
    isTls,
    host,
    port,
    serverName: name ?? host,
    authority: authorityOf(name ?? host, port, isTls),
    weight,
  }
}

function authorityOf(host: string, port: number, isTls: boolean): string {
  const bracketed = host.includes(':') ? `[${host}]` : host
  return port === (isTls ? 443 : 80) ? bracketed : `${bracketed}:${port}`
}
