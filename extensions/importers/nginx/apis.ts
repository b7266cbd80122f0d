import type { PluginSet } from '#shared/registry/schema.ts'
import type { RouteSpec } from '#shared/definitions/api.ts'
import type { Names } from '../parts/names.ts'
import { PLACE, type WithLocation } from '../source.ts'
import type { Piece } from './piece.ts'
import { covers, type HostKey } from './read/listeners.ts'
import type { Placement } from './paths/placement.ts'
import type { Site } from './sites.ts'
import type { NamedUpstream } from './upstreams.ts'
import { same } from '../parts/values.ts'

/** An API whose upstreams are still written out in each route. */
export type DraftApi = {
  readonly name: string
  readonly hosts: readonly string[] | null
  readonly isInternal: boolean
  readonly isHttpsOnly: boolean
  readonly routes: readonly DraftRoute[]
}

export type DraftRoute = Omit<RouteSpec, 'upstream' | 'plugins'> &
  WithLocation & {
    readonly plugins?: PluginSet
    readonly upstream?: NamedUpstream
  }

/** Hosts with identical behavior. */
type Group = { readonly keys: readonly HostKey[]; readonly site: Site }

/** Converts sites to APIs, one for each set of hosts with identical behavior. `file` provides the name of an API without a host. */
export function buildApis(sites: readonly Site[], file: string, names: Names): readonly DraftApi[] {
  const groups: Group[] = []
  for (const site of sites) {
    const at = groups.findIndex(({ site: other }) => isAlike(site, other))
    const known = groups[at]
    if (known === undefined) groups.push({ keys: [site.key], site })
    else groups[at] = { ...known, keys: [...known.keys, site.key] }
  }
  const patterned = groups.filter(({ keys }) => keys.some(isPattern))
  const fallback = groups.find(({ keys }) => keys.some(({ type }) => type === 'any'))
  const parts = new Parts(names)
  const apis = groups.flatMap((group) => {
    const { keys, site } = group
    const name = names.allocate(deriveName(group, file), 'site')
    const others = groups.filter((other) => other !== group).flatMap((other) => other.keys)
    const context = { names, parts, others, isInner: false }
    const isWide = site.body.length > 1
    if (group === fallback && patterned.some((other) => other !== group) && isWide) {
      // Its longer paths would win over shorter ones of hosts that are matched only by a header condition.
      const inner = names.allocate(`${name}-paths`, 'paths')
      const { isHttpsOnly } = site
      const paths = { keys, site: { ...site, isHttpsOnly: false } }
      return [
        ...apisFor(paths, inner, { ...context, isInner: true }),
        { name, hosts: null, isInternal: false, isHttpsOnly, routes: [buildCall(inner)] },
      ]
    }
    // A single API matches every host anyway.
    const isOnly = group === fallback && groups.length === 1
    const patterns = keys.length > 1 && !isOnly ? keys.filter(isPattern) : []
    const ofPatterns = patterns.flatMap((key) =>
      apisFor({ keys: [key], site }, names.allocate(`${name}-${key.text}`, 'site'), context),
    )
    const rest = keys.length > 1 ? keys.filter((key) => !isPattern(key)) : keys
    return [...apisFor({ keys: rest, site }, name, context), ...ofPatterns]
  })
  return [...apis, ...parts.drafts]
}

function isAlike(a: Site, b: Site): boolean {
  return (
    a.server === b.server &&
    a.isHttpsOnly === b.isHttpsOnly &&
    same([a.body, a.plain], [b.body, b.plain])
  )
}

/** `photos.*`, which `hosts` cannot express. No site has an expression as its key. */
function isPattern({ type }: HostKey): boolean {
  return type === 'prefix'
}

function deriveName({ keys, site }: Group, file: string): string {
  const [first] = keys.filter(({ type }) => type !== 'any')
  return (
    first?.text.replace(/^\*?\./, '') ?? (site.server.names[0]?.text.replace(/^\*?\./, '') || file)
  )
}

/** Internal APIs for a second routing step. Routes with the same second step share one. */
class Parts {
  readonly drafts: DraftApi[] = []
  readonly #names: Names
  readonly #known = new Map<string, string>()

  constructor(names: Names) {
    this.#names = names
  }

  /** Returns the name of the API with these routes. */
  register(routes: readonly Placement<Piece>[], owner: string): string {
    const key = JSON.stringify(routes)
    const known = this.#known.get(key)
    if (known !== undefined) return known
    const name = this.#names.allocate(`${owner}-paths`, 'paths')
    this.#known.set(key, name)
    const own = withoutIdle(routes, true).map((route) =>
      buildRoute(route, null, { name: owner, parts: this }),
    )
    this.drafts.push({ name, hosts: null, isInternal: true, isHttpsOnly: false, routes: own })
    return name
  }
}

type ApiContext = {
  readonly names: Names
  readonly parts: Parts
  readonly others: readonly HostKey[]
  readonly isInner: boolean
}

function apisFor(
  { keys, site }: Group,
  name: string,
  { names, parts, others, isInner }: ApiContext,
): readonly DraftApi[] {
  const { body, isHttpsOnly, plain } = site
  const isAny = keys.some(({ type }) => type === 'any')
  const isTaken = (key: HostKey): boolean => others.some((other) => covers(other, key))
  const listed = keys.filter((key) => !isPattern(key) && key.type !== 'any')
  const needed = isAny ? listed.filter(isTaken) : listed
  const prefix = keys.find(isPattern)?.text
  const header = prefix === undefined ? null : { host: { prefix } }
  const isAlone = !others.some(
    (other) => other.type === 'any' || keys.some((key) => covers(other, key)),
  )
  const routesOf = (placed: readonly Placement<Piece>[]): readonly DraftRoute[] =>
    withoutIdle(placed, isAlone).map((route) => buildRoute(route, header, { name, parts }))
  const named = needed.map(({ text }) => text)
  const hosts = isInner || isAny || header !== null ? null : named
  const main = { name, hosts, isInternal: isInner, isHttpsOnly, routes: routesOf(body) }
  const rest =
    isAny && named.length > 0 && !isInner
      ? [
          {
            ...main,
            name: names.allocate(`${name}-named`, 'named'),
            hosts: named,
            routes: routesOf(body),
          },
        ]
      : []
  const free = plain.filter(({ value }) => value.special !== 'missing')
  if (free.length === 0) return [main, ...rest]
  const routes = free.map((route) => buildRoute(route, header, { name, parts }))
  const left = main.routes.filter((route) => !routes.some((other) => isSameSpot(route, other)))
  const open = { hosts, isInternal: false, isHttpsOnly: false, routes }
  return [
    { ...main, routes: left },
    ...rest,
    { ...open, name: names.allocate(`${name}-http`, 'http') },
  ]
}

function isSameSpot(a: DraftRoute, b: DraftRoute): boolean {
  return same(
    [a.path, a.match, a.methods, a.headers, a.query],
    [b.path, b.match, b.methods, b.headers, b.query],
  )
}

/** Without a broader API, unmatched requests get 404 anyway. Other 404 routes stop requests from reaching broader routes. */
function withoutIdle(
  placed: readonly Placement<Piece>[],
  isAlone: boolean,
): readonly Placement<Piece>[] {
  const busy = placed.filter(
    ({ spot, value }) => value.special !== 'missing' || !same(spot, { path: '/' }),
  )
  return isAlone && busy.length > 0 ? busy : placed
}

function buildRoute(
  { spot, value }: Placement<Piece>,
  header: DraftRoute['headers'] | null,
  { name, parts }: { readonly name: string; readonly parts: Parts },
): DraftRoute {
  const { nested, plugins, rewrite, special, upstream } = value
  const { path, match, ...conditions } = spot
  const headers = header === null ? conditions.headers : { ...header, ...conditions.headers }
  return {
    path,
    ...(match && { match }),
    ...conditions,
    ...(headers && { headers }),
    ...(rewrite && { rewrite }),
    ...(special === 'https' && {
      plugins: { 'require-https': { action: 'redirect' }, reply: { status: 404 } },
    }),
    ...(plugins && { plugins }),
    ...(upstream && { upstream }),
    ...(nested && { upstream: buildCall(parts.register(nested, name)).upstream }),
    [PLACE]: value[PLACE],
  }
}

function buildCall(api: string): DraftRoute & { readonly upstream: NamedUpstream } {
  return { path: '/', upstream: { name: '', spec: { api } } }
}
