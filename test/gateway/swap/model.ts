// A config that is edited at random, in a form from which a test can tell where each request must go.
import type { RouteSpec } from '#shared/definitions/api.ts'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import type { UpstreamSpec } from '#shared/definitions/upstreams/upstream.ts'
import type { Random } from '#shared/base/random.ts'

/** Requests that a route's limit allows per day. */
export const LIMIT = 1_000
const ROUTES_MAX = 6

/** `id` survives every edit. Targets see it as the Host of requests, and in the path of checks. */
export type Upstream = {
  readonly id: string
  /** Null: it is written inline. */
  name: string | null
  /** Indexes of targets. The first one is healthy. */
  targets: readonly number[]
  isChecked: boolean
  idleMs: number
}

export type Route = {
  api: string
  path: string
  methods: string[]
  /** Two are a split by the cookie `user`. */
  upstreams: Upstream[]
  /** The name of its rate limit. */
  limit: string | null
  isBuffered: boolean
  hasMirror: boolean
  /** What the test has seen: the requests that the limit has counted, and the upstream of each user. */
  counted: number
  readonly branches: Map<string, string>
}

/** The addresses of the targets. The last `sick` of them fail their health checks, but respond to all other requests. */
type Servers = { readonly urls: readonly string[]; readonly sick: number; readonly gate: string }

export class Model {
  routes: Route[] = []
  readonly #random: Random
  readonly #servers: Servers
  readonly #prefix: string
  #names = 0

  /** All names begin with `prefix`, so that models can follow each other on one gateway. */
  constructor(random: Random, servers: Servers, prefix: string) {
    this.#random = random
    this.#servers = servers
    this.#prefix = prefix
    for (const api of [this.#newName(), this.#newName()])
      this.routes.push(this.#newRoute(api), this.#newRoute(api))
  }

  get upstreams(): readonly Upstream[] {
    return [...new Set(this.routes.flatMap(({ upstreams }) => upstreams))]
  }

  isSick(target: number): boolean {
    return target >= this.#servers.urls.length - this.#servers.sick
  }

  /** The targets that get new requests. */
  inService({ isChecked, targets }: Upstream): readonly number[] {
    return targets.filter((target) => !isChecked || !this.isSick(target))
  }

  pick<T>(items: readonly T[]): T {
    return items[this.#random.below(items.length)] as T // No list is empty.
  }

  /** Makes one edit, and describes it. */
  edit(): string {
    const route = this.pick(this.routes)
    const upstream = this.pick(route.upstreams)
    const subject = `${route.path} ${upstream.id}`
    const edits = { ...this.#editsOfRoute(route), ...this.#editsOfUpstream(upstream) }
    const [name, run] = this.pick(Object.entries(edits))
    run()
    return `${name}: ${subject}`
  }

  definitions(): readonly DefinitionInput[] {
    const apis = Map.groupBy(this.routes, ({ api }) => api)
    return [
      ...this.upstreams.flatMap((each) =>
        each.name === null
          ? []
          : ({ kind: 'Upstream', name: each.name, spec: this.#upstreamSpec(each) } as const),
      ),
      ...Array.from(apis, ([name, routes]) => {
        const plugins = { 'test-wait': { url: this.#servers.gate } }
        const spec = { plugins, routes: routes.map((route) => this.#routeSpec(route)) }
        return { kind: 'Api', name, spec } as DefinitionInput // The types lack the test plugins.
      }),
    ]
  }

  #editsOfRoute(route: Route): Record<string, () => void> {
    const others = this.routes.filter((each) => each !== route)
    const insert = (): void => {
      const kept = this.routes.length < ROUTES_MAX ? this.routes : others
      this.routes = [this.#newRoute(route.api), ...kept]
    }
    return {
      'insert a route': insert,
      'insert another route': insert,
      'remove the route': () => (others.length < 2 ? insert() : void (this.routes = others)),
      'reverse the routes': () => void this.routes.reverse(),
      'change the path': () => {
        Object.assign(route, { path: `/${this.#newName()}`, counted: 0 })
        route.branches.clear()
      },
      'add or remove a method': () => {
        route.methods = route.methods.length > 2 ? ['GET', 'POST'] : ['GET', 'POST', 'PUT']
        route.limit &&= this.#newName()
        route.counted = 0
      },
      'rename the API': () => {
        const [before, api] = [route.api, this.#newName()]
        for (const each of this.routes.filter((one) => one.api === before)) {
          Object.assign(each, { api, counted: 0 })
          each.branches.clear()
        }
      },
      'replace an upstream': () => {
        route.upstreams = route.upstreams.with(0, this.#newUpstream())
        route.branches.clear()
      },
      'add or remove the limit': () => {
        Object.assign(route, { limit: route.limit === null ? this.#newName() : null, counted: 0 })
      },
      'add or remove the buffer': () => void (route.isBuffered = !route.isBuffered),
      'add or remove the mirror': () => void (route.hasMirror = !route.hasMirror),
    }
  }

  #editsOfUpstream(upstream: Upstream): Record<string, () => void> {
    const { targets } = upstream
    const unused = [...this.#servers.urls.keys()].filter((each) => !targets.includes(each))
    return {
      'change a timeout': () => void (upstream.idleMs += 1),
      'add a target': () => {
        if (targets.length < 4) upstream.targets = [...targets, this.pick(unused)]
      },
      'remove a target': () => {
        if (targets.length > 1) upstream.targets = targets.slice(0, -1)
      },
      'replace the targets': () => {
        upstream.targets = [this.pick(unused.filter((each) => !this.isSick(each)))]
      },
      'add or remove the check': () => void (upstream.isChecked = !upstream.isChecked),
      'rename the upstream': () => void (upstream.name = this.#newName()),
    }
  }

  #newRoute(api: string): Route {
    const isSplit = this.#chance(3)
    const shared = this.upstreams.filter(({ name }) => name !== null)
    const first = shared.length > 0 && this.#chance(5) ? this.pick(shared) : this.#newUpstream()
    return {
      api,
      path: `/${this.#newName()}`,
      methods: ['GET', 'POST'],
      upstreams: isSplit ? [first, this.#newUpstream()] : [first],
      // Equal limits of two routes must not be taken for each other.
      limit: this.#chance(2) ? 'daily' : null,
      isBuffered: this.#chance(2),
      hasMirror: false,
      counted: 0,
      branches: new Map(),
    }
  }

  #newUpstream(): Upstream {
    const all = [...this.#servers.urls.keys()]
    const healthy = this.pick(all.filter((each) => !this.isSick(each)))
    return {
      id: this.#newName(),
      name: this.#chance(3) ? this.#newName() : null,
      targets: [...new Set([healthy, this.pick(all), this.pick(all)])],
      isChecked: this.#chance(3),
      idleMs: 600_000,
    }
  }

  #routeSpec({ path, methods, upstreams, limit, isBuffered, hasMirror }: Route): object {
    const branches = upstreams.map((each) => ({ upstream: each.name ?? this.#upstreamSpec(each) }))
    const counts = { by: { header: 'x-counted' }, absent: 'skip', algorithm: 'token-bucket' }
    const mirror: RouteSpec['mirror'] = { upstream: { targets: [{ url: this.#servers.gate }] } }
    return {
      path,
      methods,
      ...(branches.length === 1 ? branches[0] : { split: { branches, on: { cookie: 'user' } } }),
      ...(hasMirror && { mirror }),
      plugins: {
        ...(isBuffered && { 'test-guard': { bytesMax: 100 } }),
        ...(limit !== null && {
          'test-limit': {
            limits: [{ name: limit, limit: 1, burst: LIMIT, window: '1d', ...counts }],
          },
        }),
      },
    }
  }

  #upstreamSpec({ id, targets, isChecked, idleMs }: Upstream): UpstreamSpec {
    // No check is due during a test, so the gateway has only the first result.
    const active = { path: `/check/${id}`, interval: '10m', timeout: '1m' }
    return {
      targets: targets.map((target) => ({ url: this.#servers.urls[target] ?? '' })),
      hostHeader: id,
      timeouts: { idle: `${idleMs}ms`, firstByte: '10m' },
      retries: { attempts: 1, statuses: [503] },
      ...(isChecked && { health: { active: { ...active, unhealthyAfter: 1 } } }),
    }
  }

  #newName(): string {
    return `${this.#prefix}-${(this.#names += 1)}`
  }

  #chance(oneIn: number): boolean {
    return this.#random.below(oneIn) === 0
  }
}
