import { CALLER_HEADER, MESH_SUFFIX, SERVICE_PROVIDER } from '../../definitions/service-identity.ts'
import { DEFAULT_GROUP, GROUP_NAME, hasGroup } from '../../base/groups.ts'
import { findApi, upstreamAt, type RoutingTable } from '../compile/draft.ts'
import { tableOfGroup } from '../groups/group-table.ts'
import { iterateValues } from '../hash-map.ts'
import type { ExplainedCall, ExplainedRequest, Explanation } from '../types.ts'
import { explainInSteps, toNextRequest } from './explain.ts'
import { ANY_HOST, MESH_HOST } from './hosts.ts'

/** Services that an explanation follows a request through. Their routes may form a loop. */
const CALLS_MAX = 8

/** Where a request arrives. */
export type Arrival = {
  readonly group: string
  /** The service that sends it to that group. Omitted: a client or the group's own application. */
  readonly caller?: string | undefined
  /** `first`: the calls to other services are not followed. */
  readonly hops: 'all' | 'first'
}

type Call = Pick<ExplainedCall, 'from' | 'to'>

/** `all` is the table of all groups. */
type Trip = { readonly all: RoutingTable; readonly callsLeft: number }

/**
 * Like `explainInSteps`, but follows a request from one gateway group to the next. `all` is the table of all groups. A URL with a service
 * as its host is a call of the group's application, unless one of the group's public APIs lists that host.
 */
export function* explainHops(
  all: RoutingTable,
  request: ExplainedRequest,
  { group, caller, hops }: Arrival,
): Generator<undefined, Explanation> {
  const trip = { all, callsLeft: hops === 'all' ? CALLS_MAX : 0 }
  if (caller !== undefined) return yield* explainCall(trip, request, { from: caller, to: group })
  const table = yield* tableOfGroup(all, group)
  const own = yield* explainInSteps(table, request)
  const isOwnHost = own.matched !== null && own.matched.host !== ANY_HOST.text
  // A path with a Host header has no port.
  const mayBeCall = hops === 'all' && request.localPort !== undefined && !isOwnHost
  const call = mayBeCall ? findCallByHost(all, group, request.host) : undefined
  if (call !== undefined) return yield* explainCall(trip, request, call)
  if (own.matched !== null) return yield* follow(trip, request, group, own)
  const { matched } = yield* explainInSteps(table, { ...request, host: MESH_HOST })
  return matched === null ? own : { ...own, restricted: { api: matched.api } }
}

function findCallByHost(all: RoutingTable, from: string, host: string): Call | undefined {
  if (host.endsWith(MESH_SUFFIX)) return { from, to: host.slice(0, -MESH_SUFFIX.length) }
  return GROUP_NAME.test(host) && isService(all, host) ? { from, to: host } : undefined
}

/** An API for all groups does not turn every host into a service. */
function isService(all: RoutingTable, group: string): boolean {
  return listApis(all, group).some(({ definition: { spec } }) =>
    (spec.groups ?? [DEFAULT_GROUP]).includes(group),
  )
}

function listApis(all: RoutingTable, group: string) {
  return [...iterateValues(all.apis)].filter(
    ({ definition: { spec } }) => spec.callers !== undefined && hasGroup(spec.groups, group),
  )
}

function* explainCall(
  trip: Trip,
  request: ExplainedRequest,
  call: Call,
): Generator<undefined, Explanation> {
  const { from, to } = call
  const received: ExplainedRequest = {
    ...request,
    host: MESH_HOST,
    header: (header) => (header === CALLER_HEADER.toLowerCase() ? from : request.header(header)),
  }
  const decision = yield* explainInSteps(yield* tableOfGroup(trip.all, to), received)
  const verdict = judgeCall(trip.all, call, decision)
  const followed =
    verdict.refusal === undefined ? yield* follow(trip, received, to, decision) : decision
  return { ...followed, call: { from, to, ...verdict } }
}

/** The matched route decides. Without one, a caller that any route of the service admits gets 404. */
function judgeCall(
  all: RoutingTable,
  call: Call,
  { matched }: Explanation,
): Pick<ExplainedCall, 'apis' | 'refusal'> {
  const { from, to } = call
  const served = listApis(all, to)
  if (served.length === 0) return { apis: [], refusal: `no API of the group ${to} has callers` }
  const routes =
    matched === null
      ? served.flatMap((api) => api.routes)
      : (findApi(all, matched.api)?.routes ?? []).filter(({ at }) => at === matched.route)
  const apis = [...new Set(routes.map(({ api }) => api))]
  if (routes.some(({ traits }) => hasGroup(traits.callers ?? [], from))) return { apis }
  const place =
    matched === null ? `any route of ${to}` : `Api/${matched.api} route ${matched.route}`
  return {
    apis,
    refusal: `403 CALLER_NOT_ALLOWED, because ${from} is not among the callers of ${place}`,
  }
}

/** Adds the decision of the service that a route calls, also from within an internal API. */
function* follow(
  trip: Trip,
  request: ExplainedRequest,
  group: string,
  decision: Explanation,
): Generator<undefined, Explanation> {
  const { matched } = decision
  if (matched === null || matched.response !== undefined || trip.callsLeft === 0) return decision
  const sent = toNextRequest(request, '', matched)
  if (matched.next !== undefined) {
    const next = yield* follow(trip, sent, group, matched.next)
    return { ...decision, matched: { ...matched, next } }
  }
  const discovery = upstreamAt(trip.all, matched.upstream)?.discovery
  if (discovery?.provider !== SERVICE_PROVIDER || typeof discovery.options !== 'string')
    return decision
  const call = { from: group, to: discovery.options }
  const next = yield* explainCall({ ...trip, callsLeft: trip.callsLeft - 1 }, sent, call)
  return { ...decision, matched: { ...matched, next } }
}
