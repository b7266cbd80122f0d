import type { ApiSpec } from '#shared/definitions/api.ts'
import type { ConfigChange } from '#shared/definitions/config-watch.ts'
import type { Definition, DefinitionInput, Kind } from '#shared/definitions/kinds.ts'
import { APP, applicationUpstream } from '#shared/definitions/upstreams/application.ts'
import { listUpstreamLocations } from '#shared/definitions/upstreams/upstream-locations.ts'
import { getOrCreate } from '#shared/base/get-or-create.ts'
import { ALL_GROUPS, DEFAULT_GROUP, unionOfGroups } from '#shared/base/groups.ts'
import { API_CALLS_MAX } from '#shared/base/bounds.ts'
import { compileUpstream } from '#shared/routing/compile/compile-upstream.ts'
import { toMilliseconds } from '#shared/text/duration.ts'

type Api = Extract<DefinitionInput, { kind: 'Api' }>
type Find = (kind: Kind, name: string) => Definition | undefined

/** The APIs with `callers`, by the groups that serve them. During a rollout, both versions of an API count. */
export class Policies {
  /** By `KIND/NAME` of the definition that contains the API. */
  readonly #apis = new Map<string, Api>()
  readonly #byGroup = new Map<string, Set<Api>>()

  /** The groups that APIs name. */
  get groups(): string[] {
    return [...this.#byGroup.keys()].filter((group) => group !== ALL_GROUPS)
  }

  /** Whether an API names this group. */
  has(group: string): boolean {
    return this.#byGroup.has(group)
  }

  /** The APIs that the sidecars of a group serve. */
  apisOf(group: string): Api[] {
    return [group, ALL_GROUPS].flatMap((each) => [...(this.#byGroup.get(each) ?? [])])
  }

  /** Applies a step of the config, and returns the groups whose APIs have changed. These may include `*`. */
  apply({ puts, deletes }: ConfigChange<'Api' | 'StagedChange'>): readonly string[] {
    return [
      ...deletes.flatMap(({ kind, name }) => this.#replace(`${kind}/${name}`, null)),
      ...puts.flatMap((each) => this.#replace(`${each.kind}/${each.name}`, findApi(each))),
    ]
  }

  #replace(key: string, after: Api | null): readonly string[] {
    const before = this.#apis.get(key) ?? null
    for (const group of groupsOf(before)) {
      const apis = this.#byGroup.get(group)
      if (before !== null && apis?.delete(before) === true && apis.size === 0)
        this.#byGroup.delete(group)
    }
    this.#apis.delete(key)
    if (after !== null) this.#apis.set(key, after)
    for (const group of groupsOf(after))
      if (after !== null) getOrCreate(this.#byGroup, group, () => new Set()).add(after)
    return [...groupsOf(before), ...groupsOf(after)]
  }
}

/** The services that may call any route of these APIs, sorted. `['*']`: all. */
export function listCallers(apis: readonly Api[]): string[] {
  const listed = apis.flatMap(({ spec }) =>
    spec.routes.flatMap((route) => route.callers ?? spec.callers ?? []),
  )
  return unionOfGroups(listed).toSorted()
}

/** The longest time that a gateway waits for a target of an API, in milliseconds. 0: the API has no upstream. */
export function findLongestTimeoutMs(spec: ApiSpec, find: Find, depth = 0): number {
  const upstreams = [
    spec.upstream,
    ...spec.routes.flatMap(listUpstreamLocations).map(({ upstream }) => upstream),
  ]
  const ofUpstreams = upstreams.map((given) => {
    const named = typeof given === 'string' ? find('Upstream', given) : undefined
    const upstream =
      named?.kind === 'Upstream' ? named.spec : given === APP ? applicationUpstream() : given
    if (typeof upstream !== 'object') return 0
    const called = upstream.api === undefined ? undefined : find('Api', upstream.api)
    if (called?.kind === 'Api' && depth < API_CALLS_MAX)
      return findLongestTimeoutMs(called.spec, find, depth + 1)
    const { connectMs, firstByteMs, idleMs } = compileUpstream('', upstream)
    return connectMs + Math.max(firstByteMs, idleMs)
  })
  const ofRoutes = spec.routes.map(({ timeouts }) =>
    Math.max(toMilliseconds(timeouts?.firstByte) ?? 0, toMilliseconds(timeouts?.idle) ?? 0),
  )
  return [...ofUpstreams, ...ofRoutes].reduce((longest, ms) => Math.max(longest, ms), 0)
}

function findApi(definition: Definition): Api | null {
  const isStaged = definition.kind === 'StagedChange' && definition.spec.op === 'put'
  // A staged definition was validated when its rollout started.
  const subject = isStaged ? (definition.spec.definition as DefinitionInput) : definition
  return subject.kind === 'Api' && subject.spec.callers !== undefined ? subject : null
}

function groupsOf(api: Api | null): readonly string[] {
  return api === null ? [] : (api.spec.groups ?? [DEFAULT_GROUP])
}
