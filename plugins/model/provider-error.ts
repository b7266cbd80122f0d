import { memberOf } from './json-members.ts'

/** An error that a provider has sent with status 200. */
export type ProviderError = {
  /** The HTTP status that it stands for. */
  readonly status: number
  /** The code is unknown, so the client may have caused the error. */
  readonly isUnknown?: boolean
  readonly type: string
  readonly code: string
  readonly message: string
  readonly param: string | null
}

/** Statuses by words in the code or the type of an error. The first match counts. */
const STATUSES: readonly (readonly [RegExp, number])[] = [
  [/rate_limit|quota|too_many_requests|slow_down|resource_exhausted|billing|usage_limit/, 429],
  [/overloaded/, 529],
  [/authentication|api_key/, 401],
  [/permission/, 403],
  [/not_found/, 404],
  [/unavailable/, 503],
  [/^(?:server|api|internal|internal_?server|upstream)_?error$/, 500],
  [/^timeout/, 504],
  [/invalid|bad_?request|policy|filter|safety|context|too_l|image|unsupported|mismatch/, 400],
]

/** Reads the error in a response or an event, in any of the formats. Null: it has none. */
export function readError(holder: unknown): ProviderError | null {
  const kind = memberOf(holder, 'object') === 'error' ? 'error' : memberOf(holder, 'type')
  const nested = memberOf(memberOf(holder, 'response') ?? holder, 'error')
  const isFailed = kind === 'response.failed' || memberOf(holder, 'status') === 'failed'
  // Some servers write an empty error into every response.
  const isEmpty = !nested || (typeof nested === 'object' && !Object.values(nested).some(Boolean))
  if (isEmpty && kind !== 'error' && !isFailed) return null
  const error = typeof nested === 'string' ? { message: nested } : nested || holder
  const [code, given, message, param] = ['code', 'type', 'message', 'param'].map((name) => {
    const value = memberOf(error, name)
    return typeof value === 'string' || typeof value === 'number' ? String(value) : ''
  })
  const named = given === 'error' || given === 'response.failed' ? '' : given
  const ofCode = extractStatus(code)
  // A word in the code, as in `image_url_unavailable`, must not blame the provider for an invalid request.
  const isClients = named === 'invalid_request_error' && (ofCode ?? 0) >= 500
  const status = isClients ? 400 : (ofCode ?? extractStatus(named))
  const type = named || code || 'api_error'
  return {
    status: status ?? 500,
    isUnknown: status === undefined,
    type,
    code: code || type,
    message: message || 'the response failed',
    param: param || null,
  }
}

/** OpenRouter, vLLM and llama.cpp put a status into `code`. */
function extractStatus(name = ''): number | undefined {
  if (/^[45]\d\d$/.test(name)) return Number(name)
  return STATUSES.find(([words]) => words.test(name.toLowerCase()))?.[1]
}

/** The error as the body of a response, or as the data of an event. Clients of both providers read this form. */
export function errorJson({ type, code, message, param }: ProviderError, more = {}): string {
  return JSON.stringify({ ...more, type: 'error', error: { type, code, message, param } })
}
