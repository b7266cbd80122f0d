import { same } from './conditions.ts'
import type { Piece } from './content.ts'
import {
  ANY,
  defaultOf,
  isSameKey,
  serverFor,
  type HostKey,
  type ServerBlock,
} from './read/listeners.ts'
import type { Directive } from './read/parse.ts'
import { place, type Placed } from './paths/placement.ts'
import { asItem, ServerRoutes, type Shared } from './routes.ts'
import type { Known } from './values.ts'

/** What happens to the requests of one host. */
export type Site = {
  readonly key: HostKey
  readonly server: ServerBlock
  /** Requests without TLS are redirected. */
  readonly isHttpsOnly: boolean
  readonly body: Body
  /** Paths that have no redirect to https, though all others have. */
  readonly plain: readonly Placed<Piece>[]
}

type Body = readonly Placed<Piece>[]

/** Returns the sites of all hosts that servers name, and that of all other hosts. */
export function sitesOf(servers: readonly ServerBlock[], shared: Shared): readonly Site[] {
  const keys: HostKey[] = []
  for (const { names } of servers) {
    for (const name of names) if (!keys.some((key) => isSameKey(key, name))) keys.push(name)
  }
  const named = keys.filter(({ type }) => type !== 'expression')
  const used = new Set<ServerBlock>()
  const sites = [...named, ANY]
    .flatMap((key) => siteOf(key, servers, { shared, named, used }))
    // Unknown hosts get 404 anyway.
    .filter(
      ({ key, body }, _, { length }) => length === 1 || key.type !== 'any' || !isError(body, 404),
    )
  for (const server of servers) sayUnused(server, servers, used, shared)
  return sites
}

type Among = {
  readonly shared: Shared
  readonly named: readonly HostKey[]
  readonly used: Set<ServerBlock>
}

function siteOf(
  key: HostKey,
  servers: readonly ServerBlock[],
  { shared, named, used }: Among,
): readonly Site[] {
  const [plain, tls] = [false, true].map((isTls) => chosen(key, isTls, servers))
  const main = tls ?? plain
  if (main === undefined) return []
  const bodyOf = (
    found: { readonly server: ServerBlock; readonly port: number },
    isTls: boolean,
  ): Body => {
    used.add(found.server)
    const known: Known = {
      host: key.type === 'exact' ? key.text : null,
      otherHosts:
        key.type === 'exact'
          ? []
          : named.filter(({ type }) => type === 'exact').map(({ text }) => text),
      isTls,
      port: found.port,
      serverName: found.server.firstName,
    }
    return bodyFor(new ServerRoutes(found.server.scope, known, shared))
  }
  const site = { key, server: main.server, isHttpsOnly: false, plain: [] }
  if (plain === undefined) return [{ ...site, isHttpsOnly: true, body: bodyOf(main, true) }]
  const before = bodyOf(plain, false)
  // Behind a proxy that ends TLS, one port has both kinds of requests.
  const isBehind = tls === undefined && asksForProto(plain.server)
  if (tls === undefined && !isBehind) return withoutTls(site, before)
  const body = bodyOf(main, true)
  if (same(before, body)) return [{ ...site, body }]
  // An unknown host is refused on one port. So it is on all of them.
  if (key.type === 'any' && isError(before)) return []
  const rest = before.filter(({ value }) => !isToHttps(value))
  if (rest.length < before.length) {
    const mixed = plain.server === main.server ? withRedirects(before, body) : null
    if (mixed !== null) return [{ ...site, body: mixed }]
    return [{ ...site, isHttpsOnly: true, body, plain: rest }]
  }
  if (!isError(before) && plain.server !== main.server) {
    const { directive } = plain.server
    shared.remarks.lost(
      directive.place,
      `the server on port ${plain.port}: an Api has no port, and port ${main.port} serves the same hosts`,
    )
  }
  return [{ ...site, isHttpsOnly: true, body }]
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
  const routes = after.map((route): Placed<Piece> | null => {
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

/** Whether a server tells apart what a proxy before it got with and without TLS. */
function asksForProto({ scope }: ServerBlock): boolean {
  const asks = ({ args, block, name }: Directive): boolean =>
    !/^(?:proxy_set_header|add_header|log_format)$/.test(name) &&
    (args.some((arg) => arg.includes('$http_x_forwarded_proto')) || (block ?? []).some(asks))
  return scope.directives.some(asks)
}

/** Decides which server gets a host without or with TLS: one that names it, on the usual port if there are several. */
function chosen(
  key: HostKey,
  isTls: boolean,
  servers: readonly ServerBlock[],
): { readonly server: ServerBlock; readonly port: number } | undefined {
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
  const server = key.type === 'any' ? defaultOf(main, servers) : serverFor(key, main, servers)
  return server === undefined ? undefined : { server, port: main }
}

function sayUnused(
  server: ServerBlock,
  servers: readonly ServerBlock[],
  used: ReadonlySet<ServerBlock>,
  { remarks }: Shared,
): void {
  const { directive, names, ports } = server
  for (const { text, type } of names) {
    if (type !== 'expression') continue
    const line = directive.block?.find(
      ({ name, args }) => name === 'server_name' && args.includes(`~${text}`),
    )
    remarks.lost(
      line?.place ?? directive.place,
      `no pattern for hosts says ${text}. Name the hosts`,
    )
  }
  if (used.has(server)) return
  const isReached = ports.some(({ port }) => defaultOf(port, servers) === server)
  if (names.length > 0 && names.every(({ type }) => type === 'expression')) return
  if (isReached || names.length > 0) {
    remarks.lost(
      directive.place,
      `the server on port ${ports[0]?.port}: an Api has no port, and another server has the same hosts`,
    )
  } else remarks.note(`${directive.place}: no request reaches this server`)
}

/** Joins what happens before a location is found with the locations. */
function bodyFor(server: ServerRoutes): Body {
  const fronts = server.front()
  const { nested, ...others } = fronts[0]?.value ?? {}
  const isAll = fronts.length === 1 && nested !== undefined && Object.keys(others).length === 0
  return isAll ? nested : place('', fronts.map(asItem), () => true)
}
