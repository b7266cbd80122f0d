import { NO_HEADERS, type ReadonlyHeaders } from '../../http/headers.ts'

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
  /** `refused`: the gateway has not sent it. `no-route`: the plugin's API has no route for it. `broken`: the connection failed. */
  readonly type: 'refused' | 'no-route' | 'timeout' | 'too-large' | 'broken'
  /** For the operator. */
  readonly reason: string
}

/** Returns the result of a request without a response. */
export function failedResponse(type: InnerFailure['type'], reason: string): InnerResponse {
  return { status: 0, headers: NO_HEADERS, body: Buffer.alloc(0), failure: { type, reason } }
}
