import { withPart } from '#shared/definitions/embedded/foreign-documents.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { findGatewaySecretUses } from '#shared/definitions/secrets/secret-uses.ts'
import { findMember } from '#shared/definitions/spec-member.ts'
import { discoveryProviders } from '#shared/definitions/upstreams/discovery-providers.ts'
import { listUpstreamLocations } from '#shared/definitions/upstreams/upstream-locations.ts'
import type { UpstreamSpec } from '#shared/definitions/upstreams/upstream.ts'

/**
 * Returns definitions that work without a cluster and a network. Upstreams lose their discovery, their active health checks and their
 * certificates. Secrets whose values are not in the files get placeholders.
 */
export function toOfflineConfig(
  definitions: readonly DefinitionInput[],
): readonly DefinitionInput[] {
  const missing = listMissingSecrets(definitions).map(
    (name) => ({ kind: 'Secret', name, spec: {} }) satisfies DefinitionInput,
  )
  return [...definitions, ...missing].map(toOfflineDefinition)
}

/** Returns the names of the Secrets that gateways need, but that are not among the definitions. */
export function listMissingSecrets(definitions: readonly DefinitionInput[]): readonly string[] {
  const known = new Set(definitions.flatMap(({ kind, name }) => (kind === 'Secret' ? name : [])))
  const used = new Set(definitions.flatMap(findGatewaySecretUses).map(({ secret }) => secret))
  return [...used.difference(known)]
}

function toOfflineDefinition(definition: DefinitionInput): DefinitionInput {
  const { kind, name, spec } = definition
  if (kind === 'Upstream') return { ...definition, spec: toOfflineUpstream(spec, name) }
  if (kind === 'Secret' && typeof spec.value !== 'string') {
    // Long enough for a signing key.
    return {
      ...definition,
      spec: { ...spec, from: undefined, value: `placeholder-value-of-the-secret-${name}` },
    }
  }
  if (kind !== 'Api') return definition
  const inRoutes = spec.routes.flatMap((route, at) =>
    listUpstreamLocations(route).map(({ path, upstream }) => ({
      path: `routes.${at}.${path}`,
      upstream,
    })),
  )
  let offline: unknown = definition
  for (const { path, upstream } of [{ path: 'upstream', upstream: spec.upstream }, ...inRoutes]) {
    if (typeof upstream === 'object')
      offline = withPart(offline, ['spec', ...path.split('.')], toOfflineUpstream(upstream, name))
  }
  return offline as DefinitionInput // Only upstreams were replaced, by others.
}

function toOfflineUpstream(spec: UpstreamSpec, owner: string): UpstreamSpec {
  const { discover, health, tls, proxyProtocol: _, ...rest } = spec
  if (rest.api !== undefined) return spec
  const provider = findMember(discoveryProviders(), discover)
  const host = provider?.member.host?.(provider.options)?.name ?? owner
  const url = `${discover?.scheme ?? 'http'}://${host}${discover?.port === undefined ? '' : `:${discover.port}`}`
  const listed = rest.targets ?? []
  const targets =
    discover === undefined ? listed : [{ url }, ...listed.filter(({ backup }) => backup)]
  return {
    ...rest,
    targets,
    tls: { serverName: tls?.serverName, verify: false },
    ...(health?.passive !== undefined && { health: { passive: health.passive } }),
  }
}
