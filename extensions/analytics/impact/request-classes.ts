import { isCallerHop } from '#shared/records/hop.ts'
import { tableOfGroup } from '#shared/routing/groups/group-table.ts'
import { possibleRoutes } from '#shared/routing/match/explain.ts'
import { MESH_HOST } from '#shared/routing/match/hosts.ts'
import type { RouteEntry } from '#shared/routing/match/route-entry.ts'
import { isEvaded, matchRoute, otherRoutes, type RoutingTable } from '#shared/routing/table.ts'
import type { RequestView } from '#shared/routing/types.ts'
import type { ScanRows } from '../store/scans.ts'
import { TEXT_CHARS_MAX } from '../store/traffic-query.ts'
import type { Proposal } from './proposal.ts'

/** Examples kept for each class. */
const EXAMPLES_MAX = 3
/** With more combinations of conditional routes, the effect is unknown. */
const MOVES_MAX = 64

/** The doubt about requests that cannot be routed at all. */
export const NOT_STORED = 'their path or host is not stored'

/** The route of a request now, and after the change. Null: there is none. */
export type Move = {
  readonly from: RouteEntry
  readonly to: RouteEntry | null
  /** Whether the target would receive another path. */
  readonly isRewritten: boolean
}

/** Requests that both configs route in the same way. */
export type RequestClass = {
  readonly index: number
  readonly group: string
  readonly api: string | null
  readonly method: string
  /** The calling service. Null: the requests arrived on a public port. */
  readonly service: string | null
  /** Several: it depends on a header or on the query. */
  readonly moves: readonly Move[]
  /** What the records lack to route these requests, or null. */
  readonly doubt: string | null
  /** `GET /orders/{…}`. */
  readonly pattern: string
  readonly examples: string[]
  readonly recordedApis: Set<string | null>
}

/** The tables of gateway groups, built on first use. */
export class GroupTables {
  readonly #all: RoutingTable
  readonly #tables = new Map<string, RoutingTable>()

  constructor(all: RoutingTable) {
    this.#all = all
  }

  *of(group: string): Generator<undefined, RoutingTable> {
    const table = this.#tables.get(group) ?? (yield* tableOfGroup(this.#all, group))
    this.#tables.set(group, table)
    return table
  }
}

/** Sorts distinct requests into classes, so that the rest of the work does not depend on the number of paths. */
export class RequestClasses {
  readonly list: RequestClass[] = []
  readonly #byKey = new Map<string, RequestClass>()
  readonly #before: GroupTables
  readonly #after: GroupTables

  constructor({ before, after }: Proposal) {
    this.#before = new GroupTables(before.table)
    this.#after = new GroupTables(after.table)
  }

  /** Returns the index of the request's class. -1: it has no route now, so it cannot lose anything. */
  *add(row: ScanRows['paths']): Generator<undefined, number> {
    const [, group, recorded, host, method, path] = row
    const before = yield* this.#before.of(group)
    const after = yield* this.#after.of(group)
    const request = buildRequestView(row)
    const service = findCallingService(row)
    const hasHosts = service === null && (before.hosts.named !== null || after.hosts.named !== null)
    const isLost = path === null || (host === null && hasHosts)
    const moves = isLost ? [] : findMoves(request, { before, after }, recorded)
    const [first] = moves
    if (first === undefined && !isLost) return -1
    const doubt = isLost ? NOT_STORED : findDoubt(request, moves, before, after)
    const pattern = `${method} ${formatPattern(request.path, first)}`
    const api = first?.from.api ?? recorded
    let key = `${group} ${api} ${service ?? ''} ${doubt} ${pattern}`
    for (const { from, to, isRewritten } of moves)
      key += ` ${from.api}/${from.at} ${to?.api}/${to?.at} ${isRewritten}`
    let found = this.#byKey.get(key)
    if (found === undefined) {
      const head = { index: this.list.length, group, api, method, service, moves, doubt, pattern }
      found = { ...head, examples: [], recordedApis: new Set() }
      this.#byKey.set(key, found)
      this.list.push(found)
    }
    found.recordedApis.add(recorded)
    if (path !== null && found.examples.length < EXAMPLES_MAX)
      found.examples.push(`${method} ${path}`)
    return found.index
  }
}

/** The request of a row, without headers and query: records do not have their values. */
export function buildRequestView(row: ScanRows['paths']): RequestView {
  const [, , , recordedHost, method, path] = row
  const service = findCallingService(row)
  const host = service === null ? (recordedHost ?? '') : MESH_HOST
  return { method, host, path: path ?? '', query: '', header: () => undefined }
}

function findCallingService(row: ScanRows['paths']): string | null {
  const [, , , , , , hop, service] = row
  return isCallerHop(hop) ? null : service
}

/** Returns the routes that a request may match, in order. More than one: a header or the query decides. */
export function matchRoutes(
  table: RoutingTable,
  request: RequestView,
): readonly (RouteEntry | null)[] {
  const probe = new Probe(request)
  const route = matchRoute(table, probe)
  return probe.isAsked ? possibleRoutes(table, request) : [route]
}

/** A request that notices when a route has a condition on a header or on the query. */
class Probe implements RequestView {
  readonly method: string
  readonly host: string
  readonly path: string
  isAsked = false

  constructor({ method, host, path }: RequestView) {
    this.method = method
    this.host = host
    this.path = path
  }

  get query(): string {
    this.isAsked = true
    return ''
  }

  get localPort(): undefined {
    this.isAsked = true
    return undefined
  }

  header(): undefined {
    this.isAsked = true
  }
}

function findMoves(
  request: RequestView,
  { before, after }: { readonly before: RoutingTable; readonly after: RoutingTable },
  recorded: string | null,
): readonly Move[] {
  const froms = matchRoutes(before, request)
  const tos = matchRoutes(after, request)
  // With the same conditions in the same order, a request takes the same place in both lists.
  const isParallel =
    froms.length === tos.length &&
    froms.slice(0, -1).every((from, at) => from?.conditions === tos[at]?.conditions)
  const isRecorded = (from: RouteEntry | null): boolean => (from?.api ?? null) === recorded
  const isReported = froms.some(isRecorded)
  const moves: Move[] = []
  for (const [at, from] of froms.entries()) {
    if (from === null || (isReported && !isRecorded(from)) || moves.length > MOVES_MAX) continue
    for (const to of isParallel ? tos.slice(at, at + 1) : tos) {
      const isRewritten =
        to !== null && to.traits.rewritePath(request.path) !== from.traits.rewritePath(request.path)
      moves.push({ from, to, isRewritten })
    }
  }
  return moves
}

function findDoubt(
  request: RequestView,
  moves: readonly Move[],
  before: RoutingTable,
  after: RoutingTable,
): string | null {
  if (moves.length > MOVES_MAX) return 'their route depends on a header or on the query'
  if (request.path.length >= TEXT_CHARS_MAX) return 'their path is too long to be stored'
  const isAmbiguous = (table: RoutingTable, route: RouteEntry): boolean =>
    otherRoutes(table, request, route).some((other) => isEvaded(other, route, table, request))
  return moves.some(({ from, to }) => to && isAmbiguous(after, to) && !isAmbiguous(before, from))
    ? 'their path would be ambiguous'
    : null
}

/** The path of the more specific route, with `{…}` for what follows a prefix. */
function formatPattern(path: string, move: Move | undefined): string {
  if (move === undefined) return '{…}'
  const { from, to } = move
  const route = to !== null && to.text.length > from.text.length ? to : from
  const { match } = route.traits
  if (path === route.path || (match !== 'prefix' && match !== 'text-prefix')) return route.path
  return `${route.path}${match === 'prefix' && !route.path.endsWith('/') ? '/' : ''}{…}`
}
