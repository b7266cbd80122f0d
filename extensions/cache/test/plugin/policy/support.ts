import { headerReader, type FieldReader } from 'raftway/http'
import { HttpHeaders } from 'raftway/plugin'
import { reuse } from '#extensions/cache/plugin/policy/reuse.ts'
import { mayStore } from '#extensions/cache/plugin/policy/storage.ts'
import { compileSettings } from '#extensions/cache/plugin/settings.ts'
import type {
  CacheRequest,
  PolicyOptions,
  StoredResponse,
  TargetResponse,
} from '#extensions/cache/plugin/policy/types.ts'

/** The arrival time of responses in these tests, on the store's clock and in milliseconds since 1970. */
export const NOW = 5_000_000
const EPOCH = Date.UTC(2026, 0, 1, 12)
/** The same moment as a Date field. */
export const DATE = 'Thu, 01 Jan 2026 12:00:00 GMT'

export const OPTIONS: PolicyOptions = compileSettings({})

/** Fields as written in the tables: `ETag: "a" | Age: 5`. */
export function fields(text: string): FieldReader {
  return headerReader(parseHeaders(text))
}

export function parseHeaders(text: string): HttpHeaders {
  return HttpHeaders.deserialize(linesOf(text))
}

export function linesOf(text: string): string {
  return text
    .split(' | ')
    .map((line) => (line === '' ? '' : `${line}\r\n`))
    .join('')
}

export function request(text = '', more: Partial<CacheRequest> = {}): CacheRequest {
  return { method: 'GET', hasBody: false, caller: null, get: fields(text), ...more }
}

/** A response that arrived at NOW, with no delay. */
export function response(text: string, status = 200): TargetResponse {
  return { status, get: fields(text), requestedAtMs: NOW, respondedAtMs: NOW, epochMs: EPOCH }
}

export function stored(text: string, bodyBytes = 100, status = 200): StoredResponse {
  const decision = mayStore(
    request(),
    response(`Cache-Control: max-age=60 | ${text}`, status),
    OPTIONS,
  )
  if (decision.type === 'pass') throw new Error(`not stored: ${decision.reason}`)
  return { rules: decision.rules, status, get: fields(text), bodyBytes }
}

export type Case = {
  readonly request?: CacheRequest
  readonly response: TargetResponse
  readonly options?: Partial<PolicyOptions>
}

/**
 * Returns the outcome for a response: `fresh for 60 s` from now, `needs validation`, or the reason why it is not stored. Repeats the
 * same request to find out.
 */
export function fate({ request: asked = request(), response: given, options = {} }: Case): string {
  const all = { ...OPTIONS, ...options }
  const decision = mayStore(asked, given, all)
  if (decision.type === 'pass') return decision.reason
  const { rules } = decision
  const freshMs = rules.bornAtMs + rules.freshMs - given.respondedAtMs
  if (freshMs <= 0) return 'needs validation'
  const ends = [freshMs - 1, freshMs].map((ms) =>
    reuse(rules, asked, all, given.respondedAtMs + ms),
  )
  if (ends[0] !== 'fresh' || ends[1] === 'fresh') throw new Error(`wrong end: ${ends.join(', ')}`)
  return `fresh for ${freshMs / 1_000} s`
}
