/* oxlint-disable typescript/no-explicit-any -- bodies and `state` hold what their script puts there */
// Types for scripts of the plugin `script`. Copy this file next to your scripts, and editors complete and check them:
//
//   /** @param {ScriptRequest} request */
//   function requestHead(request) { … }

/** Names are case-insensitive. Multiple values of one name are joined by `, `. */
interface ScriptHeaders extends Iterable<[string, string]> {
  get(name: string): string | null
  has(name: string): boolean
  /** Replaces all values of the header. */
  set(name: string, value: unknown): void
  /** Adds another value. */
  append(name: string, value: unknown): void
  delete(name: string): void
}

interface ScriptRequest {
  /** As in the header `X-Request-Id` of the response. */
  readonly id: string
  readonly method: string
  readonly host: string
  /** Assign a new value to change the path for the target. */
  path: string
  /** The text after `?`. Assign a new value to change the query for the target. */
  query: string
  readonly headers: ScriptHeaders
  readonly clientAddress: string
  readonly isTls: boolean
  readonly consumer: { readonly name: string; readonly labels: Record<string, string> } | null
  /** The claims of the caller's token. */
  readonly claims: Record<string, unknown> | null
  /**
   * In `requestBody`: a string, or bytes if it is not UTF-8. Assign a new value to change the body for the target; an object becomes JSON.
   */
  body: any
  /** Shared with the later functions of the same request. */
  readonly state: Record<string, any>
}

interface ScriptResponse {
  readonly status: number
  readonly headers: ScriptHeaders
  /** In `responseBody`, as `body` of a request. */
  body: any
  /** In `done`: the error of the gateway, such as `UPSTREAM_TIMEOUT`. */
  readonly code?: string | null
}

/** A response that a function returns to end the request. An object as body becomes JSON. */
interface ScriptReply {
  status?: number
  headers?: Record<string, unknown>
  body?: unknown
}

/** Calls an Upstream by name: `http://login/token`. */
declare function fetch(
  url: string,
  options?: { method?: string; headers?: Record<string, unknown>; body?: unknown },
): Promise<{
  readonly status: number
  readonly ok: boolean
  readonly headers: ScriptHeaders
  text(): Promise<string>
  json(): Promise<any>
}>

/** A placeholder for the value of a Secret. The name must be a string literal. */
declare function secret(name: string): string

type ScriptAlgorithm = 'sha256' | 'sha384' | 'sha512' | 'sha1' | 'md5'
type ScriptEncoding = 'hex' | 'base64' | 'base64url'

declare function hmac(
  algorithm: ScriptAlgorithm,
  key: string | Uint8Array,
  data: string | Uint8Array,
  encoding?: ScriptEncoding,
): string
declare function hash(
  algorithm: ScriptAlgorithm,
  data: string | Uint8Array,
  encoding?: ScriptEncoding,
): string
