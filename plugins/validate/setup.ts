import {
  bodyRules,
  parseContentEncoding,
  isKnownCoding,
  decompressOrError,
  workScale,
} from 'raftway/content'
import { isJsonType, normalHeaderName, parseMediaType } from 'raftway/http'
import {
  errorReply,
  type Awaitable,
  type Issue,
  type PluginServices,
  type PluginSite,
  type ReadonlyHeaders,
  type Reply,
  type RequestContext,
  type Setup,
  type WholeBody,
} from 'raftway/plugin'
import { getOrCreate, Preparation, whenReady, yieldToEventLoop } from 'raftway/util'
import { ownError } from './error-messages.ts'
import { PatternRunner, OutOfTime } from './json-schema/pattern-runner.ts'
import { ValidationRun, SCHEMA_STEPS_MAX, TooMuchToCheck } from './json-schema/run.ts'
import { withoutDeletions } from './json-schema/text-values.ts'
import type { BodyMedia } from './openapi/request-body.ts'
import type { RequestParts } from './openapi/parameters.ts'
import { bodyReaderFor, VALIDATED_BYTES_DEFAULT, type BodyReader } from './body-reader.ts'
import type { ValidateOptions } from './options.ts'
import { compileRules, type BodyRules, type FindRules, type RequestRules } from './request-rules.ts'
import { checkMemberCase } from './other-spellings.ts'
import { splitForm } from './form-values.ts'
import type plugin from './plugin.ts'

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

/** A check whose patterns have used up their time continues in another turn: once for each so many bytes, up to TURNS_MAX times. */
const BYTES_PER_TURN = 32 * 1_024
const TURNS_MAX = 16
const SLOW_PARAMETERS = ownError('REQUEST_INVALID.limit')
const SLOW_BODY = limitReply('takes too long to validate. Raise bodyBytesMax to allow more work')
const BODY_REQUIRED: readonly Issue[] = [{ path: 'body', message: 'is required' }]
const ANY_MEDIA: BodyMedia = { schema: null, itemSchema: null, encoding: {} }
const UNKNOWN_CODING = ownError('UNSUPPORTED_MEDIA_TYPE.coding')
const CANNOT_CHECK = ownError('UNSUPPORTED_MEDIA_TYPE.unchecked')
/** Of `{}` with white space. */
const EMPTY_OBJECT_BYTES_MAX = 16
/** Qdrant's client sends `{}` to operations without a body. */
const EMPTY_OBJECT: BodyReader = {
  bytesMax: VALIDATED_BYTES_DEFAULT,
  read: (bytes) =>
    /^\s*\{\s*\}\s*$/.test(bytes.toString()) ? { values: [{}] } : { fault: 'must be empty' },
}

/** Routes share the options of their API. */
const RULES = new WeakMap<ValidateOptions, Preparation<FindRules>>()

export const setup: Setup<typeof plugin> = (options, host) => {
  const findRules = RULES.get(options) ?? new Preparation(() => compileRules(options))
  RULES.set(options, findRules)
  const { bodyBytesMax, formats = true, openapi, uncheckedTypes = [] } = options
  const place = {
    site: host,
    services: host,
    bodyBytesMax,
    formats,
    allowsLocalTime: openapi !== undefined,
  }
  const limits = new Map<number, BodyLimit>()
  const expected = new WeakMap<RequestContext, ExpectedBody>()
  const checkHead = (context: RequestContext, rules: RequestRules): Reply | undefined => {
    const refusal = rules.parameters.length === 0 ? undefined : validateHead(context, rules, place)
    if (refusal !== undefined) return refusal
    const body = bodyFor(context, rules.body, uncheckedTypes)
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
      const limit = getOrCreate(limits, bodyBytesMax ?? body.reader.bytesMax, bodyLimit)
      const { bytesMax, tooLarge } = limit
      const whole: WholeBody['whole'] = (bytes) => {
        const reply = checkBody(bytes, { context, expected: body, limit, place })
        return reply instanceof Promise ? reply.then((later) => later ?? bytes) : (reply ?? bytes)
      }
      return { bytesMax, tooLarge, whole }
    },
  }
}

type BodyLimit = { readonly bytesMax: number; readonly tooLarge: Reply }

function bodyLimit(bytesMax: number): BodyLimit {
  return { bytesMax, tooLarge: bodyRules('validate', { bodyBytesMax: bytesMax }).requestTooLarge }
}

function limitReply(reason: string): Reply {
  return errorReply('BODY_TOO_LARGE.limit', { plugin: 'validate', reason })
}

function validateHead(
  context: RequestContext,
  rules: RequestRules,
  place: RouteContext,
): Reply | undefined {
  const run = new ValidationRun([], REQUEST_ISSUES_MAX)
  run.formats = place.formats
  run.allowsLocalTime = place.allowsLocalTime
  run.isFromText = true
  const outcome = runCheck(run, () => checkParameters(context, rules, run))
  return typeof outcome === 'string' ? tooSlow(SLOW_PARAMETERS, place) : outcome
}

/** Reports the issues of the path interpretation that has the fewest. */
function checkParameters(
  context: RequestContext,
  { parameters, pathValues }: RequestRules,
  run: ValidationRun,
): void {
  const parts = extractRequestParts(context)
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
function bodyFor(
  { exchange }: RequestContext,
  rules: BodyRules,
  uncheckedTypes: readonly string[],
): ExpectedBody | Reply | null {
  const { isRequired, mediaFor } = rules
  if (mediaFor === null) return null
  if (exchange.bodyLength === 0) return isRequired ? invalidReply(BODY_REQUIRED) : null
  const expected = expectedBody(exchange, rules, uncheckedTypes)
  if (expected === null || !('status' in expected) || exchange.bodyLength !== null) return expected
  // Only its end shows whether there is a body at all.
  const reader = { bytesMax: VALIDATED_BYTES_DEFAULT, read: () => ({ values: [null] }) as const }
  return { reader, refusal: expected, media: ANY_MEDIA, coding: null, isRequired }
}

function expectedBody(
  exchange: RequestContext['exchange'],
  { isRequired, mediaFor, types }: BodyRules,
  uncheckedTypes: readonly string[],
): ExpectedBody | Reply | null {
  const type = parseMediaType(exchange.header('content-type') ?? '')
  if (types.length === 0) {
    return isJsonType(type?.type ?? '') && (exchange.bodyLength ?? 0) <= EMPTY_OBJECT_BYTES_MAX
      ? { reader: EMPTY_OBJECT, refusal: null, media: ANY_MEDIA, coding: null, isRequired }
      : invalidReply([{ path: 'body', message: 'must be empty' }])
  }
  const media = type === null ? undefined : mediaFor?.(type.type)
  if (type === null || media === undefined)
    return errorReply('UNSUPPORTED_MEDIA_TYPE', { types: types.join(', ') })
  const reader = bodyReaderFor(type, media)
  if (reader === null) {
    // Another charset must not turn off the check of a type that has one.
    const isExempt =
      uncheckedTypes.includes(type.type) &&
      bodyReaderFor({ ...type, parameters: new Map() }, media) === null
    return isExempt ? null : CANNOT_CHECK
  }
  if (reader === 'passes') return null
  const coding = parseContentEncoding(exchange.header('content-encoding'))
  if (!isKnownCoding(coding)) return UNKNOWN_CODING
  return { reader, refusal: null, media, coding, isRequired }
}

type RouteContext = {
  readonly site: PluginSite
  readonly services: PluginServices
  readonly formats: ValidationRun['formats']
  readonly allowsLocalTime: boolean
  readonly bodyBytesMax: number | undefined
}

type BodyCheck = {
  readonly context: RequestContext
  readonly expected: ExpectedBody
  readonly limit: BodyLimit
  readonly place: RouteContext
}

/** A refusal, or undefined for a valid request. `needs time`: another turn may get further. */
type Outcome = Reply | undefined | 'needs time' | 'too many steps'

/** Returns the reply for a body that is refused. */
function checkBody(bytes: Buffer, check: BodyCheck): Awaitable<Reply | undefined> {
  const { refusal, coding, isRequired } = check.expected
  if (bytes.length === 0) return isRequired ? invalidReply(BODY_REQUIRED) : undefined
  if (refusal !== null) return refusal
  if (coding === null) return validateInTurns(bytes, check)
  const { context, limit, place } = check
  return decompressOrError(bytes, coding, limit.bytesMax).then(
    async (body): Promise<Reply | undefined> => {
      if (body === 'too large') return limit.tooLarge
      if (body === 'damaged')
        return invalidReply([{ path: 'body', message: `cannot be decompressed as ${coding}` }])
      return await place.site.schedule(context, body.length, () => validateInTurns(body, check))
    },
  )
}

/** Each turn parses the body again, so that a waiting request holds little more than its bytes. */
function validateInTurns(body: Buffer, check: BodyCheck): Awaitable<Reply | undefined> {
  const { context, place } = check
  const matching = new PatternRunner(workScale(body.length, place.bodyBytesMax))
  let turns = Math.min(TURNS_MAX, Math.floor(body.length / BYTES_PER_TURN))
  const evaluate = (): Outcome => validateBody(body, check, matching)
  const conclude = (outcome: Outcome): Awaitable<Reply | undefined> => {
    if (typeof outcome !== 'string') return outcome
    if (outcome === 'too many steps' || turns-- === 0) return tooSlow(SLOW_BODY, place)
    matching.nextTurn()
    return yieldToEventLoop()
      .then(() => place.site.schedule(context, body.length, evaluate))
      .then(conclude)
  }
  return conclude(evaluate())
}

function validateBody(
  body: Buffer,
  { expected, place }: BodyCheck,
  matching: PatternRunner,
): Outcome {
  const { reader, media } = expected
  const scale = workScale(body.length, place.bodyBytesMax)
  const attempt = (extraSteps: number, work: (run: ValidationRun) => void): Outcome => {
    const run = new ValidationRun(
      ['body'],
      REQUEST_ISSUES_MAX,
      scale * SCHEMA_STEPS_MAX + extraSteps,
      matching,
    )
    run.formats = place.formats
    run.allowsLocalTime = place.allowsLocalTime
    run.isFromText = reader.isForm === true
    run.readNumbers(body)
    return runCheck(run, () => work(run))
  }
  let values: readonly unknown[] = []
  let limit: Reply | undefined
  // Reading a form takes up to a step for each byte, besides its files.
  let outcome = attempt(Math.min(body.length, scale * VALIDATED_BYTES_DEFAULT), (run) => {
    const read = reader.read(body, run)
    if (!('fault' in read)) values = read.values
    else if (read.isLimit) limit = limitReply(read.fault)
    else run.fail(read.fault)
  })
  for (const value of values) outcome ??= attempt(0, (run) => checkValue(value, media, run))
  return limit ?? outcome
}

function checkValue(value: unknown, media: BodyMedia, run: ValidationRun): void {
  const { schema, itemSchema } = media
  const checked = media.isMergePatch === true ? withoutDeletions(schema, value, run) : value
  if (schema?.check(checked, run) === true) checkMemberCase(schema, value, run)
  if (itemSchema === null || !Array.isArray(value)) return
  for (const [at, item] of value.entries()) {
    run.down(at)
    if (itemSchema.check(item, run)) checkMemberCase(itemSchema, item, run)
    run.up()
  }
}

/** Runs a check that records its issues in `run`. */
function runCheck(run: ValidationRun, check: () => void): Outcome {
  try {
    check()
  } catch (error) {
    if (error instanceof OutOfTime) return 'needs time'
    if (!(error instanceof TooMuchToCheck)) throw error
    if (run.issues.length === 0) return 'too many steps'
  }
  return run.issues.length === 0 ? undefined : invalidReply(run.issues)
}

function tooSlow(reply: Reply, { site, services }: RouteContext): Reply {
  const fields = { plugin: 'validate', api: site.api }
  services.warn(fields, 'a request was refused because validating it takes too long')
  return reply
}

/** Returns 400 REQUEST_INVALID with at least one issue. The message has the first one, for forms without a list. */
function invalidReply(issues: readonly Issue[]): Reply {
  const [{ path, message } = { path: '', message: '' }] = issues
  const more = issues.length > 1 ? ` (and ${issues.length - 1} more)` : ''
  const reply = errorReply('REQUEST_INVALID', { issue: `${path} ${message}${more}` })
  return withIssues(reply, issues)
}

/** Returns the parts of a request as its target gets them: without what earlier plugins have removed. */
function extractRequestParts({
  exchange,
  outgoing: { query: edited },
  request,
}: RequestContext): Omit<RequestParts, 'path'> {
  const query = edited ?? exchange.query
  return {
    query,
    queryValues: rawValues(splitForm(query)),
    header: indexHeaders(request.receivedHeaders),
    cookies: parseCookies(exchange.header('cookie')),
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
function indexHeaders(headers: ReadonlyHeaders): (name: string) => string | undefined {
  let values: Map<string, string> | null = null
  return (name) => {
    if (values === null) {
      values = new Map()
      for (const [given, value] of headers.rawEntries()) {
        const key = normalHeaderName(given)
        const before = values.get(key)
        values.set(key, before === undefined ? value : `${before}, ${value}`)
      }
    }
    return values.get(normalHeaderName(name))
  }
}

function parseCookies(header: string | undefined): ReadonlyMap<string, readonly string[]> {
  const pairs = (header ?? '').split(';').flatMap((pair) => {
    const equals = pair.indexOf('=')
    return equals < 0
      ? []
      : [{ name: pair.slice(0, equals).trim(), raw: pair.slice(equals + 1).trim() }]
  })
  return rawValues(pairs)
}

/** Adds issues to an error. The usual JSON body lists them. */
function withIssues(reply: Reply, issues: readonly Issue[]): Reply {
  const { code, message } = reply
  const body = Buffer.from(`${JSON.stringify({ error: { code, message, issues } })}\n`)
  return { ...reply, issues, body }
}
