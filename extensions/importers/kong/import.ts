import { readable } from './read/placeholders.ts'
import type { ApiErrors } from '#shared/definitions/api-errors.ts'
import type { ApiSpec } from '#shared/definitions/api.ts'
import { sameJson } from '#shared/routing/same-json.ts'
import type { AccessRule } from '#shared/schemas/access-rule.ts'
import { liftDefaults } from '../parts/lift-defaults.ts'
import { shareUpstreams } from '../parts/share-upstreams.ts'
import type { ImportedDefinition, ImportSource } from '../source.ts'
import { Fields, textAt } from './read/fields.ts'
import { readKong, type KongConfig, type KongPlugin, type KongRoute } from './read/entities.ts'
import { Remarks } from '../parts/remarks.ts'
import { Names } from '../parts/names.ts'
import { keyMatchesCertificate } from '#shared/definitions/certificate-checks.ts'
import { buildApis, buildUpstream, type ApiDraft } from './apis.ts'
import { Callers } from './callers.ts'
import { consumerDefinitions, endedConsumers } from './consumers.ts'
import { Extras } from '../parts/extras.ts'
import { nameBuckets } from './limits.ts'
import { linkTokenServers } from './token-urls.ts'
import { TokenServers } from '../parts/token-servers.ts'
import { orderedEntries } from './order.ts'
import { planRoute, type RoutePlan } from './routes.ts'
import { resolvePlugins, runsForStreams } from './scopes.ts'
import { convertTarget, SERVICE_FIELDS } from './targets.ts'
import { isHarmless } from './plugins.ts'
import { formatUrl } from './upstreams.ts'
import { withoutEmpty } from '../parts/values.ts'
import { getOwnMember } from '#shared/text/json.ts'

/** Turns Kong's declarative configuration into definitions. */
export const importKong: ImportSource = (input) => {
  const { options } = input
  const remarks = new Remarks()
  const config = readKong(input, remarks)
  const callers = new Callers(config, endedConsumers(config, remarks), remarks)
  const extras = new Extras()
  const buckets = nameBuckets(config)
  const read = listRoutes(config).flatMap((route) => {
    const target = route.service === null ? null : convertTarget(route.service, config, remarks)
    return planRoute(route, target, { config, callers, extras, buckets, remarks })
  })
  const servers = new TokenServers(extras.apiNames, remarks)
  const plans = linkTokenServers(read, servers, remarks)
  const apis = buildApis(orderedEntries(plans, remarks), extras.apiNames)
  const named = namedUpstreams(plans)
  for (const service of config.services) new Fields(service).reportUnknown(SERVICE_FIELDS, remarks)
  const consumers = consumerDefinitions(config, {
    callers,
    remarks,
    buckets,
    apis: apis.map(({ definition: { name }, plans: own }) => ({
      name,
      drafts: own.map(({ draft }) => draft),
    })),
    servers: servers.definitions.map(({ name }) => name),
    rulesOf: (plugin) => buildAccessRules(plugin, apis),
  })
  const written = apis.map(({ definition, plans: own }) => {
    if (!options.keepErrors) return definition
    // Messages may belong to a route, but errors belong to an API.
    const errors = kongErrors(own.flatMap(({ route }) => resolvePlugins(route, config)))
    return { ...definition, spec: { ...definition.spec, errors } }
  })
  const lifted = options.defaults ? liftDefaults(written) : written
  const definitions: readonly ImportedDefinition[] = [
    ...shareUpstreams(
      options.defaults && options.keepErrors ? withUsualErrors(lifted) : lifted,
      (spec) => named.get(JSON.stringify(spec)) ?? null,
    ),
    ...streamDefinitions(config, remarks),
    ...extras.definitions,
    ...servers.definitions,
    ...consumers,
    ...callers.tokens.definitions,
    ...certificateDefinitions(config, remarks),
  ]
  const losses = remarks.losses.map((loss) => ({ ...loss, text: readable(loss.text) }))
  return { definitions, losses, notes: remarks.notes }
}

/** Puts Kong's default errors into Defaults, which also apply to unmatched requests. APIs keep only the errors that differ. */
function withUsualErrors(
  definitions: readonly ImportedDefinition[],
): readonly ImportedDefinition[] {
  const errors = kongErrors([])
  const defaults = definitions.find(({ kind }) => kind === 'Defaults')
  const others = definitions.flatMap((definition) => {
    if (definition === defaults) return []
    const { errors: own, ...spec } = definition.spec as ApiSpec
    return sameJson(own, errors) ? { ...definition, spec } : definition
  })
  return [{ kind: 'Defaults', name: 'default', spec: { errors, ...defaults?.spec } }, ...others]
}

function listRoutes(config: KongConfig): KongConfig['routes'] {
  return config.routes.filter(
    (route) =>
      isForRequests(route) &&
      (route.service === null || new Fields(route.service).flag('enabled') !== false),
  )
}

/** The upstream names that also exist in the source config. */
function namedUpstreams(plans: readonly RoutePlan[]): ReadonlyMap<string, string> {
  return new Map(
    plans.flatMap((plan) =>
      plan.target?.isNamed === true
        ? [[JSON.stringify(buildUpstream(plan)), plan.target.name]]
        : [],
    ),
  )
}

/** Lists the APIs that a consumer's plugin applies to. Undefined: all. */
function buildAccessRules(
  { service, route }: KongPlugin,
  apis: readonly ApiDraft[],
): readonly AccessRule[] | undefined {
  if (service === null && route === null) return undefined
  return apis.flatMap(({ definition, plans }) => {
    const own = plans.filter(({ route: each }) =>
      route === null ? each.service?.place === service?.place : each.place === route.place,
    )
    if (own.length === 0) return []
    if (own.length === plans.length) return [{ api: definition.name }]
    const paths = definition.spec.routes.flatMap(({ path }, at) =>
      own.some((plan) => plan === plans[at]) ? [path] : [],
    )
    return [{ api: definition.name, routes: [...new Set(paths)] }]
  })
}

/** Kong's own messages. */
const MESSAGES: ApiErrors['messages'] = {
  ACCESS_DENIED: 'You cannot consume this service',
  API_KEY_INVALID: 'Unauthorized',
  API_KEY_MISSING: 'No API key found in request',
  BODY_TOO_LARGE: 'Request size limit exceeded',
  BOT_DENIED: 'Forbidden',
  CREDENTIALS_INVALID: 'Unauthorized',
  CREDENTIALS_MISSING: 'Unauthorized',
  HTTPS_REQUIRED: 'Please use HTTPS protocol',
  NOT_FOUND: 'no Route matched with those values',
  OVER_RATE_LIMIT: 'API rate limit exceeded',
  TOKEN_EXPIRED: 'Unauthorized',
  TOKEN_INVALID: 'Unauthorized',
  TOKEN_MISSING: 'Unauthorized',
  UPSTREAM_TIMEOUT: 'The upstream server is timing out',
  UPSTREAM_UNHEALTHY: 'failure to get a peer from the ring-balancer',
  UPSTREAM_UNREACHABLE: 'An invalid response was received from the upstream server',
}

/** Returns errors in Kong's format: JSON with a `message`. `plugins` are those of a route, and may set messages. */
function kongErrors(plugins: readonly KongPlugin[]): ApiErrors {
  const messages = { ...MESSAGES }
  const statuses: NonNullable<ApiErrors['statuses']> = { HTTPS_REQUIRED: 426 }
  const take = (
    plugin: string,
    code: 'OVER_RATE_LIMIT' | 'ACCESS_DENIED',
    [statusField, messageField]: readonly [string, string],
  ): void => {
    const found = plugins.find(({ name }) => name === plugin)
    if (found === undefined) return
    const fields = new Fields({ place: found.place, value: found.config })
    const [status, message] = [fields.number(statusField), fields.text(messageField)]
    if (status !== undefined && status >= 400 && status < 600) statuses[code] = status
    if (message !== undefined && message !== '') messages[code] = message.replaceAll('{{', '{ {')
  }
  take('rate-limiting', 'OVER_RATE_LIMIT', ['error_code', 'error_message'])
  take('ip-restriction', 'ACCESS_DENIED', ['status', 'message'])
  return { templates: { json: '{"message":{{message}}}' }, statuses, messages }
}

/** Returns the certificates that Kong presents to clients, with their keys. */
function certificateDefinitions(
  config: KongConfig,
  remarks: Remarks,
): readonly ImportedDefinition[] {
  const names = new Names()
  return config.certificates.flatMap((item): ImportedDefinition[] => {
    const fields = new Fields(item)
    const snis = config.snis.filter(({ owner }) => owner.place === item.place)
    const hosts = snis.map(({ value }) => String(value['name']).toLowerCase())
    const [certificate, key] = [readPem(fields, 'cert'), readPem(fields, 'key')]
    if (fields.text('cert_alt') !== undefined) {
      remarks.lost(`${item.place}.cert_alt`, 'a host can have only one certificate')
    }
    const [missing] = fields.missing
    if (missing !== undefined || !keyMatchesCertificate(certificate, key)) {
      const reason =
        missing === undefined ? 'it cannot be read with its key' : `${missing} is not set`
      remarks.lost(item.place, `the certificate for ${hosts.join(', ') || 'no host'}: ${reason}`)
      return []
    }
    const own = hosts.filter((host) => /^(\*\.)?[a-z0-9_.-]+$/.test(host))
    const name = names.allocate(own[0]?.replace(/^\*\./, '') ?? '', 'certificate')
    const spec = { ...withoutEmpty({ hosts: own }), certificate, key }
    return [
      { kind: 'Certificate', name, spec: hosts.includes('*') ? { ...spec, default: true } : spec },
    ]
  })
}

/** Variables often have `\n` in place of line ends. */
function readPem(fields: Fields, name: string): string {
  return `${(fields.text(name) ?? '').replaceAll('\\n', '\n').trim()}\n`
}

const STREAM = /^(tcp|tls|tls_passthrough|udp)$/

/** Whether a route is for HTTP. */
function isForRequests({ value }: KongRoute): boolean {
  const { protocols } = value
  const all = Array.isArray(protocols) ? protocols.map(String) : []
  return all.length === 0 || !all.every((protocol) => STREAM.test(protocol))
}

/** Returns a Stream for each port of the routes for TCP. Where something may have refused connections, the port stays closed. */
function streamDefinitions(config: KongConfig, remarks: Remarks): readonly ImportedDefinition[] {
  const names = new Names()
  return config.routes.flatMap((route): ImportedDefinition[] => {
    if (isForRequests(route)) return []
    const fields = new Fields(route)
    const lose = (text: string): never[] => {
      remarks.lost(route.place, `${text}; its port stays closed`)
      return []
    }
    const protocols = fields.texts('protocols')
    if (protocols.includes('udp')) return lose('UDP streams are not supported')
    if (protocols.includes('tls')) return lose('gateways do not terminate TLS for streams')
    const { sources } = route.value
    if (Array.isArray(sources) && sources.length > 0)
      return lose('a stream cannot be restricted to certain clients')
    const refusing = resolvePlugins(route, config, runsForStreams).find(
      (plugin) => !isHarmless(plugin),
    )
    if (refusing !== undefined) return lose(`streams have no plugins, such as ${refusing.name}`)
    const { destinations } = route.value
    const ports = (Array.isArray(destinations) ? destinations : [])
      .flatMap((each: unknown) => getOwnMember(each, 'port') ?? [])
      .map(Number)
    if (ports.length === 0) return lose('`destinations` specifies no port')
    const service = new Fields(route.service ?? { place: route.place, value: {} })
    if (service.flag('enabled') === false) return []
    const upstream = tcpTargets(service, config)
    if (upstream === null) return lose('its service has no host and port')
    const sni = fields.texts('snis').map((host) => host.toLowerCase())
    remarks.note(`${route.place}: gateways open the port only if --stream-ports includes it`)
    const name = textAt(route.value, 'name') || (service.text('name') ?? '')
    return [...new Set(ports)].map((port) => ({
      kind: 'Stream',
      name: names.allocate(name, 'stream'),
      spec: { port, ...(sni.length > 0 && { sni }), upstream },
    }))
  })
}

function tcpTargets(service: Fields, config: KongConfig): string | object | null {
  const url = URL.parse(service.text('url') ?? '')
  const host = url?.hostname ?? service.text('host') ?? ''
  const port = Number(url?.port) || (service.number('port') ?? 80)
  const named = config.upstreams.find(({ value }) => value['name'] === host)
  const own = config.targets.filter(({ owner }) => owner.place === named?.place)
  const addresses =
    named === undefined ? [`${host}:${port}`] : own.map(({ value }) => String(value['target']))
  const urls = addresses.flatMap((address) => {
    const [, name = '', number = '8000'] = /^(.*?)(?::(\d+))?$/.exec(address) ?? []
    return formatUrl('http', name, Number(number)) === null ? [] : `tcp://${name}:${number}`
  })
  const [first] = urls
  if (first === undefined) return null
  return urls.length === 1 ? first : { targets: urls.map((each) => ({ url: each })) }
}
