import { describeConnectionFailure } from '#shared/net/connection-failure.ts'
import { headerPairs, httpRequest, ResponseTooLarge } from '#shared/net/http-client.ts'
import type { TargetGuard } from '#shared/net/target-guard.ts'
import type { CompiledRoute, CompiledUpstream } from '#shared/routing/types.ts'
import type { RequestSecrets } from '../../callers/secrets/request-secrets.ts'
import { fromReceivedLines, HttpHeaders, type HeadersInput } from '../../http/headers.ts'
import { PLUGIN_SCOPE } from '../phases/plugin-scope.ts'
import { failedResponse, type InnerMessage, type InnerResponse } from './inner-message.ts'
import { sendToUpstream, type UpstreamDependencies } from './subrequest.ts'

/** Default time for an inner request of a plugin, up to the end of its response. @limit Other plugins */
const INNER_REQUEST_MS_DEFAULT = 5_000
/** Default size of the response body of an inner request. @limit Other plugins */
const INNER_RESPONSE_BYTES_DEFAULT = 1_024 * 1_024
/** Connections of one pool of inner requests to one origin, such as those of a `forward-auth` plugin in one worker. Further calls wait. @limit Other plugins */
const INNER_CONNECTIONS_MAX = 256
/** Head of the response to an inner request to a URL, such as that of the `forward-auth` service. @limit Other plugins */
const INNER_HEAD_BYTES_MAX = 128 * 1_024

/** Lets only the gateway send through an `Envelope`. */
export const SEND_INSIDE = Symbol('send inside the API')

/** Chooses a route. `matched` is the route of this API for the request, if any. Null, or a route of another API: none. */
export type ChooseRoute = (matched: CompiledRoute | null) => CompiledRoute | null

/** A request that a plugin sends. It is not retried. */
export type InnerRequest = {
  /** Default GET. */
  readonly method?: string
  readonly headers?: HeadersInput
  /** A text is sent as UTF-8. */
  readonly body?: Buffer | string
  /** For the whole response. Default 5,000. */
  readonly timeoutMs?: number
  /** Of the response body. Default 1 MiB. */
  readonly responseBytesMax?: number
} & (ToUrl | ToUpstream | ToOwnApi)

type ToUrl = {
  /** The target guard decides whether the gateway may call it. Redirects are not followed. */
  readonly url: string
  /** Replaces the host of the URL in the Host header. */
  readonly host?: string | undefined
  /** Certificate authorities in place of those of the system, as PEM. */
  readonly ca?: string | undefined
  /** Requests with the same object share connections. Default: all of the worker do. */
  readonly pool?: object
}

type ToUpstream = {
  /** From `namedUpstream`. The request uses its balancing, TLS and health checks, but is not recorded. */
  readonly upstream: CompiledUpstream
  /** Path and query, encoded. */
  readonly path: string
  /** The Secrets whose placeholders the request may contain. */
  readonly secrets?: RequestSecrets
}

type ToOwnApi = {
  /** An `Envelope`. The request passes all plugins of the same API as the same client, and gets its own record. */
  readonly envelope: {
    [SEND_INSIDE](message: InnerMessage, route: ChooseRoute): Promise<InnerResponse>
  }
  /** Path and query, encoded. */
  readonly path: string
  /** Default: the route that matches. */
  readonly route?: ChooseRoute
}

/** Sends an inner request. */
export type SendInner = (request: InnerRequest) => Promise<InnerResponse>

const METHOD = /^[!#$%&'*+.^_`|~0-9A-Za-z-]+$/
const PATH = /^\/[\x21-\x7e\x80-\xff]*$/
const NO_BODY = Buffer.alloc(0)

/** Returns the function `send` of a worker's plugins. */
export function innerSender(
  dependencies: UpstreamDependencies & { readonly guard: TargetGuard },
): SendInner {
  const { guard } = dependencies
  return async (request) => {
    const message = messageOf(request)
    if (!METHOD.test(message.method) || !PATH.test('url' in request ? '/' : request.path))
      return failedResponse('refused', 'the method or the path is invalid: percent-encode the path')
    if ('envelope' in request)
      return request.envelope[SEND_INSIDE](message, request.route ?? ((matched) => matched))
    if ('url' in request) return sendToUrl(request, message, guard)
    // Connections to targets outlive the call, so they are opened outside the plugin's scope.
    return PLUGIN_SCOPE.exit(() => sendToUpstream({ ...request, ...message }, dependencies))
  }
}

function messageOf(request: InnerRequest): InnerMessage {
  const { method = 'GET', body = NO_BODY } = request
  const target = 'url' in request ? '' : request.path
  const [path = ''] = target.split('?', 1)
  return {
    method,
    path,
    query: target.slice(path.length + 1),
    headers: new HttpHeaders(request.headers),
    body: typeof body === 'string' ? Buffer.from(body) : body,
    timeoutMs: request.timeoutMs ?? INNER_REQUEST_MS_DEFAULT,
    responseBytesMax: request.responseBytesMax ?? INNER_RESPONSE_BYTES_DEFAULT,
  }
}

async function sendToUrl(
  { url, host, ca, pool }: ToUrl,
  { method, headers, body, timeoutMs, responseBytesMax }: InnerMessage,
  guard: TargetGuard,
): Promise<InnerResponse> {
  try {
    const response = await httpRequest({
      url,
      guard,
      method,
      headers: [...headers.rawEntries().flat(), ...(host === undefined ? [] : ['Host', host])],
      body: body.length === 0 ? null : body,
      timeoutMs,
      responseBytesMax,
      pool: poolFor(pool ?? guard, ca),
      connectionsMax: INNER_CONNECTIONS_MAX,
      headBytesMax: INNER_HEAD_BYTES_MAX,
      ...(ca !== undefined && { tls: () => ({ ca }) }),
    })
    const lines = headerPairs(response).map(([name, value]) => `${name}: ${value}\r\n`)
    const { status, bytes } = response
    return { status, headers: fromReceivedLines(lines.join('')), body: bytes, failure: null }
  } catch (error) {
    const reason = describeConnectionFailure(error)
    if (error instanceof ResponseTooLarge) return failedResponse('too-large', reason)
    return failedResponse(Object(error).name === 'TimeoutError' ? 'timeout' : 'broken', reason)
  }
}

const POOLS = new WeakMap<object, Map<string | undefined, object>>()

/** A connection that one authority has verified must not serve a request that trusts another. */
function poolFor(owner: object, ca: string | undefined): object {
  const byAuthority = POOLS.get(owner) ?? new Map<string | undefined, object>()
  POOLS.set(owner, byAuthority)
  const pool = byAuthority.get(ca) ?? {}
  byAuthority.set(ca, pool)
  return pool
}
