import type { DiscoverSpec } from '../../definitions/upstreams/discovery.ts'
import { findMember } from '../../definitions/spec-member.ts'
import { discoveryProviders } from '../../definitions/upstreams/discovery-providers.ts'
import type { CompiledTarget, DiscoveryOptions } from '../types.ts'
import { SERVICE_PROVIDER } from '../../definitions/service-identity.ts'

/** Returns discovery options with their defaults, or null for an upstream with fixed targets. */
export function compileDiscovery(spec: DiscoverSpec | undefined): DiscoveryOptions | null {
  if (spec === undefined) return null
  const found = findMember(discoveryProviders(), spec)
  const isTls = spec.scheme === 'https' || found?.name === SERVICE_PROVIDER
  const portDefault = spec.port ?? (isTls ? 443 : 80)
  const timing = found?.member.timingOptions ?? []
  const source = JSON.stringify([found?.name, found?.options, portDefault], (name, value) =>
    timing.includes(name) ? undefined : value,
  )
  return {
    provider: found?.name ?? '',
    options: found?.options,
    source,
    isTls,
    portDefault,
    hasTrustedNames: found?.member.hasTrustedNames?.(found.options) ?? false,
  }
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
    readonly zone?: string | undefined
    readonly isBackup?: boolean | undefined
  },
  isTls: boolean,
): CompiledTarget {
  const { host, port, weight, name, zone, isBackup } = found
  const scheme = isTls ? 'https' : 'http'
  return {
    origin: `${scheme}://${formatAuthority(host, port, isTls)}`,
    isTls,
    host,
    port,
    serverName: name ?? host,
    authority: formatAuthority(name ?? host, port, isTls),
    weight,
    zone,
    isBackup,
  }
}

function formatAuthority(host: string, port: number, isTls: boolean): string {
  const bracketed = host.includes(':') ? `[${host}]` : host
  return port === (isTls ? 443 : 80) ? bracketed : `${bracketed}:${port}`
}
