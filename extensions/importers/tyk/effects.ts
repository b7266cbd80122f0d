import { stringify } from 'yaml'
import { documentIssues } from '#shared/definitions/document-issues.ts'
import { parseBodyTemplate } from '#plugins/transform/template/parse.ts'
import { parseValueTemplate } from '#shared/text/value-template.ts'
import { isEditable } from '../parts/editable.ts'
import { toRedirect } from '../parts/redirect.ts'
import { cacheFor, isLimit, buildLimit, parseSeconds, type Cache } from './common-plugins.ts'
import type { Context } from './context.ts'
import type { Field } from './field.ts'
import type { Effect, Plugins } from './model.ts'
import { runToEnd } from '#shared/base/steps.ts'
import { formatDuration } from '#shared/text/duration.ts'
import { headerEdits, type GivenHeaders } from './headers.ts'

const REPLY_CHARS_MAX = 65_536

/** A response that Tyk sends without calling the target. */
export type GivenReply = {
  readonly status: number
  readonly body: string
  readonly headers: readonly (readonly [name: string, value: string])[]
  /** Before the login. */
  readonly isOpen: boolean
}

/** Reports a setting that may have hidden or refused something, and closes every path that it applied to. */
export function lostEffect(
  field: Field,
  text: string,
  { remarks }: Pick<Context, 'remarks'>,
): Effect {
  remarks.lost(field, `${text}. The endpoint responds with 503`)
  return { type: 'block', cause: 'lost' }
}

/** Returns the effect of a fixed response. */
export function replyEffect(given: GivenReply, field: Field, { remarks }: Context): Effect {
  const { isOpen, body } = given
  const texts = [body, ...given.headers.map(([, value]) => value)]
  if (body.length > REPLY_CHARS_MAX || texts.some((text) => !parseValueTemplate(text).ok)) {
    remarks.lost(field, 'the response is too long, or has "{{". The endpoint responds with 503')
    return { type: 'reply', isOpen: false, reply: { status: 503 } }
  }
  const status = given.status >= 200 && given.status < 600 ? given.status : 200
  const headers = Object.fromEntries(given.headers.filter(([name]) => isEditable(name)))
  const redirect = toRedirect(status, headers)
  if (redirect !== null) return { type: 'reply', isOpen, reply: redirect }
  const reply = {
    status,
    ...(Object.keys(headers).length === 0 ? {} : { headers }),
    ...(body === '' || [204, 205, 304].includes(status) ? {} : { body }),
  }
  return { type: 'reply', isOpen, reply }
}

/** Returns the effect of a template for bodies. */
export function transformEffect(
  part: 'request' | 'response',
  { template, isXml }: { readonly template: string | null; readonly isXml: boolean },
  { field, context }: { readonly field: Field; readonly context: Context },
): Effect {
  if (template === null) {
    return lostEffect(field, `the template for bodies of the ${part} cannot be read`, context)
  }
  // Tyk does not change the content type, so infer it from the template.
  const writesXml = /^\s*</.test(template) || (isXml && !/^\s*[{[]/.test(template))
  const parsed = parseBodyTemplate(template, writesXml ? 'xml' : 'json')
  if (!parsed.ok) {
    return lostEffect(field, `the template for bodies of the ${part} ${parsed.reason}`, context)
  }
  if (part === 'response') {
    context.remarks.note(
      `${field.place}: the template applies to responses with a status of 200 to 299. Other bodies pass unfiltered: use the plugin script if they may reveal something`,
    )
  }
  const options = writesXml ? { template, contentType: 'application/xml' } : { template }
  const plugins: Plugins = { transform: { [part]: options } }
  return { type: 'plugins', name: `transform-${part}`, plugins }
}

type Validate = Exclude<Plugins['validate'], false | undefined>

/** Returns the effect of request validation. If Raftway cannot perform it, all requests to the endpoint are rejected. */
export function validateEffect(validate: Validate, field: Field, { remarks }: Context): Effect {
  const [issue] = runToEnd(documentIssues({ plugins: { validate } }, 'spec'))
  if (issue === undefined) {
    const { openapi } = validate
    // YAML is easier to read. Commands and gateways convert it back.
    const readable = openapi === undefined ? validate : { openapi: stringify(JSON.parse(openapi)) }
    return { type: 'plugins', name: 'validate', plugins: { validate: readable } }
  }
  const reason = `${issue.path} ${issue.message}`.trim()
  return lostEffect(field, `requests cannot be checked: ${reason}`, { remarks })
}

/** Returns the effect of a limit on the size of bodies. */
export function sizeEffect({ number: bytes }: Field): Effect | null {
  const plugins: Plugins = { 'size-limit': { bytes, requireLength: true } }
  return bytes > 0 ? { type: 'plugins', name: 'size-limit', plugins } : null
}

/** Returns the effect of header edits, or null if nothing is edited. */
export function headersEffect(
  part: 'request' | 'response',
  given: GivenHeaders,
  context: Context,
): Effect | null {
  const edits = headerEdits(given, context)
  return (
    edits && { type: 'plugins', name: `headers-${part}`, plugins: { headers: { [part]: edits } } }
  )
}

/** Returns the effect of another method for the target, or null if there is none. */
export function methodEffect({ text }: Field): Effect | null {
  return text === '' ? null : { type: 'method', method: text.toUpperCase() }
}

/** Returns the effect of a timeout. `older`: the member that is used without `duration`. */
export function timeoutEffect(entry: Field, older: string): Effect | null {
  const seconds = parseSeconds(entry.at('duration')) || parseSeconds(entry.at(older))
  return seconds > 0 ? { type: 'timeout', requestMs: Math.round(seconds * 1_000) } : null
}

/** Returns the effect of a limit for one endpoint, or null if it limits nothing. */
export function limitEffect(rate: number, perSeconds: number): Effect | null {
  if (!isLimit(rate, perSeconds)) return null
  const limits = [{ ...buildLimit('endpoint', rate, perSeconds), by: 'route' as const }]
  return { type: 'plugins', name: 'rate-limit', plugins: { 'rate-limit': { limits } } }
}

/** Returns the effect of the cache for one endpoint. `seconds` 0: use the API's setting. */
export function cacheEffect(seconds: number, api: Cache, codes = api.codes): Effect {
  const plugins = cacheFor({
    ...api,
    seconds: seconds || api.seconds,
    codes: codes.isEmpty ? api.codes : codes,
  })
  return { type: 'plugins', name: 'cache', plugins }
}

/** Reads a template. Its path refers to Tyk's machine, so suffixes of it are also tried in the imported folder. Null: not found. */
export function templateFile(path: string, { input }: Context): string | null {
  const parts = path.split('/')
  const texts = parts.map((_, at) => input.read(parts.slice(at).join('/')))
  return texts.find((text) => text !== undefined) ?? null
}

/** Returns the effect of a circuit breaker. `members` hold the share of failed requests (0 to 1), the sample size, and the seconds. */
export function breakerEffect(entry: Field, ...members: readonly string[]): Effect {
  const [share = 0, samples = 0, openSeconds = 0] = members.map((name) => entry.at(name).number)
  const percent = Math.round(share <= 1 ? share * 100 : share)
  const breaker = {
    failurePercent: Math.min(100, Math.max(1, percent)),
    ...(samples >= 1 ? { requestsMin: Math.round(samples) } : {}),
    ...(openSeconds > 0 ? { openTime: formatDuration(Math.round(openSeconds * 1_000)) } : {}),
  }
  return { type: 'breaker', breaker }
}

/** Decodes base64. Null: it is invalid. */
export function fromBase64(text: string): string | null {
  const plain = text.replaceAll(/\s/g, '')
  if (plain === '' || !/^[A-Za-z0-9+/_-]+=*$/.test(plain)) return null
  return Buffer.from(plain, 'base64').toString('utf8')
}
