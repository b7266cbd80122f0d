import { catalog } from '../../registry/catalog.ts'
import { isCustomKind } from '../../registry/custom-kinds.ts'
import { findReferences } from '../../registry/sections.ts'
import { certificateIssuers } from '../../definitions/certificate-issuers.ts'
import type { QuotaSpec } from '../../schemas/quota.ts'
import { kindRules, type DefinitionInput } from '../../definitions/kinds.ts'
import { findMember } from '../../definitions/spec-member.ts'
import { discoveryProviders } from '../../definitions/upstreams/discovery-providers.ts'
import {
  listUpstreamLocations,
  placesOfStream,
} from '../../definitions/upstreams/upstream-locations.ts'
import type { UpstreamSpec } from '../../definitions/upstreams/upstream.ts'
import { SERVICE_PROVIDER } from '../../definitions/service-identity.ts'

/** A place where a definition makes a gateway or a node connect to something. */
export type NamedTarget = { readonly path: string } & (
  | { readonly type: 'url'; readonly url: string }
  /** The gateway authenticates to this host as itself. */
  | { readonly type: 'peer'; readonly url: string }
  /** The gateway uses the credentials of its machine, which all teams have in common. */
  | { readonly type: 'own-credentials' }
  | { readonly type: 'upstream'; readonly name: string }
  /** A server or a file lists the targets. */
  | { readonly type: 'discovered' }
)

/** Lists everything that a definition connects to. Paths begin at the definition. Calls to internal APIs open no connection. */
export function namedTargets({ kind, spec }: DefinitionInput): readonly NamedTarget[] {
  if (kind === 'Upstream') return ofUpstream(spec, 'spec')
  if (kind === 'Stream')
    return placesOfStream(spec).flatMap(({ path, upstream }) =>
      ofUpstream(upstream, `spec.${path}`),
    )
  if (kind === 'Defaults') return ofPlugins(spec.plugins, 'spec.plugins')
  if (kind === 'Plan' || kind === 'Consumer') return ofQuotas(spec.quotas, 'spec')
  if (kind === 'Certificate') {
    const issuer = findMember(certificateIssuers(), spec)
    const urls = issuer?.member.urls(issuer.options) ?? []
    return urls.flatMap(({ url, path }) => ofUrl(url, `spec.${issuer?.name}.${path}`))
  }
  if (kind !== 'Api') {
    const targets = kindRules()
      .get(kind)
      ?.targets?.(spec as never) // The rules of a kind accept its spec.
    if (targets === undefined && isCustomKind(kind)) return urlsIn(spec, 'spec')
    return (targets ?? []).flatMap(({ url, path, isAsGateway }) =>
      isAsGateway ? [{ type: 'own-credentials', path } as const] : ofUrl(url, path),
    )
  }
  return [
    ...ofUpstream(spec.upstream, 'spec.upstream'),
    ...ofPlugins(spec.plugins, 'spec.plugins'),
    ...spec.routes.flatMap((route, at) => [
      ...listUpstreamLocations(route).flatMap(({ path, upstream }) =>
        ofUpstream(upstream, `spec.routes.${at}.${path}`),
      ),
      ...ofPlugins(route.plugins, `spec.routes.${at}.plugins`),
    ]),
  ]
}

function ofUrl(url: string | undefined, path: string): readonly NamedTarget[] {
  return url === undefined ? [] : [{ type: 'url', path, url }]
}

function ofUpstream(
  upstream: string | UpstreamSpec | undefined,
  path: string,
): readonly NamedTarget[] {
  if (typeof upstream === 'string') return [{ type: 'upstream', path, name: upstream }]
  const { discover, health, targets = [] } = upstream ?? {}
  const urls = targets.map(({ url }, at) => ({ url, path: `${path}.targets.${at}.url` }))
  const peers: NamedTarget[] = []
  if (discover !== undefined) {
    const { port, scheme = 'http' } = discover
    const found = findMember(discoveryProviders(), discover)
    const host = found?.member.host?.(found.options)
    if (!found || !host) return [{ type: 'discovered', path: `${path}.discover` }]
    const url = `${scheme}://${host.name}:${port ?? ''}`
    const place = `${path}.discover.${found.name}${host.path && `.${host.path}`}`
    if (found.name === SERVICE_PROVIDER) peers.push({ type: 'peer', url, path: place })
    else urls.push({ url, path: place })
  }
  const port = health?.active?.port
  const checked = (port === undefined ? [] : urls).map(({ url }) => ({
    url: `tcp://${URL.parse(url)?.hostname}:${port}`,
    path: `${path}.health.active.port`,
  }))
  return [...peers, ...[...urls, ...checked].map((each) => ({ type: 'url', ...each }) as const)]
}

function ofQuotas(quotas: readonly QuotaSpec[] | undefined, path: string): readonly NamedTarget[] {
  return (quotas ?? []).flatMap(({ alerts }, at) =>
    ofUrl(alerts?.url, `${path}.quotas.${at}.alerts.url`),
  )
}

function ofPlugins(plugins: object | undefined, at: string): readonly NamedTarget[] {
  return Object.entries(plugins ?? {}).flatMap(([name, options]: [string, unknown]) => {
    const base = `${at}.${name}`
    const { urls, upstreams = [] } = findReferences(name, options)
    return [
      ...(urls === undefined && catalog().custom.includes(name) ? urlsIn(options, base) : []),
      ...(urls ?? []).flatMap(({ path, url }) => ofUrl(url, `${base}.${path}`)),
      ...upstreams.flatMap(({ path, upstream }) => ofUpstream(upstream, `${base}.${path}`)),
    ]
  })
}

/** An operator's plugin or kind that does not list its targets may connect to any URL in its options or `spec`. */
function urlsIn(value: unknown, path: string): readonly NamedTarget[] {
  if (typeof value === 'string')
    return URL.parse(value)?.hostname || value.startsWith('unix:') ? ofUrl(value, path) : []
  return Object.entries(value ?? {}).flatMap(([key, member]) => urlsIn(member, `${path}.${key}`))
}
