import { setImmediate } from 'node:timers/promises'
import { createContext, Script, type Context } from 'node:vm'
import {
  errorReply,
  Preparation,
  whenReady,
  withIssues,
  type Awaitable,
  type CompilePlugin,
  type PluginServices,
  type PluginSite,
  type Reply,
  type RequestContext,
} from '../../gateway/plugin.ts'
import type { Issue } from '../../shared/errors.ts'
import { NeedsDeadline, Run, TooMuchToCheck } from './json-schema/run.ts'
import { parseMediaType } from '../../shared/openapi/media-types.ts'
import type { BodyMedia } from './openapi/request-body.ts'
import { codingOf, isKnownCoding, unpacked } from '../../shared/plugins/unpack.ts'
import { memberOf } from '../../shared/text/json.ts'
import type { RequestParts } from './openapi/parameters.ts'
import { bodyReaderFor, VALIDATED_BYTES_MAX, type BodyReader } from './body-reader.ts'
import type { declaration, ValidateOptions } from './options.ts'
import { compileRules, type BodyRules, type FindRules, type RequestRules } from './request-rules.ts'
import { normalHeaderName } from '../../shared/text/name-spellings.ts'
import { checkMemberCase } from './other-spellings.ts'
import { splitForm } from './form-values.ts'

/** Issues listed in one response. @limit Request validation */
const REQUEST_ISSUES_MAX = 20

/** The requirements for a request body, once its head is valid. */
type ExpectedBody = {
  readonly reader: BodyReader
  readonly media: BodyMedia
  /** The content coding. Null: none. */
  readonly coding: string | null
  readonly isRequired: boolean
  /** For any body that is not empty. Null: the schema decides. */
  readonly refusal: Reply | null
}

/** Bodies of at least this size are parsed and checked in two turns of the event loop. */
const LARGE_BYTES = 64 * 1024
/** A check with regular expressions that could be slow is aborted after this time. */
const CHECK_MS_MAX = 30
const BODY_REQUIRED: readonly Issue[] = [{ path: 'body', message: 'is required' }]
const ANY_MEDIA: BodyMedia = { schema: null, itemSchema: null, encoding: {} }
const UNKNOWN_CODING = errorReply('UNSUPPORTED_MEDIA_TYPE.coding')

/** Routes share the options of their API. */
const RULES = new WeakMap<ValidateOptions, Preparation<FindRules>>()

export const compile: CompilePlugin<typeof declaration> = (options, services, site) => {
  const findRules = RULES.get(options) ?? new Preparation(() => compileRules(options))
  RULES.set(options, findRules)
  const place = { site, services, checksFormats: options.formats !== false }
  const expected = new WeakMap<RequestContext, ExpectedBody>()
  const checkHead = (context: RequestContext, rules: RequestRules): Reply | undefined => {
    const issues = issuesOf([], place, (run) => checkParameters(context, rules, run))
    if (issues.length > 0) return invalidReply(issues)
    const body = bodyFor(context, rules.body)
    if (body === null || 'status' in body) return body ?? undefined
    expected.set(context, body)
    return undefined
  }
  const check = (context: RequestContext, find: FindRules): Awaitable<Reply | undefined> => {
    const rules = find(context)
    if ('message' in rules) return invalidReply([rules])
    return whenReady(rules.preparation, context, () => checkHead(context, rules))
  }
  return {
    request: (context) =>
      context.access.isEnvelope
        ? undefined
        : whenReady(findRules, context, (find) => check(context, find)),
    requestBody(context) {
      const body = expected.get(context)
      if (body === undefined) return null
      const whole = async (bytes: Buffer): Promise<Buffer | Reply> =>
        (await checkBody(bytes, body, place)) ?? bytes
      return { bytesMax: body.reader.bytesMax, whole }
    },
  }
}

/** Reports the issues of the path interpretation that has the fewest. */
function checkParameters(
  context: RequestContext,
  { parameters, pathValues }: RequestRules,
  run: Run,
): void {
  const parts = requestPartsOf(context)
  let closest: readonly Issue[] | null = null
  for (const path of pathValues) {
    const request = { ...parts, path }
    const issues = run.attempt(
      () => parameters.filter((each) => !each.check(request, run)).length === 0,
    )
    if (issues === null) return
    if (closest === null || issues.length < closest.length) closest = issues
  }
  run.failWith(closest ?? [])
}

/** Decides from the head how to check the body. Null: it passes. */
function bodyFor({ exchange }: RequestContext, rules: BodyRules): ExpectedBody | Reply | null {
  const { isRequired, mediaFor } = rules
  if (mediaFor === null) return null
  if (exchange.bodyLength === 0) return isRequired ? invalidReply(BODY_REQUIRED) : null
  const expected = expectedBody(exchange, rules)
  if (expected === null || !('status' in expected) || exchange.bodyLength !== null) return expected
  // Only its end shows whether there is a body at all.
  const reader = { bytesMax: VALIDATED_BYTES_MAX, read: () => ({ values: [null] }) as const }
  return { reader, refusal: expected, media: ANY_MEDIA, coding: null, isRequired }
}

function expectedBody(
  exchange: RequestContext['exchange'],
  { isRequired, mediaFor, types }: BodyRules,
): ExpectedBody | Reply | null {
  if (types.length === 0) return invalidReply([{ path: 'body', message: 'must be empty' }])
  const type = parseMediaType(exchange.header('content-type') ?? '')
  const media = type === null ? undefined : mediaFor?.(type.type)
  const reader = type === null || media === undefined ? null : bodyReaderFor(type, media)
  if (media === undefined || reader === null) {
    return errorReply('UNSUPPORTED_MEDIA_TYPE', { types: types.join(', ') })
  }
  if (reader === 'passes') return null
  const coding = codingOf(exchange.header('content-encoding'))
  if (!isKnownCoding(coding)) return UNKNOWN_CODING
  return { reader, refusal: null, media, coding, isRequired }
}

type RouteContext = {
  readonly site: PluginSite
  readonly services: PluginServices
  readonly checksFormats: boolean
}

/** Returns the reply for a body that is not valid. */
async function checkBody(
  bytes: Buffer,
  { reader, refusal, media, coding, isRequired }: ExpectedBody,
  place: RouteContext,
): Promise<Reply | undefined> {
  if (bytes.length === 0) return isRequired ? invalidReply(BODY_REQUIRED) : undefined
  if (refusal !== null) return refusal
  const body = coding === null ? bytes : await unpacked(bytes, coding, reader.bytesMax)
  if (body === null) {
    return invalidReply([{ path: 'body', message: `cannot be decompressed as ${coding}` }])
  }
  let values: readonly unknown[] = []
  const faults = issuesOf(['body'], place, (run) => {
    const read = reader.read(body, run)
    if ('fault' in read) run.fail(read.fault)
    else values = read.values
  })
  if (faults.length > 0) return invalidReply(faults)
  for (const value of values) {
    if (body.length >= LARGE_BYTES) await setImmediate()
    const issues = issuesOf(['body'], place, (run) => {
      run.readNumbers(body)
      checkValue(value, media, run)
    })
    if (issues.length > 0) return invalidReply(issues)
  }
  return undefined
}

function checkValue(value: unknown, { schema, itemSchema }: BodyMedia, run: Run): void {
  if (schema?.check(value, run) === true) checkMemberCase(schema, value, run)
  if (itemSchema === null || !Array.isArray(value)) return
  for (const [at, item] of value.entries()) {
    run.down(at)
    if (itemSchema.check(item, run)) checkMemberCase(itemSchema, item, run)
    run.up()
  }
}

/** Runs a check, and returns its issues. One that takes too long is an issue, too. */
function issuesOf(
  path: readonly string[],
  { site, services, checksFormats }: RouteContext,
  check: (run: Run) => void,
): readonly Issue[] {
  const attempt = (hasDeadline: boolean): readonly Issue[] => {
    const run = new Run(path, REQUEST_ISSUES_MAX, hasDeadline)
    run.checksFormats = checksFormats
    check(run)
    return run.issues
  }
  try {
    return attempt(false)
  } catch (error) {
    const issues = error instanceof NeedsDeadline ? inTime(() => attempt(true)) : null
    if (issues !== null) return issues
    if (!(error instanceof NeedsDeadline) && !(error instanceof TooMuchToCheck)) throw error
  }
  const { api } = site
  services.warn(
    { plugin: 'validate', api },
    'a request counts as invalid because validating it takes too long',
  )
  return [
    { path: path.join('.') || 'query', message: 'takes too long to validate: send less data' },
  ]
}

/** Null: the check takes too long. */
function inTime(check: () => readonly Issue[]): readonly Issue[] | null {
  try {
    return withDeadline(CHECK_MS_MAX, check)?.result ?? null
  } catch (error) {
    if (error instanceof TooMuchToCheck) return null
    throw error
  }
}

/** Returns 400 REQUEST_INVALID with at least one issue. The message has the first one, for forms without a list. */
function invalidReply(issues: readonly Issue[]): Reply {
  const [{ path, message } = { path: '', message: '' }] = issues
  const more = issues.length > 1 ? ` (and ${issues.length - 1} more)` : ''
  const reply = errorReply('REQUEST_INVALID', { issue: `${path} ${message}${more}` })
  return withIssues(reply, issues)
}

/** Calls the function that the context holds. */
const CALL = new Script('work()')

let context: Context | null = null

/**
 * Runs work with a timeout of `ms` milliseconds, and returns null if it is aborted. Node can only interrupt scripts in a separate
 * context, so such a script calls the work. That costs 0.2 ms.
 */
export function withDeadline<T>(ms: number, work: () => T): { readonly result: T } | null {
  context ??= createContext({})
  context['work'] = work
  try {
    return { result: CALL.runInContext(context, { timeout: ms }) as T } // It returns what `work` returns.
  } catch (error) {
    if (!isTimeout(error)) throw error
    return null
  } finally {
    context['work'] = null
  }
}

/** The error belongs to the other context, so it is not an instance of this context's `Error`. */
function isTimeout(error: unknown): boolean {
  return memberOf(error, 'code') === 'ERR_SCRIPT_EXECUTION_TIMEOUT'
}

/** Returns the parts of a request as its target gets them: without what earlier plugins have removed. */
function requestPartsOf({
  exchange,
  outgoing: { query: edited },
}: RequestContext): Omit<RequestParts, 'path'> {
  const query = edited ?? exchange.query
  return {
    query,
    queryValues: rawValues(splitForm(query)),
    header: headersOf(exchange),
    cookies: cookiesOf(exchange.header('cookie')),
  }
}

function rawValues(
  pairs: readonly { readonly name: string; readonly raw: string }[],
): ReadonlyMap<string, readonly string[]> {
  const values = new Map<string, string[]>()
  for (const { name, raw } of pairs) {
    const known = values.get(name)
    if (known === undefined) values.set(name, [raw])
    else known.push(raw)
  }
  return values
}

/** Returns headers by lower-case name. Many servers read `X_Name` and `X.Name` as `X-Name`, so all count. */
function headersOf({ fields }: RequestContext['exchange']): (name: string) => string | undefined {
  let values: Map<string, string> | null = null
  return (name) => {
    if (values === null) {
      values = new Map()
      for (let at = 0; at < fields.count; at++) {
        const key = normalHeaderName(fields.nameAt(at))
        const before = values.get(key)
        values.set(
          key,
          before === undefined ? fields.valueAt(at) : `${before}, ${fields.valueAt(at)}`,
        )
      }
    }
    return values.get(normalHeaderName(name))
  }
}

function cookiesOf(header: string | undefined): ReadonlyMap<string, readonly string[]> {
  const pairs = (header ?? '').split(';').flatMap((pair) => {
    const equals = pair.indexOf('=')
    return equals < 0
      ? []
      : [{ name: pair.slice(0, equals).trim(), raw: pair.slice(equals + 1).trim() }]
  })
  return rawValues(pairs)
}
