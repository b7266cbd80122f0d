import { addressLists, cacheFor, convertCors, parseSeconds, apiLimit } from '../common-plugins.ts'
import { parseExpiry } from '../classic/classic.ts'
import type { EndpointContext } from '../classic/classic-endpoints.ts'
import { certificatePlugins } from '../callers/certificates.ts'
import type { Context } from '../context.ts'
import { sizeEffect } from '../effects.ts'
import type { Field } from '../field.ts'
import type { Effect, Plugins, Target, TykApi, TykVersion, VersionChoice } from '../model.ts'
import { oasEndpoints, oasHeaders } from './oas-endpoints.ts'
import { oasLogin } from './oas-login.ts'
import { withEffects } from '../routes/route-settings.ts'
import { lostDiscovery, NOWHERE, reportedTarget } from '../targets.ts'
import { Refusals } from '../refusals.ts'

/** Reads a definition in the form of an OpenAPI document. `base`: the definition that it is a version of. */
export function oasApi(field: Field, context: Context, base: Field = field): TykApi {
  const tyk = field.at('x-tyk-api-gateway')
  const [server, global] = [tyk.at('server'), tyk.at('middleware', 'global')]
  const refusals = new Refusals(context.remarks)
  reportPlugins(tyk, context, refusals)
  const login = refusals.or(oasLogin(field, context), { type: 'none' })
  const clients = server.at('clientCertificates')
  const hasLogin = server.at('authentication', 'enabled').isOn
  const certificates = clients.at('enabled').isOn
    ? refusals.or(certificatePlugins(clients.at('allowlist'), { hasLogin }, context), {})
    : {}
  const target =
    context.loops.target(tyk.at('upstream', 'url').text, field) ??
    refusals.or(oasTarget(tyk.at('upstream'), context), NOWHERE)
  const listen = base.at('x-tyk-api-gateway', 'server', 'listenPath')
  const listenPath = listen.at('value').text || '/'
  const cache = global.at('cache')
  const { reading } = context.settings
  const ignoresCase = reading.ignoresCase || global.at('ignoreCase', 'enabled').isOn
  const place: EndpointContext = {
    listenPath,
    strips: listen.at('strip').isOn,
    targetPath: target.path,
    reading: { ...reading, ignoresCase },
    context,
    cache: {
      seconds: cache.at('enabled').isOn ? cache.at('timeout').number || 60 : 0,
      headers: cache.at('cacheByHeaders').texts,
      codes: cache.at('cacheResponseCodes'),
    },
    definition: field,
    processors: new Map(),
  }
  const version: TykVersion = {
    name: '',
    endsAt: parseExpiry(tyk.at('info', 'expiration').text),
    target: null,
    plugins: {},
    endpoints: oasEndpoints(field, place, refusals),
  }
  return {
    id: tyk.at('info', 'id').text,
    name: tyk.at('info', 'name').text || field.at('info', 'title').text,
    listenPath,
    stripsListenPath: place.strips,
    host: convertHost(server.at('customDomain')),
    groups: context.groupsOf(field),
    target,
    login,
    plugins: { ...commonPlugins(tyk, place), ...certificates },
    versions: [version],
    choice: null,
    refusals: refusals.all,
  }
}

function convertHost(domain: Field): string {
  return domain.at('enabled').value === false ? '' : domain.at('name').text || domain.text
}

const GLOBAL_PLUGINS = ['prePlugin', 'postAuthenticationPlugin', 'postPlugin', 'responsePlugin']

/** Members that are read here, or that do not restrict access. */
const KNOWN = {
  server: `
    listenPath slug authentication clientCertificates gatewayTags customDomain detailedActivityLogs detailedTracing
    eventHandlers contextVariables ipAccessControl batchProcessing port protocol`,
  global: `
    prePlugin prePlugins postAuthenticationPlugin postAuthenticationPlugins postPlugin postPlugins responsePlugin
    responsePlugins pluginConfig cors cache transformRequestHeaders transformResponseHeaders contextVariables ignoreCase
    trafficLogs requestSizeLimit skipRateLimit skipQuota skipQuotaReset`,
}

/** Reports custom plugins and unsupported settings. */
function reportPlugins(tyk: Field, { remarks }: Context, refusals: Refusals): void {
  const [server, global] = [tyk.at('server'), tyk.at('middleware', 'global')]
  const pluginsIn = (name: string): readonly Field[] =>
    [...global.at(name, 'plugins').items, ...global.at(`${name}s`).items].filter(
      (each) => each.at('enabled').isOn,
    )
  for (const name of GLOBAL_PLUGINS) {
    for (const each of pluginsIn(name))
      refusals.add(each, `the plugin ${each.at('functionName').text}`)
  }
  const bundle = global.at('pluginConfig', 'bundle')
  if (bundle.at('enabled').isOn) refusals.add(bundle, `the bundle ${bundle.at('path').text}`)
  for (const [part, names] of [
    [server, KNOWN.server],
    [global, KNOWN.global],
  ] as const) {
    for (const [name, field] of part.members) {
      const isOff = field.isEmpty || field.at('enabled').value === false
      if (!names.split(/\s+/).includes(name) && !isOff)
        refusals.add(field, `${name}, which is not supported,`)
    }
  }
  const lost = (field: Field, text: string): void => {
    if (field.at('enabled').isOn) remarks.lost(field, text)
  }
  lost(server.at('batchProcessing'), 'batch requests are not supported')
  const upstream = tyk.at('upstream')
  const pinning = upstream.at('certificatePinning')
  const isUnverified = upstream.at('tlsTransport', 'insecureSkipVerify').isOn
  if (pinning.at('enabled').isOn && isUnverified) refusals.add(pinning, 'public key pinning')
  lost(upstream.at('mutualTLS'), 'write upstream.tls.clientCertificate')
  lost(pinning, 'write upstream.tls.ca: the keys of targets are not pinned')
  lost(upstream.at('authentication'), 'the gateway does not authenticate to the target')
}

function oasTarget(upstream: Field, { remarks }: Context): Target | string {
  const discovery = upstream.at('serviceDiscovery')
  if (discovery.at('enabled').isOn) return lostDiscovery(discovery, remarks)
  const balancing = upstream.at('loadBalancing')
  const targets = balancing.at('enabled').isOn ? balancing.at('targets').items : []
  const urls = targets.map((each) => ({
    url: each.at('url').text,
    weight: each.at('weight').number,
  }))
  const keepsHost = upstream.at('preserveHostHeader', 'enabled').isOn
  const isUnverified = upstream.at('tlsTransport', 'insecureSkipVerify').isOn
  const field = urls.length === 0 ? upstream.at('url') : balancing
  const given = urls.length === 0 ? [{ url: field.text, weight: 1 }] : urls
  return reportedTarget(field, { urls: given, keepsHost, isUnverified }, remarks)
}

function commonPlugins(tyk: Field, { cache, context }: EndpointContext): Plugins {
  const { remarks } = context
  const global = tyk.at('middleware', 'global')
  const access = tyk.at('server', 'ipAccessControl')
  const limit = tyk.at('upstream', 'rateLimit')
  const isOn = (name: string): boolean => global.at(name, 'enabled').isOn
  const headers = (part: 'request' | 'response', name: string): Effect | null =>
    isOn(name) ? oasHeaders(part, global.at(name), context) : null
  const effects = [
    headers('request', 'transformRequestHeaders'),
    headers('response', 'transformResponseHeaders'),
    isOn('requestSizeLimit') ? sizeEffect(global.at('requestSizeLimit', 'value')) : null,
  ]
  const plugins: Plugins = {
    ...(access.at('enabled').isOn && addressLists(access.at('allow'), access.at('block'), remarks)),
    ...(isOn('cors') && convertCors((name) => global.at('cors', camelCase(name)), remarks)),
    ...(limit.at('enabled').isOn &&
      apiLimit(limit.at('rate').number, parseSeconds(limit.at('per')))),
    ...(isOn('cache') && global.at('cache', 'cacheAllSafeRequests').isOn && cacheFor(cache)),
  }
  return withEffects(plugins, effects)
}

function camelCase(name: string): string {
  return name.replaceAll(/_([a-z])/g, (_, letter: string) => letter.toUpperCase())
}

/** Other definitions that are versions of this one. */
export type VersionIds = {
  readonly choice: VersionChoice
  /** The name of each version, and the id of its definition. */
  readonly versions: readonly (readonly [name: string, id: string])[]
}

/** Returns the versions of an API whose versions are definitions of their own. Null: it has none. */
export function oasVersions(field: Field): VersionIds | null {
  const [info, versioning] = [
    field.at('x-tyk-api-gateway', 'info'),
    field.at('x-tyk-api-gateway', 'info', 'versioning'),
  ]
  if (!versioning.at('enabled').isOn) return null
  const own = [versioning.at('name').text, info.at('id').text] as const
  const others = versioning
    .at('versions')
    .items.map((each) => [each.at('name').text, each.at('id').text] as const)
  const usual = versioning.at('default').text
  return {
    choice: {
      location: LOCATIONS[versioning.at('location').text] ?? 'header',
      key: versioning.at('key').text,
      defaultVersion: usual === 'self' ? own[0] : usual,
      fallsBack: versioning.at('fallbackToDefault').isOn,
      isStripped: versioning.at('stripVersioningData').isOn,
    },
    versions: [...(own[0] === '' ? [] : [own]), ...others],
  }
}

const LOCATIONS: Readonly<Record<string, VersionChoice['location']>> = {
  header: 'header',
  'url-param': 'query',
  url: 'path',
}
