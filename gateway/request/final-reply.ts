import type { CompiledErrors } from './errors/compile-errors.ts'
import { compileErrors } from './errors/compile-errors.ts'
import { fixedFormat, negotiateFormat } from './errors/format-negotiation.ts'
import { writeError } from './errors/write-error.ts'
import type { ApiErrors } from '#shared/definitions/api-errors.ts'
import { isRpc } from '../http/rpc-clients.ts'
import { httpsUrl } from './https-redirect.ts'
import { without } from '../http/hop-by-hop.ts'
import { JSON_LINE, withHeaders, type Reply } from '../http/reply.ts'
import { recordError, type RequestContext } from './context.ts'
import type { SharedServices } from './phases/plugin.ts'
import { encodeHeaderValue, findValue, fromLines, toLines } from '../http/headers.ts'
import { editResponse } from './phases/header-edits.ts'
import { markForCaller } from './mesh/hop-headers.ts'

/**
 * Prepares a reply for its client: errors in the format that it asked for, and the response headers of plugins. Stores status,
 * code and reason in the context.
 */
export function finalReply(context: RequestContext, given: Reply, services: SharedServices): Reply {
  if (context.internal.fetch !== null) {
    context.internal.fetch.receiveReply(given)
    return given
  }
  const reply = written(context, given, services)
  const phase = context.internal.plugins?.response ?? null
  context.response.status = reply.status
  let lines = editResponse(context, reply.headers, toLines(reply.headers))
  // With the lifetime of the content, a browser would repeat the redirect after the login.
  if (reply.isLogin === true && phase !== null) lines = without(lines, CACHE_CONTROL) + NO_STORE
  let sent = { ...reply, headers: fromLines(lines + context.internal.cookieLines) }
  const changes =
    context.internal.plugins?.[reply.code === null ? 'ownResponse' : 'ownError'] ?? null
  if (changes !== null) for (const change of changes) sent = change(context, sent)
  if (reply.code !== null && context.internal.port?.isMesh === true)
    sent = markForCaller(context, sent)
  context.response.status = sent.status
  context.internal.sentLines = sent.headers.serialize()
  // An API may have replaced the message with a text that explains less.
  recordError(context, sent.code === given.code ? given : sent)
  context.response.bytes = sent.body.length
  return sent
}

function written(context: RequestContext, reply: Reply, services: SharedServices): Reply {
  const { current, tls } = services
  const { exchange, route } = context
  const { code } = reply
  if (code === null || reply.isFormatted === true || isRpc(exchange)) return reply
  const given = route?.traits.ownErrors ?? current.table.defaults.errors
  const format =
    given?.format === undefined
      ? negotiateFormat(exchange.path, exchange.query, exchange.header('accept'))
      : fixedFormat(given.format)
  const errors = given === null ? null : getCompiledErrors(given)
  const vary = format.isNegotiated ? VARY_LINE : ''
  // Most errors are JSON. Their body is already there.
  if (errors === null && format.format === 'json') return withHeaders(reply, fromLines(vary))
  const status = errors?.statuses.get(code) ?? reply.status
  const facts = {
    code,
    status,
    message: reply.message ?? '',
    issues: reply.issues,
    requestId: context.requestId ?? '',
    baseUrl: `${exchange.isTls ? 'https' : 'http'}://${exchange.authority}`,
    httpsUrl: httpsUrl(exchange, tls?.redirectPort(route) ?? null),
  }
  const { body, message, cacheControl } = writeError(facts, format, errors)
  const bytes = Buffer.from(body)
  // Without a charset, browsers guess the encoding of a text.
  const charset = format.type.startsWith('text/') && bytes.length > body.length ? UTF_8 : ''
  const typed =
    reply.headers.serialize().replace(JSON_LINE, `Content-Type: ${format.type}${charset}\r\n`) +
    vary
  const lines =
    cacheControl === null ? typed : `${typed}Cache-Control: ${encodeHeaderValue(cacheControl)}\r\n`
  return {
    ...reply,
    status,
    message,
    headers: fromLines(withDefaults(lines, given?.headers)),
    body: bytes,
  }
}

/** Adds the headers that the lines do not have yet. */
function withDefaults(lines: string, headers: ApiErrors['headers']): string {
  let all = lines
  for (const [name, value] of Object.entries(headers ?? {})) {
    if (findValue(all, name.toLowerCase()) === undefined) all += `${name}: ${value}\r\n`
  }
  return all
}

const CACHE_CONTROL = ['cache-control']
const NO_STORE = 'Cache-Control: no-store\r\n'
const UTF_8 = '; charset=utf-8'

/** RFC 9110 12.5.5: a cache must not serve a browser's error page to an API client. */
const VARY_LINE = 'Vary: Accept\r\n'

/** Compiles the error templates of an API once. Routes of the API share the result. */
function getCompiledErrors(errors: ApiErrors): CompiledErrors {
  let compiled = COMPILED.get(errors)
  if (compiled === undefined) {
    compiled = compileErrors(errors)
    COMPILED.set(errors, compiled)
  }
  return compiled
}

const COMPILED = new WeakMap<ApiErrors, CompiledErrors>()
