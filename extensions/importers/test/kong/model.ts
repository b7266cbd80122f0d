// A small model of Kong: which route matches a request, whether its plugins refuse it, and what the target sees.

type Options = {
  readonly anonymous?: string
  readonly allow?: readonly string[]
  readonly deny?: readonly string[]
  /** Options that do not affect whether a request passes. */
  readonly [other: string]: unknown
}

export type Plugin = { readonly name: string; readonly config: Options; readonly enabled?: boolean }

export type Route = {
  readonly paths: readonly string[]
  readonly methods?: readonly string[]
  readonly hosts?: readonly string[]
  readonly headers?: Readonly<Record<string, readonly string[]>>
  readonly strip_path?: boolean
  readonly regex_priority?: number
  readonly plugins?: readonly Plugin[]
}

export type Service = {
  readonly name: string
  readonly url: string
  readonly path?: string
  readonly routes: readonly Route[]
  readonly plugins?: readonly Plugin[]
}

type Config = {
  readonly services: readonly Service[]
  readonly plugins: readonly Plugin[]
  /** Plugins of the consumer ada. */ readonly ofAda?: readonly Plugin[]
}

export type Call = {
  readonly method: string
  readonly host: string
  readonly path: string
  readonly key: string | null
  readonly hasHeader: boolean
}

type Match = {
  readonly service: Service
  readonly route: Route
  /** The part of the path that the route matched. */
  readonly taken: string
  readonly rank: readonly number[]
}

type Decision =
  | 'none'
  | 'unclear'
  | { readonly name: string; readonly url: string; readonly headers: {} }

/** Ambiguous: several routes match equally, and their ids decide. */
export function decide(config: Config, call: Call): Decision {
  const matches = config.services.flatMap((service) =>
    service.routes.flatMap((route) => matchesOf(service, route, call)),
  )
  const [best] = matches.toSorted((a, b) => compare(b.rank, a.rank))
  if (best === undefined) return 'none'
  const equals = matches.filter((match) => compare(match.rank, best.rank) === 0)
  if (equals.some(({ route }) => route !== best.route)) return 'unclear'
  const { route, service } = best
  const own = [config.plugins, service.plugins ?? [], route.plugins ?? []]
  const plugins = new Map<string, Options>()
  for (const plugin of own.flat()) {
    if (plugin.enabled !== false) plugins.set(plugin.name, plugin.config)
  }
  if (plugins.has('key-auth') && call.key === 'key-of-ada') {
    for (const plugin of config.ofAda ?? []) plugins.set(plugin.name, plugin.config)
  }
  const passes = mayPass(plugins, call)
  if (passes !== true) return passes === null ? 'unclear' : 'none'
  return { name: service.name, url: addressOf(best, call), headers: {} }
}

function matchesOf(service: Service, route: Route, call: Call): readonly Match[] {
  const { headers, hosts, methods, paths } = route
  if (methods !== undefined && !methods.includes(call.method)) return []
  if (headers !== undefined && !call.hasHeader) return []
  const isHost = (host: string): boolean =>
    host.startsWith('*') ? call.host.endsWith(host.slice(1)) : call.host === host
  if (hosts !== undefined && !hosts.some(isHost)) return []
  const asked = [methods, hosts, headers, paths].filter((each) => each !== undefined).length
  const isPlain = hosts !== undefined && !hosts.some((host) => host.includes('*'))
  return paths.flatMap((path): Match[] => {
    const isExpression = path.startsWith('~')
    const taken = isExpression
      ? new RegExp(`^${path.slice(1)}`).exec(call.path)?.[0]
      : call.path.startsWith(path)
        ? path
        : undefined
    if (taken === undefined) return []
    const flags = [isPlain, headers !== undefined, isExpression].map(Number)
    const priority = isExpression ? (route.regex_priority ?? 0) : 0
    const { length } = isExpression ? path.slice(1) : path
    return [{ service, route, taken, rank: [asked, ...flags, priority, length] }]
  })
}

function compare(a: readonly number[], b: readonly number[]): number {
  const at = a.findIndex((number, place) => number !== b[place])
  return at < 0 ? 0 : (a[at] ?? 0) - (b[at] ?? 0)
}

const GROUPS: Readonly<Record<string, string>> = {
  'key-of-ada': 'staff',
  'key-of-bob': 'Big boss',
  guest: 'guests',
}

/** Null: Raftway is stricter, and reports that. */
function mayPass(plugins: ReadonlyMap<string, Options>, { key }: Call): boolean | null {
  if (plugins.has('own-check') || plugins.has('request-termination')) return false
  // Raftway cannot remove these fields of bodies, so such a request must not pass.
  if (plugins.has('jq') || plugins.values().some((options) => 'remove' in options)) return false
  const addresses = plugins.get('ip-restriction')
  // All calls come from 127.0.0.1, which each of the lists refuses.
  if (addresses !== undefined) return false
  const login = plugins.get('key-auth')
  const isKnown = key !== null && key in GROUPS
  if (login !== undefined && !isKnown && login.anonymous === undefined) return false
  const groups = plugins.get('acl')
  if (groups !== undefined) {
    if (login === undefined) return false
    const group = GROUPS[isKnown ? key : 'guest'] ?? ''
    if (groups.allow?.includes(group) === false || groups.deny?.includes(group) === true)
      return false
  }
  return login !== undefined && key === 'wrong' ? null : true
}

/** The table of paths in Kong's documentation. */
function addressOf({ route, service, taken }: Match, { path }: Call): string {
  const base = new URL(service.url).pathname
  const front = base.replace(/\/$/, '')
  if (route.strip_path === false) return path === '/' ? base : `${front}${path}`
  const rest = path.slice(taken.length).replace(/^\//, '')
  if (rest !== '') return `${front}/${rest}`
  return path.endsWith('/') && path !== '/'
    ? `${front}/`
    : base === '/'
      ? '/'
      : path === '/'
        ? base
        : front
}
