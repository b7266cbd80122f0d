import type { ApiSpec, RouteSpec } from '#shared/definitions/api.ts'
import { HOSTS_PER_API_MAX } from '#shared/base/bounds.ts'
import { compileRegex } from '#shared/routing/compile/regex.ts'
import { DEFAULT_GROUP, hasGroup, shareGroup } from '#shared/base/groups.ts'
import { groupsField } from './parts/groups.ts'
import { Names } from './parts/names.ts'
import { refusal } from './parts/refusal.ts'
import { PLACE, type ImportedDefinition, type ImportOutput, type WithLocation } from './source.ts'
import { validate, type DefinitionIssue } from './validate.ts'
import { withoutEmpty } from './parts/values.ts'
import { Remarks } from './parts/remarks.ts'

type Route = RouteSpec & WithLocation
type Api = ImportedDefinition & { readonly spec: ApiSpec }

/** Validation reports a limited number of issues at once, and one repair may require another. */
const ROUNDS_MAX = 200
const CLOSED = refusal('a setting of this path')
const CLOSES = 'The affected paths respond with 503 until you correct the setting'
const CONFLICT = /^can never be reached(?: on (\S+))?: Api "(.+)" route (\d+) /

/**
 * Turns everything that a node would refuse into a loss, and returns definitions that it accepts. No request gets less protection:
 * routes that depend on a refused part respond with 503.
 */
export function repairRefused(output: ImportOutput): ImportOutput {
  let { definitions } = output
  const remarks = new Remarks()
  for (let round = 0; round < ROUNDS_MAX; round++) {
    const { issues } = validate(definitions)
    if (issues.length === 0) break
    const repair = new Repair(definitions, remarks)
    for (const issue of issues) repair.add(issue)
    definitions = repair.definitions()
  }
  return { ...output, definitions, losses: [...output.losses, ...remarks.losses] }
}

/** One round of repairs. Removals take effect at its end, so that the paths of all its issues stay valid. */
class Repair {
  readonly #original: ReadonlyMap<string, ImportedDefinition>
  readonly #current: Map<string, ImportedDefinition>
  readonly #removed = new Map<string, Set<string>>()
  readonly #names = new Names()
  readonly #remarks: Remarks

  constructor(definitions: readonly ImportedDefinition[], remarks: Remarks) {
    this.#original = new Map(definitions.map((each) => [definitionKey(each), each]))
    this.#current = new Map(this.#original)
    this.#remarks = remarks
    for (const { name } of this.#apis()) this.#names.allocate(name, 'api')
  }

  add(issue: DefinitionIssue): void {
    const definition = this.#original.get(definitionKey(issue))
    if (definition === undefined) return
    const [, field = '', index, part] = issue.path.split('.')
    const isOfRoute = isApi(definition) && field === 'routes' && index !== undefined
    const route: Route | undefined = isOfRoute ? definition.spec.routes[Number(index)] : undefined
    let outcome: string | null
    if (!isApi(definition)) outcome = this.#leaveOut(definition)
    else if (route === undefined) outcome = this.#repairApi(definition, field, index)
    else outcome = this.#repairRoute(definition, Number(index), part, issue.message)
    if (outcome === null) return
    const setting = issue.path.replace(/^spec\.?(?:routes\.\d+\.?)?/, '')
    const subject = setting || (route === undefined ? `the ${issue.kind}` : 'the route')
    this.#remarks.lost(
      route?.[PLACE] ?? definition[PLACE] ?? definitionKey(definition),
      `Raftway rejects ${subject} (${issue.message}). ${outcome}`,
    )
  }

  definitions(): readonly ImportedDefinition[] {
    return [...this.#current.values()].flatMap((definition) => {
      const removed = this.#removed.get(definition.name)
      if (removed === undefined || !isApi(definition)) return [definition]
      const routes = definition.spec.routes.filter((_, at) => !removed.has(`routes.${at}`))
      const hosts = definition.spec.hosts?.filter((_, at) => !removed.has(`hosts.${at}`))
      if (routes.length === 0 || hosts?.length === 0) return []
      const spec = { ...definition.spec, routes, ...(hosts && { hosts }) }
      // Comments refer to routes by their index.
      const comments = definition.comments?.filter(({ path }) => path[1] !== 'routes') ?? []
      return [{ ...definition, spec, comments }]
    })
  }

  /** APIs that refer to a removed Upstream are closed in the next round. */
  #leaveOut(definition: ImportedDefinition): string {
    const { kind, name, spec } = definition
    this.#current.delete(definitionKey(definition))
    if (kind === 'Defaults' || (kind === 'Certificate' && 'clients' in spec)) {
      for (const api of this.#apis()) this.#close(api.name, () => true)
      return 'All paths respond with 503 until you correct it, because it may have protected them'
    }
    if (kind !== 'Plan') return `${kind} ${name} is left out`
    for (const [key, other] of this.#current) {
      const { plans } = other.spec as { readonly plans?: readonly string[] }
      if (other.kind === 'Consumer' && plans?.includes(name) === true) this.#current.delete(key)
    }
    return `Plan ${name} and its Consumers are left out`
  }

  #repairApi(api: Api, field: string, part: string | undefined): string {
    const { name, spec } = api
    if (field === 'hosts') {
      const all = [...(spec.hosts ?? []).keys()]
      for (const at of part === undefined ? all.slice(HOSTS_PER_API_MAX) : [part])
        this.#remove(name, `hosts.${at}`)
      return 'The host is left out'
    }
    if (!['errors', 'plugins', 'upstream'].includes(field)) return this.#collapse(api)
    if (field === 'plugins' && part !== undefined && part in (spec.plugins ?? {})) {
      this.#edit(name, (now) => ({ ...now, plugins: without(now.plugins ?? {}, part) }))
      const isMerged = part === 'headers' || part === 'roles'
      this.#close(name, ({ plugins = {} }) => isMerged || !(part in plugins))
      return CLOSES
    }
    if (!(field in spec)) return this.#collapse(api)
    this.#edit(name, (now) => without(now, field))
    if (field === 'errors') return 'Clients get the default error responses'
    this.#close(
      name,
      (route) => field === 'plugins' || (route.upstream ?? route.split) === undefined,
    )
    return CLOSES
  }

  /** Null: there is nothing new to report. */
  #repairRoute(api: Api, at: number, field: string | undefined, message: string): string | null {
    const route = api.spec.routes[at]
    if (route === undefined) return null
    const [, host, winner, winnerAt] = CONFLICT.exec(message) ?? []
    if (winner !== undefined) {
      // Only the importer knows which of the two won in the source config.
      this.#close(winner, (_, index) => index === Number(winnerAt))
      this.#remove(api.name, `routes.${at}`)
      const hosts = api.spec.hosts?.filter((other) => other.toLowerCase() !== host) ?? []
      const { groups = [DEFAULT_GROUP] } = api.spec
      if (hosts.length > 0) this.#addClosed(api, route, { ...groupsField(groups), hosts })
      // The other route closes the path only in its own groups.
      const ofWinner = this.#apis().find(({ name }) => name === winner)?.spec.groups
      const others = groups.filter((group) => !hasGroup(ofWinner, group))
      const own = api.spec.hosts?.filter((each) => !hosts.includes(each))
      if (others.length > 0 && own?.length !== 0)
        this.#addClosed(api, route, { ...groupsField(others), ...(own && { hosts: own }) })
      return isClosed(route) ? null : CLOSES
    }
    const isOfMatch = /^(?:path|match|methods|headers|query|priority)$/.test(field ?? '')
    if (field === undefined || (!isOfMatch && isClosed(route))) return this.#collapse(api)
    this.#close(api.name, (_, index) => index === at)
    if (!isOfMatch) return CLOSES
    const start = fixedStart(route)
    const isOfPath = field === 'path' || field === 'match'
    this.#edit(api.name, (spec) => ({
      ...spec,
      routes: spec.routes.map((each, index) => {
        if (index !== at) return each
        return isOfPath ? { ...each, path: start, match: 'text-prefix' } : without(each, field)
      }),
    }))
    this.#closeRivals(api, (other) => (isOfPath ? other.startsWith(start) : other === start))
    return CLOSES
  }

  #addClosed(api: Api, route: Route, where: Pick<ApiSpec, 'groups' | 'hosts'>): void {
    const name = this.#names.allocate(`${api.name}-closed`, 'closed')
    const spec = { ...where, routes: [closed(route)] }
    this.#current.set(`Api ${name}`, { ...api, name, spec, comments: [] })
  }

  /** Replaces an API that is invalid as a whole with one closed route that covers all of its routes. */
  #collapse(api: Api): string {
    const { groups, hosts, internal, routes } = api.spec
    const starts = new Set(routes.map(fixedStart))
    let [path = '/'] = starts
    for (const start of starts) while (!start.startsWith(path)) path = path.slice(0, -1)
    this.#closeRivals(api, (other) =>
      [...starts].some((start) => start.startsWith(other) && other.startsWith(path)),
    )
    const spec = {
      ...groupsField(groups),
      ...(internal && { internal }),
      ...(hosts && { hosts }),
      routes: [closed({ path, match: 'text-prefix' })],
    }
    this.#current.set(definitionKey(api), { ...api, spec, comments: [] })
    return CLOSES
  }

  /** A widened route is less specific. Closes the routes that could now take its requests. */
  #closeRivals({ name, spec }: Api, isRival: (start: string) => boolean): void {
    const hostsOf = (api: string, { hosts, internal }: ApiSpec): readonly string[] =>
      internal === true ? [`internal ${api}`] : (hosts ?? ['*'])
    const own = hostsOf(name, spec)
    for (const other of this.#apis()) {
      if (!shareGroup(spec.groups, other.spec.groups)) continue
      if (hostsOf(other.name, other.spec).some((host) => own.includes(host)))
        this.#close(other.name, (route) => isRival(fixedStart(route)))
    }
  }

  #close(name: string, isAffected: (route: Route, at: number) => boolean): void {
    this.#edit(name, (spec) => ({
      ...spec,
      routes: spec.routes.map((route, at) => (isAffected(route, at) ? closed(route) : route)),
    }))
  }

  #edit(name: string, change: (spec: ApiSpec) => ApiSpec): void {
    const api = this.#current.get(`Api ${name}`)
    if (api !== undefined && isApi(api))
      this.#current.set(`Api ${name}`, { ...api, spec: change(api.spec) })
  }

  #remove(name: string, path: string): void {
    // A collapsed API no longer has the routes that the issue refers to.
    const [before, now] = [this.#original, this.#current].map((all) => all.get(`Api ${name}`))
    if (before === undefined || now === undefined || !isApi(before) || !isApi(now)) return
    if (before.spec.routes.length !== now.spec.routes.length) return
    this.#removed.set(name, (this.#removed.get(name) ?? new Set<string>()).add(path))
  }

  #apis(): readonly Api[] {
    return [...this.#current.values()].filter(isApi)
  }
}

function definitionKey({ kind, name }: Pick<ImportedDefinition, 'kind' | 'name'>): string {
  return `${kind} ${name}`
}

function isApi(definition: ImportedDefinition): definition is Api {
  return definition.kind === 'Api'
}

function closed(route: Route): Route {
  const { path, match, methods, headers, query, priority } = route
  const conditions = withoutEmpty({ match, methods, headers, query, priority })
  return { path, ...conditions, plugins: CLOSED, [PLACE]: route[PLACE] }
}

function isClosed({ plugins }: Route): boolean {
  return plugins === CLOSED
}

/** Returns a valid prefix of all paths that a route was meant to match. */
function fixedStart({ match, path }: RouteSpec): string {
  let text = path
  if (match === 'regex') {
    const compiled = compileRegex(path)
    // A quantifier makes the character before it optional, and an alternative may begin with anything.
    const guessed = path.includes('|') ? '' : /^\^([\w/-]*)(?![*?{])/.exec(path)?.[1]
    text = compiled.ok ? compiled.regex.literal : (guessed ?? '')
  }
  const start = /^(?:\/[\w~-][\w.~-]*)*\/?/.exec(text.slice(0, 200))?.[0] ?? ''
  return start || '/'
}

/** `field` must be an optional one. */
function without<T extends object>(value: T, field: string): T {
  const copy = { ...value }
  Reflect.deleteProperty(copy, field)
  return copy
}
