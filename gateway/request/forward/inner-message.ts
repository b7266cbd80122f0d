import {
  HttpHeaders,
  NO_HEADERS,
  type HeadersInput,
  type ReadonlyHeaders,
} from '../../http/headers.ts'

/** Default time for an inner request of a plugin, up to the end of its response. @limit Other plugins */
const INNER_REQUEST_MS_DEFAULT = 5_000
/** Default size of the response body of an inner request. @limit Other plugins */
const INNER_RESPONSE_BYTES_DEFAULT = 1_024 * 1_024

const METHOD = /^[!#$%&'*+.^_`|~0-9A-Za-z-]+$/
const PATH = /^\/[\x21-\x7e\x80-\xff]*$/
const NO_BODY = Buffer.alloc(0)

/** The options of every inner request, whatever its destination. */
export type InnerOptions = {
  /** Default GET. */
  readonly method?: string
  readonly headers?: HeadersInput
  /** A text is sent as UTF-8. */
  readonly body?: Buffer | string
  /** For the whole response. Default 5,000. */
  readonly timeoutMs?: number
  /** Of the response body. Default 1 MiB. */
  readonly responseBytesMax?: number
}

/** An inner request with its defaults, and the bounds of its response. */
export type InnerMessage = {
  readonly method: string
  readonly path: string
  /** Without the `?`. */
  readonly query: string
  readonly headers: ReadonlyHeaders
  readonly body: Buffer
  /** The request is cancelled when its response body is larger, or is not complete after `timeoutMs`. */
  readonly responseBytesMax: number
  readonly timeoutMs: number
}

/** The response to an inner request. After a failure, it has at most the part that had arrived. */
export type InnerResponse = {
  /** 0: there is none. */
  readonly status: number
  readonly headers: ReadonlyHeaders
  readonly body: Buffer
  /** Null: the response is complete, whatever its status. */
  readonly failure: InnerFailure | null
}

/** Why an inner request has no complete response. */
export type InnerFailure = {
  /**
   * `refused`: the gateway has not sent it. `no-route`: the plugin's API has no route for it. `broken`: the connection failed.
   * `unreachable`: no connection to the URL was made, so its server has not received the request.
   */
  readonly type: 'refused' | 'no-route' | 'timeout' | 'too-large' | 'unreachable' | 'broken'
  /** For the operator. */
  readonly reason: string
}

/** Returns the result of a request without a response. */
export function failedResponse(type: InnerFailure['type'], reason: string): InnerResponse {
  return { status: 0, headers: NO_HEADERS, body: Buffer.alloc(0), failure: { type, reason } }
}

/** The result of a request that `createMessage` rejects. */
export const INVALID_MESSAGE = failedResponse(
  'refused',
  'the method or the path is invalid: percent-encode the path',
)

/** Applies the defaults. `target` is the path with the query. Returns null if it or the method is invalid. Throws for an invalid header. */
export function createMessage(options: InnerOptions, target: string): InnerMessage | null {
  const { method = 'GET', body = NO_BODY } = options
  if (!METHOD.test(method) || !PATH.test(target)) return null
  const [path = ''] = target.split('?', 1)
  return {
    method,
    path,
    query: target.slice(path.length + 1),
    headers: new HttpHeaders(options.headers),
    body: typeof body === 'string' ? Buffer.from(body) : body,
    timeoutMs: options.timeoutMs ?? INNER_REQUEST_MS_DEFAULT,
    responseBytesMax: options.responseBytesMax ?? INNER_RESPONSE_BYTES_DEFAULT,
  }
}
