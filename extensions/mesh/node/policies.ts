import type { ApiSpec } from '#shared/definitions/api.ts'
import type { ConfigChange } from '#shared/definitions/config-watch.ts'
import type { Definition, DefinitionInput, Kind } from '#shared/definitions/kinds.ts'
import { APP, applicationUpstream } from '#shared/definitions/upstreams/application.ts'
import { listUpstreamLocations } from '#shared/definitions/upstreams/upstream-locations.ts'
import { getOrCreate } from '#shared/base/get-or-create.ts'
import { ALL_GROUPS, DEFAULT_GROUP, unionOfGroups } from '#shared/base/groups.ts'
import type { UpstreamSpec } from '#shared/definitions/upstreams/upstream.ts'
import { compileUpstream } from '#shared/routing/compile/compile-upstream.ts'
import { toMilliseconds } from '#shared/text/duration.ts'
import { catalog } from '#shared/registry/catalog.ts'
import type { CompiledUpstream, KeySource } from '#shared/routing/types.ts'
import type { CallOptions } from '../protocol.ts'

/** Different hash keys of one service that its callers follow, and as many names of sessions. @limit Service mesh */
const AFFINITY_KEYS_MAX = 16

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

/** Derives the options for calls to a service from its APIs, and from the internal APIs that these call. */
export function deriveCallOptions(apis: readonly Api[], find: Find): CallOptions {
  const specs = new Set(apis.map(({ spec }) => spec))
  const upstreams: CompiledUpstream[] = []
  const called = new Set<string>()
  // The loop also visits the APIs that it adds.
  for (const spec of specs) {
    for (const upstream of resolveUpstreams(spec, find)) {
      if (upstream.api === undefined) upstreams.push(compileUpstream('', upstream))
      if (upstream.api === undefined || called.has(upstream.api)) continue
      called.add(upstream.api)
      const api = find('Api', upstream.api)
      if (api?.kind === 'Api') specs.add(api.spec)
    }
  }
  const timeoutsMs = [
    ...upstreams.map(
      ({ connectMs, firstByteMs, idleMs }) => connectMs + Math.max(firstByteMs, idleMs),
    ),
    ...[...specs]
      .flatMap(({ routes }) => routes)
      .map(({ timeouts }) =>
        Math.max(toMilliseconds(timeouts?.firstByte) ?? 0, toMilliseconds(timeouts?.idle) ?? 0),
      ),
  ]
  const sessions = distinct(upstreams.flatMap(listSessions))
  const hashed = upstreams.filter(({ balance }) => balance === 'hash' || balance === 'ip-hash')
  const hashOn = distinct(hashed.map((each) => each.hashOn)).toSorted(
    (a, b) => Number(isInEveryRequest(a)) - Number(isInEveryRequest(b)),
  )
  return {
    timeoutMs: timeoutsMs.reduce((longest, ms) => Math.max(longest, ms), 0),
    ...(sessions.length + hashOn.length > 0 && { affinity: { sessions, hashOn } }),
    ...(upstreams.some(({ earlyHints }) => earlyHints === 'all') && { earlyHints: 'all' }),
  }
}

function resolveUpstreams(spec: ApiSpec, find: Find): UpstreamSpec[] {
  const locations = spec.routes
    .flatMap(listUpstreamLocations)
    .filter(({ role }) => role !== 'mirror')
  return [spec.upstream, ...locations.map(({ upstream }) => upstream)].flatMap((given) => {
    if (typeof given !== 'string') return given ?? []
    if (given === APP) return applicationUpstream()
    const named = find('Upstream', given)
    return named?.kind === 'Upstream' ? named.spec : []
  })
}

function listSessions({ plugin, sticky }: CompiledUpstream): KeySource[] {
  const ofProtocol = plugin === null ? undefined : catalog().protocols.get(plugin)?.sessionHeader
  const sessions: KeySource[] =
    ofProtocol === undefined ? [] : [{ type: 'header', name: ofProtocol }]
  if (sticky === null) return sessions
  const { type, name } = sticky
  return [...sessions, { type, name: type === 'header' ? name.toLowerCase() : name }]
}

function isInEveryRequest(source: KeySource | null): boolean {
  return source === null || source.type === 'path'
}

/** Sorted, so that all nodes send the same list. */
function distinct<Source extends KeySource | null>(sources: readonly Source[]): Source[] {
  return [...new Map(sources.map((source) => [JSON.stringify(source), source]))]
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .slice(0, AFFINITY_KEYS_MAX)
    .map(([, source]) => source)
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
