import {
  HttpHeaders,
  NO_HEADERS,
  reply,
  type Exchange,
  type HeadersInput,
  type ReadonlyHeaders,
  type Reply,
} from 'raftway/plugin'
import { ERROR_CODES, type ErrorCode } from 'raftway/util'
import { detectFormat, type Format } from './endpoints.ts'

/** Stops the retries of OpenAI's and Anthropic's clients. */
export const NO_RETRY = { 'X-Should-Retry': 'false' }
const JSON_TYPE: ReadonlyHeaders = new HttpHeaders({ 'Content-Type': 'application/json' })

/** Anthropic's types of errors by status. */
const TYPES: Readonly<Record<number, string>> = {
  401: 'authentication_error',
  402: 'billing_error',
  403: 'permission_error',
  404: 'not_found_error',
  413: 'request_too_large',
  429: 'rate_limit_error',
  503: 'overloaded_error',
  504: 'timeout_error',
}

/** OpenAI's codes that applications look for. Other errors keep the gateway's code. */
const CODES: Readonly<Partial<Record<ErrorCode, string>>> = {
  API_KEY_INVALID: 'invalid_api_key',
  OVER_RATE_LIMIT: 'rate_limit_exceeded',
  OVER_QUOTA: 'insufficient_quota',
}

/** A refusal with more detail than its code. */
export type ModelRefusal = Reply & { readonly openaiCode?: string }

/** Formats a gateway error as a provider would. */
export function providerError(reply: ModelRefusal, exchange: Exchange, requestId: string): Reply {
  const { code, message = '' } = reply
  const format = detectFormat(exchange)
  const id = { 'Request-Id': format === 'anthropic' && requestId !== '' ? requestId : null }
  const headers = JSON_TYPE.concat(reply.headers.omit(['content-type']), id, retryAdvice(reply))
  const isFinal = headers.get('x-should-retry') === 'false'
  const status = isFinal ? finalStatus(reply, exchange.header('user-agent')) : reply.status
  const type = TYPES[status] ?? (status < 500 ? 'invalid_request_error' : 'api_error')
  const known = reply.openaiCode ?? (code === null ? null : CODES[code])
  const error =
    format === 'anthropic'
      ? { type: 'error', error: { type, message }, request_id: requestId }
      : { error: { message, type, param: null, code: known ?? code } }
  return { ...reply, status, headers, body: Buffer.from(`${JSON.stringify(error)}\n`) }
}

/**
 * Returns the status at which a client stops after a final error. Codex 0.177 would repeat the call up to 30 times. Claude Code 2.1 would
 * silently change to an older model: see findings/claude-code-fallback.sh.
 */
function finalStatus({ code, status }: Reply, userAgent = ''): number {
  if (userAgent.startsWith('claude-cli/') && (status === 403 || status === 404)) return 402
  // After 401, Codex may renew its token.
  const isUnderstood = status === 426 || status === 429 || code?.startsWith('TOKEN_') === true
  return /^codex/i.test(userAgent) && !isUnderstood ? 400 : status
}

/** Clients retry 408, 409, 429 and 5xx. With Retry-After, the limit has already indicated whether waiting helps. */
function retryAdvice({ code, headers, status }: Reply): HeadersInput {
  if (headers.hasAny(['retry-after', 'x-should-retry'])) return NO_HEADERS
  const isCallers = status < 500 && status !== 408
  const isFinal =
    code !== null && Object.hasOwn(ERROR_CODES, code) && ERROR_CODES[code].retry === 'never'
  return isCallers || isFinal ? NO_RETRY : NO_HEADERS
}

/** The response to `GET /models`. */
export function modelList(names: readonly string[], format: Format): Reply {
  const data = names.map((name) => describeModel(name, format))
  const [first = null, last = null] = [names[0], names.at(-1)]
  return jsonReply(
    format === 'openai'
      ? { object: 'list', data }
      : { data, has_more: false, first_id: first, last_id: last },
  )
}

/** The response to `GET /models/NAME`. */
export function modelEntry(name: string, format: Format): Reply {
  return jsonReply(describeModel(name, format))
}

/** The gateway does not know when a model was created. */
function describeModel(id: string, format: Format): object {
  return format === 'openai'
    ? { id, object: 'model', created: 0, owned_by: 'raftway' }
    : { type: 'model', id, display_name: id, created_at: '1970-01-01T00:00:00Z' }
}

function jsonReply(value: object): Reply {
  return reply({ headers: JSON_TYPE, body: `${JSON.stringify(value)}\n` })
}
