import { UnsupportedError, type Case } from './conditions.ts'
import { closed } from './content.ts'
import type { Piece } from './piece.ts'
import {
  ANY,
  covers,
  findDefaultServer,
  isSameKey,
  classifyReach,
  serverFor,
  type HostKey,
  type Reach,
  type ServerBlock,
} from './read/listeners.ts'
import type { Directive } from './read/parse.ts'
import type { Remarks } from '../parts/remarks.ts'
import { setting } from './read/scope.ts'
import { place, type Placement } from './paths/placement.ts'
import { asItem, ServerRoutes, withFixedPrefix, type SharedSettings } from './routes.ts'
import type { RequestFacts } from './values.ts'
import { same } from '../parts/values.ts'

/** What happens to the requests of one host. */
export type Site = {
  readonly key: HostKey
  readonly server: ServerBlock
  /** Requests without TLS are redirected. */
  readonly isHttpsOnly: boolean
  readonly body: Body
  /** Paths that have no redirect to https, though all others have. */
  readonly plain: readonly Placement<Piece>[]
}

type Body = readonly Placement<Piece>[]

/** Returns a site for each host that a server names, and one for all other hosts. */
export function buildSites(
  servers: readonly ServerBlock[],
  shared: SharedSettings,
): readonly Site[] {
  const keys: HostKey[] = []
  for (const { names } of servers) {
    for (const name of names) if (!keys.some((key) => isSameKey(key, name))) keys.push(name)
  }
  const named = keys.filter(({ type }) => type !== 'expression')
  const used = new Set<ServerBlock>()
  const sites = [...named, ANY]
    .flatMap((key) => buildHostSites(key, servers, { shared, named, used }))
    // Unknown hosts get 404 anyway.
    .filter(
      ({ key, body }, _, { length }) => length === 1 || key.type !== 'any' || !isError(body, 404),
    )
  for (const server of servers) reportUnused(server, servers, used, shared)
  reportPorts([...used], shared.remarks)
  return sites
}

type Among = {
  readonly shared: SharedSettings
  readonly named: readonly HostKey[]
  readonly used: Set<ServerBlock>
}

type ServerChoice = { readonly server: ServerBlock; readonly port: number }

function buildHostSites(
  key: HostKey,
  servers: readonly ServerBlock[],
  among: Among,
): readonly Site[] {
  const [plain, tls] = [false, true].map((isTls) => chosen(key, isTls, servers))
  const main = tls ?? plain
  if (main === undefined) return []
  const bodyOf = (found: ServerChoice, isTls: boolean): Body => {
    among.used.add(found.server)
    const known = buildRequestFacts(key, { ...found, isTls }, among.named, servers)
    const body = bodyFor(
      new ServerRoutes(found.server.scope, known, among.shared),
      among.shared.remarks,
    )
    const reach = widestReach([found.server])
    return reach === widestReach(servers) ? body : onlyFrom(reach, body)
  }
  const site = { key, server: main.server, isHttpsOnly: false, plain: [] }
  if (plain === undefined) return [{ ...site, isHttpsOnly: true, body: bodyOf(main, true) }]
  const given = bodyOf(plain, false)
  // Behind a proxy that terminates TLS, one port receives both kinds of requests.
  const isBehind = tls === undefined && checksForwardedProto(plain.server)
  if (tls === undefined && !isBehind) return withoutTls(site, given)
  const body = bodyOf(main, true)
  if (isAlikeButForScheme(given, body)) return [{ ...site, body }]
  // An unknown host that is rejected on one port is rejected on all of them.
  if (key.type === 'any' && isError(given)) return []
  const { remarks } = among.shared
  const before = withOwnRedirects(given, { key, plain, main }, remarks)
  if (before.some(({ value }) => isToHttps(value))) {
    const mixed = plain.server === main.server ? withRedirects(before, body) : null
    if (mixed !== null) return [{ ...site, body: mixed }]
    return [{ ...site, isHttpsOnly: true, body, plain: withoutRedirect(before, plain, remarks) }]
  }
  // A port's default server also gets hosts that it does not name. The server that names the host takes precedence.
  if (!isMeantFor(key, main.server) && plain.server !== main.server) {
    return [{ ...site, server: plain.server, body: before }]
  }
  if (plain.server === main.server) {
    remarks.changed(
      plain.server.directive.place,
      'requests without TLS were served in another way. Now they are redirected to https',
    )
  } else if (!isError(before) && isMeantFor(key, plain.server)) {
    remarks.lost(
      plain.server.directive.place,
      `the server on port ${plain.port}: an API has no port, and port ${main.port} serves the same hosts`,
    )
  }
  return [{ ...site, isHttpsOnly: true, body }]
}

function buildRequestFacts(
  key: HostKey,
  { server, port, isTls }: ServerChoice & { readonly isTls: boolean },
  named: readonly HostKey[],
  servers: readonly ServerBlock[],
): RequestFacts {
  const isExact = key.type === 'exact'
  const otherHosts = isExact
    ? []
    : named.filter(({ type }) => type === 'exact').map(({ text }) => text)
  return {
    host: isExact ? key.text : null,
    otherHosts,
    isUnknownHost: key.type === 'any',
    isTls,
    port,
    tlsPorts: servers.flatMap(({ ports }) =>
      ports.flatMap((each) => (each.isTls ? each.port : [])),
    ),
    requiresCertificate: isTls && setting(server.scope, 'ssl_verify_client') === 'on',
    serverName: server.firstName,
  }
}

/** Whether a server names the host. A server without names is meant for unknown hosts. */
function isMeantFor(key: HostKey, { names }: ServerBlock): boolean {
  return key.type === 'any' ? names.length === 0 : names.some((name) => covers(name, key))
}

const REACHES: readonly Reach[] = ['loopback', 'private', 'public']
const LOOPBACK = ['127.0.0.0/8', '::1']
const PRIVATE = ['10.0.0.0/8', '100.64.0.0/10', '172.16.0.0/12', '192.168.0.0/16', 'fc00::/7']

function widestReach(servers: readonly ServerBlock[]): Reach {
  const ports = servers.flatMap((server) => server.ports)
  return REACHES.findLast((reach) => ports.some((port) => port.reach === reach)) ?? 'public'
}

function isLocal(server: ServerBlock): boolean {
  return widestReach([server]) === 'loopback'
}

/** A server on a loopback or private address shares the port of the gateway now. So its routes allow only such clients. */
function onlyFrom(reach: Reach, body: Body): Body {
  return body.map(({ spot, value }) => {
    if (value.special !== undefined) return { spot, value }
    const allowed = value.plugins?.['ip-allow']?.networks ?? [...LOOPBACK, ...PRIVATE]
    const networks = allowed.filter((network) =>
      [reach, 'loopback'].includes(classifyReach(network)),
    )
    if (networks.length === 0) return { spot, value: { plugins: { reply: { status: 403 } } } }
    return { spot, value: { ...value, plugins: { ...value.plugins, 'ip-allow': { networks } } } }
  })
}

/** `$scheme://a.example` is two URLs, and a route has only one. The https URL works for all clients. */
function isAlikeButForScheme(plain: Body, tls: Body): boolean {
  const [a, b] = [plain, tls].map((body) =>
    JSON.stringify(body).replaceAll('"redirect":"http://', '"redirect":"https://'),
  )
  return a === b
}

/** A redirect to https on another host is treated as one to the same host, because no route can match on the scheme. */
function withOwnRedirects(
  before: Body,
  {
    key,
    plain,
    main,
  }: { readonly key: HostKey; readonly plain: ServerChoice; readonly main: ServerChoice },
  remarks: Remarks,
): Body {
  if (key.type !== 'any' && !isMeantFor(key, main.server)) return before
  return before.map(({ spot, value }) => {
    const host = /^https:\/\/([^/{]+)\{\{request\.uri\}\}$/.exec(
      value.plugins?.reply?.redirect ?? '',
    )?.[1]
    if (host === undefined || value.rewrite !== undefined) return { spot, value }
    if (key.type !== 'any' && host.includes(':')) {
      remarks.changed(
        plain.server.directive.place,
        `http://${key.text} now leads to https://${key.text}, not to ${host}`,
      )
    } else if (key.type === 'any') {
      const isOwn = isMeantFor({ type: 'exact', text: host.toLowerCase() }, main.server)
      if (!isOwn) return { spot, value }
    } else {
      remarks.note(
        `${plain.server.directive.place}: http://${key.text} now leads to https://${key.text}, not to ${host}`,
      )
    }
    return { spot, value: { special: 'https' } }
  })
}

/** Returns the routes that stay open without TLS. A route above a redirect would capture its requests, so it is dropped. */
function withoutRedirect(before: Body, { server }: ServerChoice, remarks: Remarks): Body {
  const redirects = before.filter(({ value }) => isToHttps(value))
  const rest = before.filter(({ value }) => !isToHttps(value))
  const open = rest.filter(
    ({ spot }) =>
      spot.match === 'exact' ||
      !redirects.some(
        (other) => other.spot.match === 'regex' || other.spot.path.startsWith(spot.path),
      ),
  )
  if (rest.some((route) => !open.includes(route) && route.value.special !== 'missing')) {
    remarks.changed(
      server.directive.place,
      'more paths are redirected to https, because no route can match on the scheme',
    )
  }
  return open
}

/** Without a server for TLS in the configuration, a redirect to https leads to one elsewhere. */
function withoutTls(site: Omit<Site, 'body'>, before: Body): readonly Site[] {
  const isAll = before.some(({ value }) => isToHttps(value))
  if (!isAll) return [{ ...site, body: before }]
  const plugins = { reply: { status: 404 } }
  const routes = before.filter(({ value }) => isToHttps(value))
  const body = routes.map(({ spot }) => ({ spot, value: { plugins } }))
  const plain = before.filter(({ value }) => !isToHttps(value))
  return [{ ...site, isHttpsOnly: true, body, plain }]
}

/** Routes of one server for both kinds of requests. Null: they differ in more than redirects to https. */
function withRedirects(before: Body, after: Body): Body | null {
  const isSameShape = before.length === after.length
  if (!isSameShape || after.length === 1) return null
  const routes = after.map((route): Placement<Piece> | null => {
    const other = before.find(({ spot }) => same(spot, route.spot))
    if (other === undefined) return null
    if (same(other.value, route.value)) return route
    if (!isToHttps(other.value)) return null
    const plugins = { ...route.value.plugins, 'require-https': { action: 'redirect' as const } }
    return { spot: route.spot, value: { ...route.value, plugins } }
  })
  const isAllRedirected = before.every(({ value }) => isToHttps(value))
  return isAllRedirected || routes.includes(null) ? null : routes.filter((route) => route !== null)
}

function isToHttps(step: Piece): boolean {
  return step.special === 'https'
}

/** Whether all requests get an error, or `only` this one. */
function isError(routes: Body, only?: number): boolean {
  return routes.every(({ value }) => {
    const status = value.plugins?.reply?.status
    const isMeant = only === undefined ? (status ?? 0) >= 400 : status === only
    return isMeant && value.special !== 'closed'
  })
}

/** Whether a server distinguishes requests that a proxy in front of it received with and without TLS. */
function checksForwardedProto({ scope }: ServerBlock): boolean {
  const asks = ({ args, block, name }: Directive): boolean =>
    !/^(?:proxy_set_header|add_header|log_format)$/.test(name) &&
    (args.some((arg) => arg.includes('$http_x_forwarded_proto')) || (block ?? []).some(asks))
  return scope.directives.some(asks)
}

/** Selects the server for a host, with or without TLS: one that names the host, on the default port if there are several. */
function chosen(
  key: HostKey,
  isTls: boolean,
  servers: readonly ServerBlock[],
): ServerChoice | undefined {
  const ports = servers.flatMap((server) => server.ports).filter((port) => port.isTls === isTls)
  const usual = isTls ? 443 : 80
  const ordered = [...new Set(ports.map(({ port }) => port))].toSorted(
    (a, b) => Number(b === usual) - Number(a === usual),
  )
  const own = ordered
    .map((port) => ({
      port,
      server: key.type === 'any' ? undefined : serverFor(key, port, servers),
    }))
    .find(({ server }) => server?.names.some((name) => isSameKey(name, key)) === true)
  const [main] = ordered
  if (own?.server !== undefined) return { server: own.server, port: own.port }
  if (main === undefined) return undefined
  const server =
    key.type === 'any' ? findDefaultServer(main, servers) : serverFor(key, main, servers)
  return server === undefined ? undefined : { server, port: main }
}

/** A firewall may have kept clients away from some ports. A gateway serves all APIs on the same ones. */
function reportPorts(servers: readonly ServerBlock[], remarks: Remarks): void {
  const reach = widestReach(servers)
  if (reach !== 'public') {
    remarks.note(
      `nginx listened on ${reach} addresses only. Let gateways do the same, with --http ADDRESS:8080`,
    )
  }
  const isUsual = ({ ports }: ServerBlock): boolean =>
    ports.some(({ port }) => port === 80 || port === 443)
  for (const { directive, ports } of servers.some(isUsual)
    ? servers.filter((each) => !isUsual(each) && !isLocal(each))
    : []) {
    remarks.note(
      `${directive.place}: the server of port ${ports[0]?.port} now shares the ports of all others. If a firewall protected it, add ip-allow`,
    )
  }
}

function reportUnused(
  server: ServerBlock,
  servers: readonly ServerBlock[],
  used: ReadonlySet<ServerBlock>,
  { remarks }: SharedSettings,
): void {
  const { directive, names, ports } = server
  for (const { text, type } of names) {
    if (type !== 'expression') continue
    const line = directive.block?.find(
      ({ name, args }) => name === 'server_name' && args.includes(`~${text}`),
    )
    remarks.lost(
      line?.place ?? directive.place,
      `no host pattern can express ${text}. List the hosts`,
    )
  }
  const unset = directive.block?.find(
    ({ name, args }) => name === 'server_name' && args.some((arg) => /^[^~]*\$\{?[A-Z]/.test(arg)),
  )
  if (unset !== undefined)
    remarks.lost(unset.place, 'has a placeholder. Set the variable, and pass it with --allow-env')
  if (used.has(server)) return
  const isReached = ports.some(({ port }) => findDefaultServer(port, servers) === server)
  if (names.length > 0 && names.every(({ type }) => type === 'expression')) return
  // nginx ignores a name that an earlier server of the same port has.
  const isNamed = names.some((name) =>
    ports.some(({ port }) => serverFor(name, port, servers) === server),
  )
  if (isReached || isNamed) {
    remarks.lost(
      directive.place,
      `the server on port ${ports[0]?.port}: an API has no port, and another server has the same hosts`,
    )
  } else remarks.note(`${directive.place}: no request reaches this server`)
}

/** Combines the server-level directives with the locations. */
function bodyFor(server: ServerRoutes, remarks: Remarks): Body {
  const fronts = server.front()
  const { nested, ...others } = fronts[0]?.value ?? {}
  const isAll = fronts.length === 1 && nested !== undefined && Object.keys(others).length === 0
  try {
    return isAll
      ? nested
      : place('', withFixedPrefix(fronts.map(inlined), '').map(asItem), () => true)
  } catch (error) {
    if (!(error instanceof UnsupportedError)) throw error
    remarks.lost(error.place, error.message)
    return [{ spot: { path: '/' }, value: closed('the conditions of this server') }]
  }
}

/** A single location for all paths needs no API of its own. */
function inlined({ conditions, value }: Case<Piece>): Case<Piece> {
  const [only, second] = value.nested ?? []
  const isPlain = only !== undefined && second === undefined && same(only.spot, { path: '/' })
  if (
    !isPlain ||
    value.plugins !== undefined ||
    (value.rewrite !== undefined && only.value.rewrite !== undefined)
  )
    return { conditions, value }
  return { conditions, value: { ...(value.rewrite && { rewrite: value.rewrite }), ...only.value } }
}
