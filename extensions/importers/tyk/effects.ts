import { stringify } from 'yaml'
import { documentIssues } from '../../../shared/definitions/document-issues.ts'
import type { Issue } from '../../../shared/errors.ts'
import { parseBodyTemplate } from '../../../plugins/transform/template/parse.ts'
import { parseValueTemplate } from '../../../shared/text/value-template.ts'
import { isEditable } from '../parts/editable.ts'
import { redirectOf } from '../parts/redirect.ts'
import { cacheFor, isLimit, limitOf } from './common-plugins.ts'
import type { Context } from './context.ts'
import type { Field } from './field.ts'
import type { Effect, Plugins } from './model.ts'
import { runToEnd } from '../../../shared/steps.ts'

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
  const redirect = redirectOf(status, headers)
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
  const [issue] = issuesOf(validate)
  if (issue === undefined) {
    const { openapi } = validate
    // YAML is easier to read. Commands and gateways convert it back.
    const readable = openapi === undefined ? validate : { openapi: stringify(JSON.parse(openapi)) }
    return { type: 'plugins', name: 'validate', plugins: { validate: readable } }
  }
  const reason = `${issue.path} ${issue.message}`.trim()
  return lostEffect(field, `requests cannot be checked: ${reason}`, { remarks })
}

function issuesOf(validate: Validate): readonly Issue[] {
  return runToEnd(documentIssues({ plugins: { validate } }, 'spec'))
}

/** Returns the effect of a limit on the size of bodies. */
export function sizeEffect(bytes: number): Effect {
  const plugins: Plugins = { 'size-limit': { bytes, requireLength: true } }
  return { type: 'plugins', name: 'size-limit', plugins }
}

/** Returns the effect of a limit for one endpoint, or null if it limits nothing. */
export function limitEffect(rate: number, perSeconds: number): Effect | null {
  if (!isLimit(rate, perSeconds)) return null
  const limits = [{ ...limitOf('endpoint', rate, perSeconds), by: 'route' as const }]
  return { type: 'plugins', name: 'rate-limit', plugins: { 'rate-limit': { limits } } }
}

/** Returns the effect of the cache for one endpoint. `seconds` 0: use the API's setting. */
export function cacheEffect(
  seconds: number,
  api: {
    readonly cacheSeconds: number
    readonly cacheHeaders: readonly string[]
    readonly cacheCodes: Field
  },
  codes: Field = api.cacheCodes,
): Effect {
  const plugins = cacheFor(
    seconds || api.cacheSeconds,
    api.cacheHeaders,
    codes.isEmpty ? api.cacheCodes : codes,
  )
  return { type: 'plugins', name: 'cache', plugins }
}

/** Reads a template. Its path refers to Tyk's machine, so suffixes of it are also tried in the imported folder. Null: not found. */
export function templateFile(path: string, { input }: Context): string | null {
  const parts = path.split('/')
  const texts = parts.map((_, at) => input.read(parts.slice(at).join('/')))
  return texts.find((text) => text !== undefined) ?? null
}

/** Returns the effect of a circuit breaker. `share`: of failed requests, 0 to 1. */
export function breakerEffect(share: number, samples: number, openSeconds: number): Effect {
  const percent = Math.round(share <= 1 ? share * 100 : share)
  const breaker = {
    failurePercent: Math.min(100, Math.max(1, percent)),
    ...(samples >= 1 ? { requestsMin: Math.round(samples) } : {}),
    ...(openSeconds > 0 ? { openMs: Math.round(openSeconds * 1_000) } : {}),
  }
  return { type: 'breaker', breaker }
}

/** Decodes base64. Null: it is invalid. */
export function fromBase64(text: string): string | null {
  const plain = text.replaceAll(/\s/g, '')
  if (plain === '' || !/^[A-Za-z0-9+/_-]+=*$/.test(plain)) return null
  return Buffer.from(plain, 'base64').toString('utf8')
}
