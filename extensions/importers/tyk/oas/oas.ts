import { addressLists, cacheFor, corsOf, isLimit, limitOf, secondsOf } from '../common-plugins.ts'
import { endOf, NO_LOGIN, NOWHERE, reportedTarget } from '../classic/classic.ts'
import type { EndpointContext } from '../classic/classic-endpoints.ts'
import { certificatePlugins } from '../callers/certificates.ts'
import type { Context } from '../context.ts'
import { sizeEffect } from '../effects.ts'
import type { Field } from '../field.ts'
import type { Effect, Plugins, Target, TykApi, TykVersion, VersionChoice } from '../model.ts'
import { oasEndpoints, oasHeaders } from './oas-endpoints.ts'
import { oasLogin } from './oas-login.ts'
import { withPlugins } from '../routes/route-settings.ts'

/** Reads a definition in the form of an OpenAPI document. `base`: the definition that it is a version of. */
export function oasApi(field: Field, context: Context, base: Field = field): TykApi {
  const tyk = field.at('x-tyk-api-gateway')
  const [server, global] = [tyk.at('server'), tyk.at('middleware', 'global')]
  const refusals: string[] = []
  const refuse = (at: Field, what: string): void => {
    context.remarks.lost(
      at,
      `${what} may have refused requests or hidden data. The API responds with 503 until you replace it`,
    )
    refusals.push(what)
  }
  reportPlugins(tyk, context, refuse)
  const login = oasLogin(field, context)
  if (typeof login === 'string') refusals.push(login)
  const clients = server.at('clientCertificates')
  const certificates = clients.at('enabled').isOn
    ? certificatePlugins(
        clients.at('allowlist'),
        { hasLogin: server.at('authentication', 'enabled').isOn },
        context,
      )
    : {}
  if (typeof certificates === 'string') refusals.push(certificates)
  const target =
    context.loops.target(tyk.at('upstream', 'url').text, field) ??
    oasTarget(tyk.at('upstream'), context)
  if (typeof target === 'string') refusals.push(target)
  const found = typeof target === 'string' ? NOWHERE : target
  const listen = base.at('x-tyk-api-gateway', 'server', 'listenPath')
  const listenPath = listen.at('value').text || '/'
  const cache = global.at('cache')
  const { reading } = context.settings
  const ignoresCase = reading.ignoresCase || global.at('ignoreCase', 'enabled').isOn
  const place: EndpointContext = {
    listenPath,
    strips: listen.at('strip').isOn,
    targetPath: found.path,
    reading: { ...reading, ignoresCase },
    context,
    cacheSeconds: cache.at('enabled').isOn ? cache.at('timeout').number || 60 : 0,
    cacheHeaders: cache.at('cacheByHeaders').texts,
    cacheCodes: cache.at('cacheResponseCodes'),
    definition: field,
    processors: new Map(),
  }
  const version: TykVersion = {
    name: '',
    endsAt: endOf(tyk.at('info', 'expiration').text),
    target: null,
    plugins: {},
    endpoints: oasEndpoints(field, place, refuse),
  }
  return {
    id: tyk.at('info', 'id').text,
    name: tyk.at('info', 'name').text || field.at('info', 'title').text,
    listenPath,
    stripsListenPath: place.strips,
    host: hostOf(server.at('customDomain')),
    target: found,
    login: typeof login === 'string' ? NO_LOGIN : login,
    plugins: {
      ...commonPlugins(tyk, context),
      ...(typeof certificates !== 'string' && certificates),
    },
    reading: place.reading,
    versions: [version],
    choice: null,
    refusals,
  }
}

function hostOf(domain: Field): string {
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
function reportPlugins(
  tyk: Field,
  { remarks, settings }: Context,
  refuse: (field: Field, what: string) => void,
): void {
  const [server, global] = [tyk.at('server'), tyk.at('middleware', 'global')]
  const pluginsIn = (name: string): readonly Field[] =>
    [...global.at(name, 'plugins').items, ...global.at(`${name}s`).items].filter(
      (each) => each.at('enabled').isOn,
    )
  for (const name of GLOBAL_PLUGINS) {
    for (const each of pluginsIn(name)) refuse(each, `the plugin ${each.at('functionName').text}`)
  }
  const bundle = global.at('pluginConfig', 'bundle')
  if (bundle.at('enabled').isOn) refuse(bundle, `the bundle ${bundle.at('path').text}`)
  for (const [part, names] of [
    [server, KNOWN.server],
    [global, KNOWN.global],
  ] as const) {
    for (const [name, field] of part.members) {
      const isOff = field.isEmpty || field.at('enabled').value === false
      if (!names.split(/\s+/).includes(name) && !isOff)
        refuse(field, `${name}, which is not supported,`)
    }
  }
  const lost = (field: Field, text: string): void => {
    if (field.at('enabled').isOn) remarks.lost(field, text)
  }
  const tags = 'every gateway serves the API. If tags were only labels, import tyk.conf too'
  if (settings.mayBeSegmented) lost(server.at('gatewayTags'), tags)
  lost(server.at('batchProcessing'), 'batch requests are not supported')
  const upstream = tyk.at('upstream')
  const pinning = upstream.at('certificatePinning')
  const isUnverified = upstream.at('tlsTransport', 'insecureSkipVerify').isOn
  if (pinning.at('enabled').isOn && isUnverified) refuse(pinning, 'public key pinning')
  lost(upstream.at('mutualTLS'), 'write upstream.tls.clientCertificate')
  lost(pinning, 'write upstream.tls.ca: the keys of targets are not pinned')
  lost(upstream.at('authentication'), 'the gateway does not authenticate to the target')
}

function oasTarget(upstream: Field, { remarks }: Context): Target | string {
  const discovery = upstream.at('serviceDiscovery')
  if (discovery.at('enabled').isOn) {
    remarks.lost(
      discovery,
      'see upstream.discover. The API responds with 503 until it has a target',
    )
    return 'service discovery'
  }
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

function commonPlugins(tyk: Field, context: Context): Plugins {
  const global = tyk.at('middleware', 'global')
  const access = tyk.at('server', 'ipAccessControl')
  const hasLists = access.at('enabled').isOn
  const limit = tyk.at('upstream', 'rateLimit')
  const [rate, per] = [limit.at('rate').number, secondsOf(limit.at('per'))]
  const limits = [{ ...limitOf('api', rate, per), by: 'api' as const }]
  const cache = global.at('cache')
  const cors = global.at('cors')
  const size = global.at('requestSizeLimit')
  const isOn = (name: string): boolean => global.at(name, 'enabled').isOn
  const effects: readonly (Effect | null)[] = [
    isOn('transformRequestHeaders')
      ? oasHeaders('request', global.at('transformRequestHeaders'), context)
      : null,
    isOn('transformResponseHeaders')
      ? oasHeaders('response', global.at('transformResponseHeaders'), context)
      : null,
    isOn('requestSizeLimit') && size.at('value').number > 0
      ? sizeEffect(size.at('value').number)
      : null,
  ]
  const isCached = cache.at('enabled').isOn && cache.at('cacheAllSafeRequests').isOn
  const plugins: Plugins = {
    ...addressLists(
      hasLists ? access.at('allow') : null,
      hasLists ? access.at('block') : null,
      context.remarks,
    ),
    ...(isOn('cors') ? corsOf((name) => cors.at(camelCase(name)), context.remarks) : {}),
    ...(limit.at('enabled').isOn && isLimit(rate, per) ? { 'rate-limit': { limits } } : {}),
    ...(isCached
      ? cacheFor(
          cache.at('timeout').number || 60,
          cache.at('cacheByHeaders').texts,
          cache.at('cacheResponseCodes'),
        )
      : {}),
  }
  return effects.reduce<Plugins>(
    (all, effect) => (effect?.type === 'plugins' ? withPlugins(all, effect.plugins) : all),
    plugins,
  )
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
