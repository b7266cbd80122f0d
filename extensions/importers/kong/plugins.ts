import { isObject } from '#shared/text/json.ts'
import type { PluginSet } from '#shared/registry/schema.ts'
import { pluginIssue } from '../parts/plugin-issue.ts'
import type { RouteDraft } from './draft.ts'
import { Fields, splitNames } from './read/fields.ts'
import {
  readAcl,
  readBasicAuth,
  readBotDetection,
  readIpRestriction,
  readJwt,
  readKeyAuth,
  readMtlsAuth,
  readSizeLimit,
} from './plugins/access.ts'
import {
  optionOfGateway,
  readCache,
  readCors,
  readGrpcWeb,
  readRateLimiting,
  readRedirect,
  readTermination,
} from './plugins/traffic.ts'
import {
  readCorrelationId,
  readPostFunction,
  readRequestTransformer,
  readResponseTransformer,
} from './plugins/transformers.ts'
import { readOAuth } from './oauth.ts'
import { readAiProxy } from './plugins/model.ts'
import type { KongPlugin } from './read/entities.ts'
import type { PluginReader, PluginSite } from './plugin-reader.ts'

const METRICS = 'gateways serve Prometheus metrics on their status port'
const TRACES = 'tracing is a gateway option: --otlp'
const LOGS = 'access logs are a gateway option, and Sinks forward them'

/** Plugins with an equivalent, in the order in which Kong runs them. */
const READERS: Readonly<Record<string, PluginReader>> = {
  cors: readCors,
  'bot-detection': readBotDetection,
  'ip-restriction': readIpRestriction,
  'mtls-auth': readMtlsAuth,
  jwt: readJwt,
  oauth2: readOAuth,
  'key-auth': readKeyAuth,
  'basic-auth': readBasicAuth,
  acl: readAcl,
  'request-size-limiting': readSizeLimit,
  'rate-limiting': readRateLimiting,
  'rate-limiting-advanced': readRateLimiting,
  'request-transformer': readRequestTransformer,
  'request-transformer-advanced': readRequestTransformer,
  'response-transformer': readResponseTransformer,
  'response-transformer-advanced': readResponseTransformer,
  'ai-proxy': readAiProxy,
  'proxy-cache': readCache,
  'correlation-id': readCorrelationId,
  redirect: readRedirect,
  'grpc-web': readGrpcWeb,
  'request-termination': readTermination,
  'post-function': readPostFunction,
  prometheus: optionOfGateway(METRICS),
  'file-log': optionOfGateway(LOGS),
  opentelemetry: optionOfGateway(TRACES),
  zipkin: optionOfGateway(TRACES),
}

/** Plugins without an equivalent that refuse no request. Routes work without them. */
const WITHOUT = new Set(
  splitNames(`
    http-log tcp-log udp-log syslog loggly kafka-log statsd statsd-advanced datadog
    standard-webhooks-log proxy-cache-advanced upstream-timeout
    acme
  `),
)

/** Plugins that only modify requests and responses. */
const CHANGES = new Set(
  splitNames(`
    proxy-cache correlation-id cors grpc-web prometheus file-log opentelemetry zipkin
  `),
)

/** Whether a plugin cannot run for TCP. */
export function isOnlyForHttp(name: string): boolean {
  return !['ip-restriction', 'post-function'].includes(name) && Object.hasOwn(READERS, name)
}

/** Whether a plugin neither refuses requests nor hides anything. A transformer is harmless if it only adds. */
export function isHarmless({ config, name, place }: KongPlugin): boolean {
  if (!isTransformer(name)) return WITHOUT.has(name) || CHANGES.has(name)
  const fields = new Fields({ place, value: config }).ignore('add', 'append', 'dots_in_keys')
  return fields.unknown.every(
    (each) => isObject(config[each]) && fields.group(each).unknown.length === 0,
  )
}

function isTransformer(name: string): boolean {
  return /^(request|response)-transformer(-advanced)?$/.test(name)
}

/** Records the effect of one plugin in a route's draft. An unsupported setting that may have restricted access closes the route. */
export function readPlugin(draft: RouteDraft, site: PluginSite): void {
  const { plugin, remarks } = site
  const { name, place } = plugin
  const reader = Object.hasOwn(READERS, name) ? READERS[name] : undefined
  if (reader === undefined) {
    remarks.lost(place, describeLoss(plugin))
    if (!isHarmless(plugin)) draft.closedBy ??= `the plugin ${name}`
    return
  }
  const config = new Fields({ place: `${place}.config`, value: plugin.config })
  const before = { ...draft.plugins }
  reader(config, draft, site)
  const fault = findFault(name, config) ?? dropInvalid(draft.plugins, before)
  if (fault === null) return
  // A transformer has closed the route itself where a missing value would reveal something.
  const isHandled = isTransformer(name) && config.unknown.length === 0
  if (isHandled || isHarmless(plugin)) return remarks.lost(place, fault)
  remarks.lost(place, `${fault}; the paths respond with 503 until you decide`)
  draft.closedBy ??= `a part of the plugin ${name}`
}

function findFault(
  name: string,
  { missing: [missing], unknown: [unknown] }: Fields,
): string | null {
  if (missing !== undefined) return `${name} needs ${missing}, which is not set`
  if (unknown === undefined) return null
  return `${name} has the field "${unknown}", which the importer does not support`
}

/** Removes a new plugin whose options a node would refuse, and returns why. Null: all are valid. */
function dropInvalid(plugins: PluginSet, before: PluginSet): string | null {
  for (const name of Object.keys(plugins)) {
    // A redirect may get its address from a later plugin. The import checks replies at its end.
    if (plugins[name] === before[name] || name === 'reply') continue
    const issue = pluginIssue(name, plugins[name])
    if (issue === null) continue
    delete plugins[name]
    return issue
  }
  return null
}

function describeLoss(plugin: KongPlugin): string {
  const { name } = plugin
  if (isHarmless(plugin)) return `${name} has no counterpart; requests pass without it`
  return `${name} has no counterpart, and may have refused requests or hidden data: the paths respond with 503 until you decide`
}
