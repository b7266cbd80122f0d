import type { Request, Response } from 'express'
import { TARGET_LINE_BYTES_MAX } from '../../../shared/limits.ts'
import { fieldSeparator } from '../../../shared/text/cookies.ts'
import {
  readStreamUrl,
  type StreamExplanation,
} from '../../../shared/routing/match/explain-stream.ts'
import type { Explanation, RequestView } from '../../../shared/routing/types.ts'
import { sendResponse } from '../response.ts'
import type { Call } from '../calls.ts'
import type { ApiContext } from '../context.ts'
import { Query } from '../bodies/query.ts'
import { CONSISTENCY, finishRead } from './reads.ts'
import { seenByName } from './shown.ts'
import { runInSlices } from '../../../shared/process/slices.ts'

const EXPLAIN_HEADERS_MAX = 64

/**
 * `GET /v1/explain`: the route that a request would take, or the Stream for a connection, and why the next candidates
 * do not match.
 */
export const EXPLAIN_CALLS: readonly Call[] = [
  {
    path: '/v1/explain',
    methods: { get: { need: { right: 'read', kind: 'Api' }, handle: explain } },
  },
]

async function explain(api: ApiContext, request: Request, response: Response): Promise<void> {
  const query = new Query(request.url, ['method', 'url', 'header', CONSISTENCY])
  const decide = readExplainQuery(query, api.clock.now())
  await finishRead(api, query)
  const { state } = api.plane
  const { revision } = state
  const told = await decide(state, seenByName(api, request))
  sendResponse(response, { status: 200, revision, body: { revision, ...told } })
}

type SeesName = ReturnType<typeof seenByName>

type Decide = (state: ApiContext['plane']['state'], sees: SeesName) => object | Promise<object>

function readExplainQuery(query: Query, atMs: number): Decide {
  const question = readStreamUrl(query.text('url', TARGET_LINE_BYTES_MAX) ?? '')
  if (question === null) {
    const view = { ...readView(query), atMs }
    return async (state, sees) =>
      shownRoutes(await runInSlices(state.explain(view)), (api) => sees('Api', api))
  }
  // Connections have no method and no headers.
  query.text('method')
  query.all('header', EXPLAIN_HEADERS_MAX)
  return async (state, sees) =>
    shownStreams(await runInSlices(state.explainStream(question)), (stream) =>
      sees('Stream', stream),
    )
}

/**
 * Removes Apis that the caller may not see. `hidden`: such an Api matches the request, or has a path that could match
 * it.
 */
function shownRoutes({ matched, candidates }: Explanation, sees: (api: string) => boolean): object {
  const shown = candidates.filter(({ api }) => sees(api))
  if (matched === null) return { matched, candidates: shown }
  if (!sees(matched.api)) {
    const name = JSON.stringify(matched.api)
    const nameless = shown.map(({ reason, ...candidate }) => ({
      ...candidate,
      reason: reason.replaceAll(name, 'another Api'),
    }))
    return { matched: null, hidden: true, candidates: nameless }
  }
  const { next, stricter, ...rest } = matched
  const isShown = stricter === undefined || sees(stricter.api)
  const other = isShown ? stricter : { hidden: true, ambiguousPaths: stricter.ambiguousPaths }
  return {
    matched: {
      ...rest,
      ...(other && { stricter: other }),
      ...(next && { next: shownRoutes(next, sees) }),
    },
    candidates: shown,
  }
}

function shownStreams(
  { matched, candidates }: StreamExplanation,
  sees: (stream: string) => boolean,
): object {
  const shown = candidates.filter(({ stream }) => sees(stream))
  const isHidden = matched !== null && !sees(matched.stream)
  return isHidden
    ? { matched: null, hidden: true, candidates: shown }
    : { matched, candidates: shown }
}

/** Scheme and authority, path, query, fragment. The path stays as written. */
const URL_PARTS = /^(?:https?:\/\/([^/?#]*))?(\/[^?#]*)?(?:\?([^#]*))?(?:#.*)?$/i

function readView(query: Query): RequestView {
  const method = query.text('method') ?? 'GET'
  if (!/^[!#$%&'*+.^_`|~0-9A-Za-z-]{1,32}$/.test(method)) query.issue('method', 'must be a method')
  const url = query.text('url', TARGET_LINE_BYTES_MAX)
  const parts = URL_PARTS.exec(url ?? '')
  if (url === undefined) query.issue('url', 'is required')
  else if (parts === null || url === '') {
    query.issue(
      'url',
      'must be http://host/path, a path that begins with "/", tls://name:port or tcp://host:port',
    )
  }
  const headers = readHeaders(query)
  const authority = parts?.[1]?.replace(/^.*@/, '') ?? headers.get('host') ?? ''
  if (!headers.has('host') && authority !== '') headers.set('host', authority)
  return {
    method: method.toUpperCase(),
    host: authority.toLowerCase().replace(/\.?(:\d*)?$/, ''),
    path: parts?.[2] ?? '/',
    query: parts?.[3] ?? '',
    header: (name) => headers.get(name),
  }
}

function readHeaders(query: Query): Map<string, string> {
  const headers = new Map<string, string>()
  for (const line of query.all('header', EXPLAIN_HEADERS_MAX)) {
    const at = line.indexOf(':')
    const name = line.slice(0, at).trim().toLowerCase()
    if (at < 1 || name === '') {
      query.issue('header', `must be "name: value", not ${JSON.stringify(line)}`)
      continue
    }
    const value = line.slice(at + 1).trim()
    const earlier = headers.get(name)
    headers.set(name, earlier === undefined ? value : earlier + fieldSeparator(name) + value)
  }
  return headers
}
