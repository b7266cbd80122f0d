import {
  parseErrorTemplate,
  renderErrorTemplate,
  type ErrorFormat,
  type ErrorTemplate,
  type VariableOf,
} from '#shared/text/error-template.ts'
import { assert } from '#shared/base/assert.ts'
import type { Issue } from '#shared/base/errors.ts'
import type { CompiledErrors } from './compile-errors.ts'
import type { ChosenFormat } from './format-negotiation.ts'

/** Nesting depth of variables within values of variables. */
const ERROR_NESTING_MAX = 4

/** An error of the gateway, with values of the request for templates. */
export type ErrorFacts = {
  readonly code: string
  readonly message: string
  readonly status: number
  /** Undefined: the error is not about parts of the request. */
  readonly issues?: readonly Issue[] | undefined
  readonly requestId: string
  /** Scheme and authority of the request, such as `https://api.example.com`. */
  readonly baseUrl: string
  /** The URL of the request with https. */
  readonly httpsUrl: string
}

/** An error as it is sent. */
type WrittenError = {
  readonly body: string
  readonly message: string
  /** Null: none. */
  readonly cacheControl: string | null
}

/**
 * Writes an error in the format that the client asked for, with the template of its API or the default one. Clients rely on the
 * default JSON: `{"error":{"code","message"}}` and a line feed.
 */
export function writeError(
  facts: ErrorFacts,
  { format }: Pick<ChosenFormat, 'format'>,
  errors: CompiledErrors | null,
): WrittenError {
  const values = new Values(facts, errors)
  const message = values.of('message') ?? facts.message
  const own = ownTemplate(facts.code, format, errors)
  const body = own === undefined ? null : renderErrorTemplate(own, (name) => values.of(name))
  const cacheControl =
    errors?.data.has('cache_control') === true ? values.of('cache_control') : null
  return {
    body:
      body ??
      defaultBody(format, { code: values.of('code') ?? facts.code, message, issues: facts.issues }),
    message,
    cacheControl: cacheControl ?? null,
  }
}

function ownTemplate(
  code: string,
  format: ErrorFormat,
  errors: CompiledErrors | null,
): ErrorTemplate | undefined {
  const page = format === 'html' ? errors?.pages.get(code) : undefined
  return page ?? errors?.templates.get(format)
}

function defaultBody(
  format: ErrorFormat,
  error: Pick<ErrorFacts, 'code' | 'message' | 'issues'>,
): string {
  // `undefined` members are omitted.
  if (format === 'json') return `${JSON.stringify({ error })}\n`
  const { code, message } = error
  const values: VariableOf = (name) => (name === 'code' ? code : message)
  const text = renderErrorTemplate(DEFAULTS[format], values)
  return text ?? renderErrorTemplate(DEFAULTS[format], () => code) ?? code
}

const DEFAULTS: Readonly<Record<Exclude<ErrorFormat, 'json'>, ErrorTemplate>> = {
  xml: template(
    '<?xml version="1.0" encoding="UTF-8"?>' +
      '<response><error><code>{{code}}</code><message>{{message}}</message></error></response>',
    'xml',
  ),
  csv: template('Error Code,Error Message\n{{code}},{{message}}', 'csv'),
  html: template('<html><body><h1>{{code}}</h1><p>{{message}}</p></body></html>', 'html'),
}

function template(text: string, format: ErrorFormat): ErrorTemplate {
  const parsed = parseErrorTemplate(text, format)
  assert(parsed.ok, 'the default templates are valid')
  return parsed.template
}

const CONTACT: ErrorTemplate = {
  escaping: 'text',
  parts: [{ name: 'base_url', raw: '', isQuoted: false }, '/contact/'],
}

/** The variables of one error's template. Variables of the API may use others, up to ERROR_NESTING_MAX levels deep. */
class Values {
  readonly #facts: ErrorFacts
  readonly #errors: CompiledErrors | null
  readonly #known = new Map<string, string | undefined>()
  #depth = 0

  constructor(facts: ErrorFacts, errors: CompiledErrors | null) {
    this.#facts = facts
    this.#errors = errors
  }

  of(name: string): string | undefined {
    if (this.#known.has(name)) return this.#known.get(name)
    if (this.#depth >= ERROR_NESTING_MAX) return undefined
    this.#depth += 1
    const value = this.#find(name)
    this.#depth -= 1
    // At the maximum depth, nested variables are undefined. Do not keep such a result.
    if (this.#depth === 0 || value !== undefined) this.#known.set(name, value)
    return value
  }

  #find(name: string): string | undefined {
    const { code, message, status, requestId, baseUrl, httpsUrl } = this.#facts
    switch (name) {
      case 'code':
        return this.#errors?.codes.get(code) ?? code
      case 'message':
        return this.#filled(this.#errors?.messages.get(code)) ?? message
      case 'status':
        return String(status)
      case 'request_id':
        return requestId
      case 'base_url':
      case 'baseUrl':
        return baseUrl
      case 'https_url':
      case 'httpsUrl':
        return httpsUrl
      case 'signupUrl':
        return this.of('signup_url')
      case 'contactUrl':
        return this.of('contact_url')
      case 'signup_url':
        return this.#filled(this.#errors?.data.get(name)) ?? baseUrl
      case 'contact_url':
        return this.#filled(this.#errors?.data.get(name) ?? CONTACT)
      default:
        return this.#filled(this.#errors?.data.get(name))
    }
  }

  #filled(found: ErrorTemplate | undefined): string | undefined {
    if (found === undefined) return undefined
    return renderErrorTemplate(found, (name) => this.of(name)) ?? undefined
  }
}
