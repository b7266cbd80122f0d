import {
  bodyRules,
  decompressOrError,
  getOwnMember,
  isKnownCoding,
  parseContentEncoding,
  workScale,
} from 'raftway/content'
import { encodeEnvelope, isJsonType, isRpc, parseMediaType } from 'raftway/http'
import {
  errorReply,
  HttpHeaders,
  RequestState,
  withHeaders,
  withReason,
  type Issue,
  type Reply,
  type RequestContext,
  type Setup,
  type StageResult,
} from 'raftway/plugin'
import { getOrCreate } from 'raftway/util'
import { Budget, BudgetExceeded } from './budget.ts'
import { toGoogleError, unwrapMetadata } from './dialects.ts'
import { ownError } from './error-messages.ts'
import { InvalidField } from './invalid-field.ts'
import type plugin from './plugin.ts'
import { acceptsRawBody, encodeRequest, type RequestParts } from './request-message.ts'
import { RestResponse, type ResponseRules } from './rest-response.ts'
import {
  compileRules,
  fullName,
  matchRules,
  type Binding,
  type Match,
  type Rules,
} from './rules.ts'

type Route = ResponseRules & { readonly rules: Rules; readonly isGrpcGateway: boolean }

/** Routes share the options of their API. */
const RULES = new WeakMap<Parameters<typeof compileRules>[0], ReturnType<typeof compileRules>>()
const BINDINGS = new RequestState<Binding>()
const NO_BODY = Buffer.alloc(0)
const IDEMPOTENT = new Set(['GET', 'HEAD', 'OPTIONS', 'PUT', 'DELETE', 'QUERY'])

/** These describe the client's body, and would mislead the target. */
const OF_JSON = ['content-type', 'content-encoding', 'grpc-encoding', 'grpc-accept-encoding']
const OF_GRPC = new HttpHeaders({
  'Content-Type': 'application/grpc',
  'grpc-accept-encoding': 'identity',
})

const NO_RULE = ownError('NOT_FOUND.rule')
const NOT_JSON = errorReply('UNSUPPORTED_MEDIA_TYPE', { types: 'application/json' })
/** `transform` skips gRPC responses, and its template may exist to hide fields. */
const TRANSFORMED = withReason(
  ownError('INTERNAL.transform'),
  '`response` of transform cannot change a response of grpc-json: move grpc-json to an internal API behind this one',
)

/**
 * Translates REST requests to gRPC calls. It does so last, in `respond`: other plugins see the request as JSON, and the rules apply to
 * the method, path and query that a rewrite has produced. RPC clients pass unchanged.
 */
export const setup: Setup<typeof plugin> = (options, { plugins, schedule }) => {
  const rules = getOrCreate(RULES, options, compileRules)
  if ('issues' in rules) throw new Error(`grpc-json is invalid: ${rules.issues[0]?.message}`)
  const limits = bodyRules('grpc-json', options)
  const { dialect, emitDefaults: alwaysEmitImplicit = dialect === 'grpc-gateway-v2' } = options
  const json = {
    registry: rules.registry,
    alwaysEmitImplicit,
    useProtoFieldName: dialect === 'grpc-gateway',
  }
  const isGoogle = dialect === 'google'
  const route = {
    rules,
    limits,
    json,
    schedule,
    isGoogle,
    isGrpcGateway: dialect !== undefined && !isGoogle,
  }
  const isTransformed = getOwnMember(getOwnMember(plugins, 'transform'), 'response') !== undefined
  const gather = {
    bytesMax: limits.bytesMax,
    tooLarge: limits.requestTooLarge,
    whole: (body: Buffer) => body,
  }
  return {
    ...(isGoogle && { ownError: toGoogleError }),
    requestBody: ({ exchange }) => (isRpc(exchange) ? null : gather),
    respond(context) {
      if (isRpc(context.exchange)) return undefined
      return isTransformed ? TRANSFORMED : translate(context, route)
    },
    responseWriter(context, owner, out) {
      const binding = BINDINGS.get(context)
      return binding === undefined ? out : new RestResponse({ context, binding, owner, out }, route)
    },
  }
}

function translate(context: RequestContext, route: Route): StageResult {
  const { outgoing, request } = context
  const question = outgoing.path.includes('?') ? outgoing.path.indexOf('?') : outgoing.path.length
  const match = matchRules(route.rules, outgoing.method, outgoing.path.slice(0, question))
  if (Array.isArray(match)) {
    if (match.length === 0) return NO_RULE
    return withHeaders(ownError('METHOD_NOT_ALLOWED.rule'), { Allow: match.join(', ') })
  }
  const { binding } = match
  const parts = {
    query: outgoing.path.slice(question + 1),
    body: binding.body === null ? NO_BODY : (outgoing.body ?? NO_BODY),
    contentType: request.headers.get('content-type') ?? '',
  }
  if (parts.body.length === 0) return startCall(context, match, parts, route)
  // A form of another site can send JSON as text/plain, without a preflight.
  const acceptsAnyType =
    acceptsRawBody(binding) || (route.isGrpcGateway && !request.receivedHeaders.has('origin'))
  if (!acceptsAnyType && !isJsonType(parseMediaType(parts.contentType)?.type ?? '')) return NOT_JSON
  const coding = parseContentEncoding(request.headers.get('content-encoding') ?? undefined)
  if (coding === null) return startCall(context, match, parts, route)
  if (!isKnownCoding(coding)) return ownError('UNSUPPORTED_MEDIA_TYPE.encoding')
  return decompressOrError(parts.body, coding, route.limits.bytesMax).then((body) => {
    if (body === 'too large') return route.limits.requestTooLarge
    if (body === 'damaged')
      return invalidReply({ path: 'body', message: `cannot be decompressed as ${coding}` })
    if (context.isOver) return undefined
    return route.schedule(context, body.length, () =>
      startCall(context, match, { ...parts, body }, route),
    )
  })
}

/** Replaces the request for the target with the gRPC call. */
function startCall(
  context: RequestContext,
  match: Match,
  parts: RequestParts,
  { rules, limits, isGrpcGateway }: Route,
): Reply | undefined {
  const { outgoing, request, response } = context
  const { method } = match.binding
  const budget = new Budget(workScale(parts.body.length, limits.bytesMax))
  try {
    outgoing.body = encodeEnvelope(0, encodeRequest(match, parts, rules.registry, budget))
  } catch (error) {
    if (error instanceof BudgetExceeded)
      return withReason(
        limits.requestTooLarge,
        `the request ${error.message}. Send fewer items, or raise bodyBytesMax`,
      )
    if (!(error instanceof InvalidField)) throw error
    return invalidReply({ path: error.path, message: error.message })
  }
  outgoing.bodyLength = outgoing.body.length
  outgoing.isRepeatable ||= IDEMPOTENT.has(outgoing.method)
  outgoing.method = 'POST'
  outgoing.path = `/${fullName(method)}`
  outgoing.upgrade = null
  if (isGrpcGateway) unwrapMetadata(context)
  request.headers.deleteAll(OF_JSON)
  request.headers.appendAll(OF_GRPC)
  response.isLive ||= method.proto.serverStreaming
  context.isGrpc = true
  BINDINGS.set(context, match.binding)
  return undefined
}

/** Returns 400 REQUEST_INVALID, in the same form as `validate`. */
function invalidReply(issue: Issue): Reply {
  const reply = errorReply('REQUEST_INVALID', { issue: `${issue.path} ${issue.message}` })
  const error = { code: reply.code, message: reply.message, issues: [issue] }
  return { ...reply, issues: [issue], body: Buffer.from(`${JSON.stringify({ error })}\n`) }
}
