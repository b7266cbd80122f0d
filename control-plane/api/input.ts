import type { Request } from 'express'
import { z } from 'zod'
import type { BodyOf, Contract, Fields, FieldsOf, ParamsOf } from '#shared/api/contract.ts'
import { ISSUES_MAX } from '#shared/base/bounds.ts'
import { type Issue, RaftwayError } from '#shared/base/errors.ts'
import { check } from '#shared/definitions/issues.ts'
import { formatIssue } from '#shared/definitions/wording.ts'
import { unknownField } from '#shared/text/suggest.ts'

/** For URLs without a query. Must not be modified. */
const NO_PARAMETERS = new URLSearchParams()
const NO_BODY = z.strictObject({})
/** Length of a query parameter whose schema sets no maximum. */
const PARAMETER_CHARS_MAX = 1_024

/** The validated path parameters, query and headers of a call. */
export type Head<C extends Contract> = {
  readonly params: ParamsOf<C>
  readonly query: FieldsOf<C, 'query'>
  readonly headers: FieldsOf<C, 'headers'>
}

/** Collects the issues of a request, so that the client gets all of them at once. */
export class Issues {
  readonly #list: Issue[] = []

  /** Whether the maximum number of issues is reached, so that validation can stop. */
  get isFull(): boolean {
    return this.#list.length >= ISSUES_MAX
  }

  add(path: string, message: string): void {
    if (!this.isFull) this.#list.push({ path, message })
  }

  /** Returns the parsed value, or null after adding its issues. Unknown members are listed first. */
  check<T>(schema: z.ZodType<T>, value: unknown, at = ''): T | null {
    const checked = check(schema, value, at)
    if (checked.ok) return checked.value
    const rank = ({ message }: Issue) => Number(!message.startsWith('unknown field'))
    for (const { path, message } of checked.issues.toSorted((a, b) => rank(a) - rank(b)))
      this.add(path, message)
    return null
  }

  /** Throws INVALID_REQUEST if the path, query or headers had issues. */
  finishHead(): void {
    if (this.#list.length === 0) return
    const named = this.#list.map(({ path, message }) => `${path} ${message}`).join('; ')
    throw new RaftwayError('INVALID_REQUEST', `The request is not valid: ${named}.`, {
      issues: this.#list,
    })
  }

  /** Throws if the body had issues. */
  finishBody(code: 'INVALID_REQUEST' | 'INVALID_DEFINITION' = 'INVALID_REQUEST'): void {
    if (this.#list.length === 0) return
    const count = this.#list.length === 1 ? 'one issue' : `${this.#list.length} issues`
    throw new RaftwayError(code, `The body has ${count}; nothing was changed.`, {
      issues: this.#list,
    })
  }
}

/** INVALID_REQUEST for one parameter or header. */
export function invalidParameter(path: string, message: string): RaftwayError {
  const detail = `The request is not valid: ${path} ${message}.`
  return new RaftwayError('INVALID_REQUEST', detail, { issues: [{ path, message }] })
}

/**
 * The query parameters of a request. Code that decides which right a call needs must use this function too: parsers may
 * differ, for example for a second question mark.
 */
export function parseQueryParameters(url: string): URLSearchParams {
  const at = url.indexOf('?')
  return at === -1 ? NO_PARAMETERS : new URLSearchParams(url.slice(at))
}

/** Validates everything but the body. Throws INVALID_REQUEST with all issues, including unknown and repeated parameters. */
export function parseHead<C extends Contract>(contract: C, request: Request): Head<C> {
  const issues = new Issues()
  const given = parseQueryParameters(request.url)
  const known = Object.keys(contract.query ?? {})
  for (const name of contract.isLenient === true ? [] : new Set(given.keys())) {
    if (issues.isFull) break
    if (known.some((each) => each === name || isBelow(name, each))) continue
    issues.add(name, unknownField(name, known).replace('field', 'parameter'))
  }
  const query = parseFields(contract.query, issues, (name, schema) =>
    queryValue(given, name, schema),
  )
  const headers = parseFields(
    contract.headers,
    issues,
    (name) => request.headers[name.toLowerCase()],
  )
  parseFields(contract.params, issues, (name) => request.params[name])
  issues.finishHead()
  // The router has matched the path, and the rest was just parsed with the schemas of the contract.
  return { params: request.params, query, headers } as Head<C>
}

/** Validates a JSON value. A missing one counts as `{}`. Throws INVALID_REQUEST with all issues. */
export function parseInput<T>(schema: z.ZodType<T>, value: unknown = {}): T {
  const issues = new Issues()
  const parsed = issues.check(schema, value)
  issues.finishBody()
  return parsed as T // There were no issues.
}

/** Like `parseInput`, with the schema of a contract. Without one, the body must be empty. */
export function parseContractBody<C extends Contract>(contract: C, value: unknown): BodyOf<C> {
  return parseInput(contract.body ?? NO_BODY, value) as BodyOf<C> // That is the output type of the schema.
}

/** A query parameter that cannot be converted to the type of its schema. */
class Unreadable extends Error {}

function parseFields(
  fields: Fields | undefined,
  issues: Issues,
  read: (name: string, schema: z.ZodType) => unknown,
): unknown {
  const parsed: Record<string, unknown> = {}
  for (const [name, schema] of Object.entries(fields ?? {})) {
    const value = read(name, schema)
    if (value === undefined && schema instanceof z.ZodOptional) continue
    const result = value instanceof Unreadable ? value : schema.safeParse(value)
    if (result instanceof Unreadable) issues.add(name, result.message)
    else if (result.success) parsed[name] = result.data
    else if (value === undefined) issues.add(name, 'is required')
    else
      for (const issue of result.error.issues) issues.add(name, formatIssue(issue, schema, value))
  }
  return parsed
}

/** Converts the text of a query parameter to the type that its schema expects. */
function queryValue(given: URLSearchParams, name: string, wrapped: z.ZodType): unknown {
  if (name.endsWith('.*')) {
    const below = [...given].filter(([each]) => isBelow(each, name))
    return Object.fromEntries(below.map(([each, text]) => [each.slice(name.length - 1), text]))
  }
  const texts = given.getAll(name)
  const [text] = texts
  if (text === undefined) return undefined
  const schema =
    wrapped instanceof z.ZodOptional || wrapped instanceof z.ZodDefault ? wrapped.unwrap() : wrapped
  if (schema instanceof z.ZodArray) return texts
  if (texts.length > 1) return new Unreadable('is given more than once')
  if (schema instanceof z.ZodNumber) {
    const value = /^(\d|-[1-9])\d{0,15}$/.test(text) ? Number(text) : Number.NaN
    if (schema.safeParse(value).success) return value
    return new Unreadable(`must be an integer from ${schema.minValue} to ${schema.maxValue}`)
  }
  if (schema instanceof z.ZodBoolean)
    return text === 'true' || text === 'false'
      ? text === 'true'
      : new Unreadable('must be true or false')
  if (schema instanceof z.ZodEnum && !schema.options.includes(text))
    return new Unreadable(`must be ${schema.options.join(' or ')}`)
  const charsMax = (schema instanceof z.ZodString ? schema.maxLength : null) ?? PARAMETER_CHARS_MAX
  return text.length > charsMax ? new Unreadable(`is longer than ${charsMax} characters`) : text
}

function isBelow(name: string, pattern: string): boolean {
  return pattern.endsWith('.*') && name.startsWith(pattern.slice(0, -1))
}
