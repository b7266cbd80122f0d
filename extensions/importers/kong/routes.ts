import type { RouteSpec } from '#shared/definitions/api.ts'
import type { PatternSpec } from '#shared/schemas/pattern.ts'
import { compileRegex, quoteRegex } from '#shared/routing/compile/regex.ts'
import type { Callers } from './callers.ts'
import type { Extras } from '../parts/extras.ts'
import { collectedBodies } from '../parts/collected-bodies.ts'
import { toRedirect } from '../parts/redirect.ts'
import { newDraft, queryEdits, scriptFor, type RouteDraft } from './draft.ts'
import { readExpression } from './read/expression.ts'
import { Fields, splitNames } from './read/fields.ts'
import { finishLogins, withoutLogin } from './login.ts'
import {
  ANY_PATH,
  literalBefore,
  parameterNames,
  convertPath,
  readPath,
  rewriteTo,
  type KongPath,
  type PathRule,
} from './paths.ts'
import { beforeMissing, missingIn } from './read/placeholders.ts'
import { readPlugin } from './plugins.ts'
import { keepsWholePath } from './plugins/traffic.ts'
import type { KongConfig, KongRoute } from './read/entities.ts'
import type { Remarks } from '../parts/remarks.ts'
import { resolvePlugins } from './scopes.ts'
import type { ServiceTarget } from './targets.ts'

/** A converted Kong route: its precedence and its behavior. */
export type RoutePlan = {
  readonly route: KongRoute
  readonly target: ServiceTarget | null
  readonly draft: RouteDraft
  /** In lower case. `*` stands for any host. */
  readonly hosts: readonly string[]
  readonly paths: readonly KongPath[]
  readonly methods: readonly string[]
  readonly headers: NonNullable<RouteSpec['headers']>
  readonly rule: PathRule
  /** The target gets the Host of the client. */
  readonly keepsHost: boolean
  /** Kong compares these numbers of two routes in order. The larger one wins. */
  readonly rank: readonly number[]
}

type Parts = {
  readonly config: KongConfig
  readonly callers: Callers
  readonly extras: Extras
  readonly buckets: ReadonlyMap<string, string>
  readonly remarks: Remarks
}

const CLOSED: PathRule = { isStripped: false, base: '', hasFinalSlash: false }

/** Reads a route for HTTP. `target` is that of its service; null: it has none. */
export function planRoute(
  route: KongRoute,
  target: ServiceTarget | { readonly fault: string } | null,
  parts: Parts,
): readonly RoutePlan[] {
  const { config, callers, remarks } = parts
  const fields = new Fields(route)
  const draft = newDraft()
  const isFaulty = target !== null && 'fault' in target
  if (isFaulty) {
    remarks.lost(route.service?.place ?? route.place, `the service has no target: ${target.fault}`)
    draft.closedBy = 'the target of the service'
  }
  const read = convertPaths(fields, config, draft, remarks)
  const usable = isFaulty ? null : target
  const plugins = resolvePlugins(route, config)
  const given = {
    isStripped: fields.flag('strip_path') !== false && !plugins.some(keepsWholePath),
    base: usable?.base ?? '',
    hasFinalSlash: usable?.hasFinalSlash === true,
  }
  const paths = read.map((path) => closedUnlessKnown(path, given, draft, route.place, remarks))
  const [firstPath = ANY_PATH] = paths
  const pathNames = paths.length === 1 ? parameterNames(firstPath) : new Set<string>()
  for (const plugin of plugins) {
    readPlugin(draft, { ...parts, plugin, place: plugin.place, pathNames })
  }
  finishEdits(draft, { paths, place: route.place }, remarks)
  requireHttps(fields, draft, remarks)
  finishLogins(draft, callers, remarks)
  Object.assign(draft.plugins, scriptFor(draft))
  if (usable === null && draft.plugins.reply === undefined && draft.internal === null) {
    if (!isFaulty) remarks.lost(route.place, 'the route has no service')
    draft.closedBy ??= 'the service of the route'
  }
  const { lost, ...conditions } = convertConditions(fields, draft, remarks)
  const [missing] = fields.missing
  if (missing !== undefined) {
    remarks.lost(route.place, `${missing} is not set; the route responds with 503`)
    draft.closedBy ??= missing
  }
  const keepsHost = fields.flag('preserve_host') === true
  const isBuffered = fields.flag('request_buffering') !== false && draft.closedBy === null
  // Kong does not collect the bodies of gRPC calls.
  if (isBuffered && usable !== null && usable.upstream.protocol !== 'http2')
    Object.assign(draft.plugins, collectedBodies(remarks))
  fields.reportUnknown(OTHER_FIELDS, remarks)
  // A closed path needs no target, so a single prefix is enough.
  const rule = draft.closedBy === null ? given : CLOSED
  const plan = { ...conditions, route, target: usable, draft, paths, rule, keepsHost }
  const isOnlyLost = conditions.hosts.includes('*') && lost.length > 0
  return [
    ...(isOnlyLost ? [] : withPreflight(plan)),
    ...lost.map((regex) => closedHost(plan, regex)),
  ]
}

/** Combines the edits that several plugins have recorded. */
function finishEdits(
  draft: RouteDraft,
  { paths, place }: { readonly paths: readonly KongPath[]; readonly place: string },
  remarks: Remarks,
): void {
  const { plugins, response, uri } = draft
  if (
    draft.computed.some(({ field }) => field === 'querystring') &&
    queryEdits(draft.query) !== undefined
  ) {
    remarks.lost(
      place,
      'a script and `rewrite` cannot both change the query; the route responds with 503',
    )
    draft.closedBy ??= 'the query for the target'
  }
  const redirect = toRedirect(plugins.reply?.status ?? 0, {
    ...response.add,
    ...response.default,
    ...response.set,
  })
  if (redirect !== null && plugins.reply?.redirect === undefined) {
    plugins.reply = { status: redirect.status, redirect: redirect.redirect }
    for (const values of [response.add, response.default, response.set]) {
      for (const name of Object.keys(values))
        if (name.toLowerCase() === 'location') delete values[name]
    }
  }
  if (
    uri === null ||
    paths.every((own) => rewriteTo(uri, own, { path: '', match: 'regex' }) !== null)
  )
    return
  // Kong never sent the client's own path to the target.
  remarks.lost(
    uri.place,
    `the path ${uri.text} has other expressions than its \`uri_captures\`; the route responds with 503`,
  )
  draft.closedBy ??= 'the path for the target'
}

type Conditions = Pick<RoutePlan, 'hosts' | 'methods' | 'headers' | 'rank'>

function convertConditions(
  fields: Fields,
  draft: RouteDraft,
  remarks: Remarks,
): Conditions & { readonly lost: readonly string[] } {
  const methods = [
    ...new Set(withoutUnsetVariables(fields.texts('methods')).map((each) => each.toUpperCase())),
  ]
  const headers = convertHeaders(fields, draft, remarks)
  const { hosts, lost } = convertHosts(fields, remarks)
  const names = Object.keys(headers)
  const requested = [
    methods,
    [...hosts, ...lost],
    names,
    fields.texts('paths'),
    fields.texts('snis'),
  ]
  const isExpression = fields.text('expression') !== undefined
  const rank = [
    isExpression ? 1 + (fields.number('priority') ?? 0) : 0,
    requested.filter(({ length }) => length > 0).length,
    hosts.length > 0 && hosts.every((host) => !host.includes('*')) ? 1 : 0,
    names.length,
  ]
  return { hosts: hosts.length === 0 ? ['*'] : hosts, lost, methods, headers, rank }
}

/** Adds a route for OPTIONS where that needs no credentials. */
function withPreflight(plan: RoutePlan): readonly RoutePlan[] {
  const { draft, methods } = plan
  const preflight = withoutLogin(draft)
  const takesOptions = methods.length === 0 || methods.includes('OPTIONS')
  if (preflight === null || !takesOptions) return [plan]
  return [{ ...plan, draft: preflight, methods: ['OPTIONS'] }, plan]
}

/** Closes the hosts of an expression, which only a header condition can match. */
function closedHost(plan: RoutePlan, regex: string): RoutePlan {
  const draft = { ...newDraft(), closedBy: 'a host name with a trailing wildcard' }
  const headers = { ...plan.headers, Host: { regex } }
  return { ...plan, draft, rule: CLOSED, hosts: ['*'], headers }
}

/** An unreadable path closes everything that it may have matched. */
function convertPaths(
  fields: Fields,
  config: KongConfig,
  draft: RouteDraft,
  remarks: Remarks,
): readonly KongPath[] {
  const expression = fields.text('expression')
  if (expression !== undefined) {
    const { isKnown, paths } = readExpression(expression)
    if (!isKnown) {
      remarks.lost(
        `${fields.place}.expression`,
        'it has no counterpart; its paths respond with 503 until you decide',
      )
      remarks.lost(fields.place, 'its expression has no counterpart')
      draft.closedBy = 'the expression of the route'
    }
    return paths
  }
  const texts = fields.texts('paths')
  const paths = texts.map((text) => readPath(beforeMissing(text) || '/', config.isBefore3))
  return paths.length === 0 ? [ANY_PATH] : paths
}

function closedUnlessKnown(
  path: KongPath,
  rule: PathRule,
  draft: RouteDraft,
  place: string,
  remarks: Remarks,
): KongPath {
  if (convertPath(path, rule) !== null) return path
  const text = literalBefore(path.text) || '/'
  remarks.lost(
    place,
    `the expression ${path.text} uses syntax that RE2 does not support; ${text} responds with 503 until you write another one`,
  )
  draft.closedBy ??= `the expression ${path.text}`
  return { text, isExpression: false, isExact: false }
}

/** One of the values must match, ignoring case. `~*` begins an expression. */
function convertHeaders(
  fields: Fields,
  draft: RouteDraft,
  remarks: Remarks,
): NonNullable<RouteSpec['headers']> {
  const patterns = fields.lists('headers').map(([name, values]): [string, PatternSpec] => {
    const [first = ''] = values
    const isExpression = values.length === 1 && first.startsWith('~*')
    const all = values.map(quoteRegex).join('|')
    const regex = isExpression ? `(?i)${first.slice(2)}` : `(?i)^(${all})$`
    if (missingIn(regex).length > 0) return [name, { present: true }]
    if (compileRegex(regex).ok) return [name, { regex }]
    remarks.lost(
      fields.place,
      `the expression for ${name} uses syntax that RE2 does not support; the route responds with 503`,
    )
    draft.closedBy ??= `the expression for ${name}`
    return [name, { present: true }]
  })
  return Object.fromEntries(patterns)
}

/**
 * Returns the strings, or none if one has an unset variable. The route then loses the condition, and is closed for everything that it
 * may have matched.
 */
function withoutUnsetVariables(texts: readonly string[]): readonly string[] {
  return texts.some((text) => missingIn(text).length > 0) ? [] : texts
}

/** `lost` are expressions for hosts such as `shop.*`, which `hosts` cannot express. */
function convertHosts(
  fields: Fields,
  remarks: Remarks,
): { readonly hosts: readonly string[]; readonly lost: readonly string[] } {
  const lost: string[] = []
  const snis = withoutUnsetVariables(fields.texts('snis'))
  const given = withoutUnsetVariables(fields.texts('hosts'))
  if (snis.length > 0) {
    remarks.note(`${fields.place}: \`snis\` are now compared with the Host of requests`)
  }
  const hosts = (given.length === 0 ? snis : given).flatMap((host, at) => {
    const name = host.toLowerCase().replace(/:\d+$/, '').replace(/\.$/, '')
    if (name !== host.toLowerCase().replace(/\.$/, '')) {
      remarks.note(`${fields.place}: the host ${host} matches on every port`)
    }
    if (!name.endsWith('*')) return name
    remarks.lost(
      `${fields.place}.hosts.${at}`,
      `${host}: list the hosts; they respond with 503 until then`,
    )
    lost.push(`(?i)^${name.slice(0, -1).replaceAll('.', '\\.')}[^:]*(:[0-9]+)?$`)
    return []
  })
  return { hosts: [...new Set(hosts)], lost }
}

function requireHttps(fields: Fields, draft: RouteDraft, remarks: Remarks): void {
  const protocols = fields.texts('protocols')
  const status = fields.number('https_redirect_status_code') ?? 426
  if (protocols.length === 0) return
  const isSecure = protocols.every((protocol) => ['https', 'grpcs', 'wss'].includes(protocol))
  const isPlain = protocols.every((protocol) => ['http', 'grpc', 'ws'].includes(protocol))
  if (isPlain) remarks.note(`${fields.place}: requests with TLS match it, too`)
  if (!isSecure) return
  draft.plugins['require-https'] = status === 426 ? {} : { action: 'redirect' }
}

/** Fields of routes that are read elsewhere, or have no effect. */
const OTHER_FIELDS = splitNames(`
  id name service plugins filter_chains tags created_at updated_at ws_id
  path_handling priority regex_priority response_buffering sources destinations
`)
