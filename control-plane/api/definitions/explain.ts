import { CONFIG, type RouteExplanation } from '#shared/api/config.ts'
import type { FieldsOf } from '#shared/api/contract.ts'
import { fieldSeparator } from '#shared/text/cookies.ts'
import type { Definition, Kind } from '#shared/definitions/kinds.ts'
import { tableOfGroup } from '#shared/routing/groups/group-table.ts'
import { adoptInSteps, EMPTY_TABLE } from '#shared/routing/table.ts'
import { explainHops } from '#shared/routing/match/explain-hops.ts'
import {
  explainStream,
  readStreamUrl,
  type StreamExplanation,
} from '#shared/routing/match/explain-stream.ts'
import type { Explanation, RequestView } from '#shared/routing/types.ts'
import { localCall } from '../calls.ts'
import type { ApiContext } from '../context.ts'
import { seenBy, seenByName, type Sees } from './shown.ts'
import { runInSlices } from '#shared/process/slices.ts'
import { Issues } from '../input.ts'
import { definitionKey } from '#shared/definitions/changes.ts'
import { portOfUrl } from '#shared/routing/listeners.ts'
import type { Replicas } from '../gateways/replica-registry.ts'

/** What an explanation may show to the caller. */
type Viewer = {
  readonly sees: (api: string) => boolean
  readonly listReplicas: (group: string) => Replicas
  readonly findClosed: (api: string) => Definition['closed']
}

/** `GET /v1/explain`: the route that a request would match, or the Stream for a connection, and why the next candidates do not match. */
export const EXPLAIN_CALL = localCall(CONFIG.explain, async ({ api, request, query }) => {
  const { revision = api.plane.state.revision, rollout } = query
  const isCurrent = revision === api.plane.state.revision && rollout === undefined
  const { state, sees } = isCurrent
    ? { state: api.plane.state, sees: seenByName(api, request) }
    : pastConfig(
        withStaged(await api.plane.state.configAt(revision), rollout),
        seenBy(api, request),
      )
  const connection = readStreamUrl(query.url)
  if (connection !== null) {
    const explained = await runInSlices(state.explainStream(connection, query.group))
    return { revision, ...shownStreams(explained, (name) => sees('Stream', name)) }
  }
  const view = { ...readView(query), atMs: api.clock.now() }
  const table = await runInSlices(state.routingTable())
  const explained = await runInSlices(explainHops(table, view, query))
  const registry = isCurrent ? api.services.find('replicaRegistry') : null
  const viewer: Viewer = {
    sees: (name) => sees('Api', name),
    listReplicas: (group) => registry?.list(group, seenBy(api, request)),
    findClosed: (name) => (isCurrent ? api.hub.groups.index.find('Api', name)?.closed : undefined),
  }
  await api.hub.groups.settled()
  return { revision, ...shownDecision(explained, viewer) }
})

/** The config that the canaries of a rollout serve. */
function withStaged(config: readonly Definition[], rollout: string | undefined) {
  if (rollout === undefined) return config
  const byKey = new Map(config.map((each) => [definitionKey(each.kind, each.name), each]))
  for (const { kind, spec, revision } of config) {
    if (kind !== 'StagedChange' || spec.rollout !== rollout) continue
    // It was validated when the rollout started.
    const staged = { ...spec.definition, revision, createdRevision: revision } as Definition
    if (spec.op === 'put') byKey.set(definitionKey(staged.kind, staged.name), staged)
    if (spec.op === 'delete') byKey.delete(definitionKey(staged.kind, staged.name))
  }
  return [...byKey.values()]
}

/** Explains under the definitions of an earlier revision. Their teams at that time decide who may see them. */
function pastConfig(definitions: readonly Definition[], isSeen: Sees) {
  const state: Pick<ApiContext['plane']['state'], 'routingTable' | 'explainStream'> = {
    *routingTable() {
      const changes = definitions.map((definition) => ({ op: 'put', definition }) as const)
      return (yield* adoptInSteps(EMPTY_TABLE, changes)).table
    },
    *explainStream(question, group) {
      return explainStream(yield* tableOfGroup(yield* state.routingTable(), group), question)
    },
  }
  const sees = (kind: Kind, name: string): boolean =>
    isSeen(definitions.find((each) => each.kind === kind && each.name === name) ?? { kind })
  return { state, sees }
}

/** Whether a call is allowed reveals `callers`, so the caller must see the APIs that decide it. */
function shownDecision(explanation: Explanation, viewer: Viewer): RouteExplanation {
  const { call, restricted } = explanation
  const shown = shownRoutes(explanation, viewer)
  if (call === undefined)
    return restricted !== undefined && viewer.sees(restricted.api)
      ? { ...shown, restricted }
      : shown
  const { apis, ...verdict } = call
  if (!apis.every(viewer.sees))
    return { ...shown, hidden: true, call: { from: call.from, to: call.to } }
  const replicas = viewer.listReplicas(call.to)
  return { ...shown, call: { ...verdict, ...(replicas && { replicas }) } }
}

/** Removes APIs that the caller may not see. `hidden`: such an API matches the request, or has a path that could match it. */
function shownRoutes({ matched, candidates }: Explanation, viewer: Viewer): RouteExplanation {
  const { sees } = viewer
  const shown = candidates.filter(({ api }) => sees(api))
  if (matched === null) return { matched, candidates: shown }
  if (!sees(matched.api)) {
    const name = JSON.stringify(matched.api)
    const nameless = shown.map(({ reason, ...candidate }) => ({
      ...candidate,
      reason: reason.replaceAll(name, 'another API'),
    }))
    return { matched: null, hidden: true, candidates: nameless }
  }
  const { next, stricter, ...rest } = matched
  const closed = viewer.findClosed(matched.api)
  if (closed?.routes.includes(matched.route) === true) {
    const notes = [`the route is closed, and responds with 503: ${closed.reason}`]
    return { matched: { ...rest, notes }, candidates: shown }
  }
  const isShown = stricter === undefined || sees(stricter.api)
  const other = isShown
    ? stricter
    : { hidden: true as const, ambiguousPaths: stricter.ambiguousPaths }
  return {
    matched: {
      ...rest,
      ...(other && { stricter: other }),
      ...(next && { next: shownDecision(next, viewer) }),
    },
    candidates: shown,
  }
}

function shownStreams(
  { matched, candidates }: StreamExplanation,
  sees: (stream: string) => boolean,
) {
  const shown = candidates.filter(({ stream }) => sees(stream))
  const isHidden = matched !== null && !sees(matched.stream)
  return isHidden
    ? { matched: null, hidden: true as const, candidates: shown }
    : { matched, candidates: shown }
}

/** Scheme and authority, path, query, fragment. The path stays as written. */
const URL_PARTS = /^(?:https?:\/\/([^/?#]*))?(\/[^?#]*)?(?:\?([^#]*))?(?:#.*)?$/i

/** Parses a request as routing sees it. Throws INVALID_REQUEST. */
export function readView({
  method,
  url,
  header,
}: Pick<FieldsOf<typeof CONFIG.explain, 'query'>, 'method' | 'url' | 'header'>): RequestView {
  const issues = new Issues()
  if (!/^[!#$%&'*+.^_`|~0-9A-Za-z-]{1,32}$/.test(method)) issues.add('method', 'must be a method')
  const parts = URL_PARTS.exec(url)
  if (parts === null || url === '') {
    issues.add(
      'url',
      'must be http://host/path, a path that begins with "/", tls://name:port or tcp://host:port',
    )
  }
  const headers = readHeaders(header, issues)
  issues.finishHead()
  const authority = parts?.[1]?.replace(/^.*@/, '') ?? headers.get('host') ?? ''
  if (!headers.has('host') && authority !== '') headers.set('host', authority)
  return {
    method: method.toUpperCase(),
    host: authority.toLowerCase().replace(/\.?(:\d*)?$/, ''),
    localPort: portOfUrl(url),
    path: parts?.[2] ?? '/',
    query: parts?.[3] ?? '',
    header: (name) => headers.get(name),
  }
}

function readHeaders(lines: readonly string[], issues: Issues): Map<string, string> {
  const headers = new Map<string, string>()
  for (const line of lines) {
    const at = line.indexOf(':')
    const name = line.slice(0, at).trim().toLowerCase()
    if (at < 1 || name === '') {
      issues.add('header', `must be "name: value", not ${JSON.stringify(line)}`)
      continue
    }
    const value = line.slice(at + 1).trim()
    const earlier = headers.get(name)
    headers.set(name, earlier === undefined ? value : earlier + fieldSeparator(name) + value)
  }
  return headers
}
