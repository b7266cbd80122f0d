import { parseValueTemplate, sameJson, variableValue, type TemplateVariable } from 'raftway/content'
import {
  addSessionCookies,
  isRpc,
  normalHeaderName,
  replaceReceivedHeaders,
  VIA,
} from 'raftway/http'
import {
  assignRequestId,
  encodeHeaderValue,
  errorReply,
  HttpHeaders,
  Identity,
  markAsPersonal,
  reply,
  RequestState,
  toMilliseconds,
  withReason,
  type Authenticator,
  type CompiledPlugin,
  type PluginServices,
  type Reply,
  type RequestContext,
  type Setup,
  type StageResult,
} from 'raftway/plugin'
import { isLoop } from 'raftway/routing'
import { withoutSecrets } from '../tokens/remote-document.ts'
import { identifier } from '../tokens/token-identity.ts'
import { AuthService, type Decision, type Header, type Permission } from './auth-service.ts'
import { selectHeaders } from './header-names.ts'
import type { ForwardAuthOptions } from './options.ts'
import type plugin from './plugin.ts'

/** A request that the service has allowed. */
type AllowedRequest = {
  readonly options: ForwardAuthOptions
  readonly permission: Permission
  /** The client's headers that the service got. */
  readonly sent: readonly Header[]
}

const ALLOWED = new RequestState<AllowedRequest>()
const NO_BODY = Buffer.alloc(0)
const STREAM_TYPE = /^application\/(?:grpc(?:[+;]|$)|connect\+)/i
/** The service cannot read a body without them. */
const OF_BODY = ['content-type', 'content-encoding']
const DENIED = errorReply('ACCESS_DENIED.labels')
const NO_CREDENTIALS = errorReply('CREDENTIALS_MISSING')
const DOT_SEGMENT = withReason(
  errorReply('BAD_REQUEST'),
  'urlSuffix of forward-auth would contain a dot segment, and lead to another path of the service',
)
const LOOP = withReason(
  errorReply('BAD_REQUEST.loop'),
  'the url of forward-auth may lead to a route that has forward-auth',
)

/**
 * The service decides on every request: it is never an alternative to another authentication plugin. If it identifies callers, it is
 * asked before those plugins. Otherwise it is asked after them, and is told who the caller is.
 */
export const setup: Setup<typeof plugin> = (options, host) => {
  const check = forwardAuth(options, host)
  const effects = { requestEdits: options, credentialsOf: credentialsKey }
  if (options.bodyBytesMax !== undefined)
    return {
      effects,
      ...checkWithBody(check, options.bodyBytesMax, host.refuse('STREAM_NOT_CHECKED')),
    }
  if (options.identityHeader === undefined) return { effects, request: check }
  return {
    effects,
    authenticator: createAuthenticator(options, host),
    around: {
      plugin: 'authentication',
      check: (inner) => (context) => {
        const authenticate = (reply: Reply | undefined) =>
          reply ?? (context.isOver ? undefined : inner?.(context))
        const result = check(context)
        return result instanceof Promise ? result.then(authenticate) : authenticate(result)
      },
    },
  }
}

/** Asks the service about a request, and about its body if it is given. */
type BodyCheck = (context: RequestContext, body?: Buffer) => StageResult

/** Both phases run after authentication and limits, so that strangers cannot keep the service busy. */
function checkWithBody(check: BodyCheck, bytesMax: number, streamRefusal: Reply): CompiledPlugin {
  const tooLarge = errorReply('BODY_TOO_LARGE.option', { bytesMax, plugin: 'forward-auth' })
  return {
    request({ exchange }) {
      // The client of a stream waits for the response before it ends its body. Skipping the body would let any client avoid the check.
      if (STREAM_TYPE.test(exchange.header('content-type') ?? '')) return streamRefusal
      return (exchange.bodyLength ?? 0) > bytesMax ? tooLarge : undefined
    },
    requestBody: (context) => ({
      bytesMax,
      tooLarge,
      whole: async (body) => (await check(context, body)) ?? body,
    }),
    respond: (context) => (context.exchange.bodyLength === 0 ? check(context, NO_BODY) : undefined),
  }
}

function forwardAuth(options: ForwardAuthOptions, services: PluginServices): BodyCheck {
  const service = new AuthService(options, services)
  const owned = [options.copyHeaders ?? [], options.identityHeader ?? []].flat()
  const names = [...new Set(owned.flatMap((name) => [name.toLowerCase(), normalHeaderName(name)]))]
  const isSent = selectHeaders(options.sendHeaders, names)
  const set = Object.entries(options.setHeaders ?? {}).map(([name, text]) => ({
    name,
    template: parseTemplate(text),
  }))
  const replaced = set.map(({ name }) => normalHeaderName(name))
  const refuse = compileRefusal(options)
  const urlOf = compileUrl(options)

  function apply(context: RequestContext, decision: Decision, sent: readonly Header[]) {
    if (options.enforce === false)
      return decision.type === 'allow' ? undefined : withCode(decision.reply)
    // The connection may have reused the fields for another request.
    if (context.isOver) return undefined
    if (decision.type === 'refuse') return refuse(context, decision.reply)
    addSessionCookies(outermostContext(context), decision.cookies)
    if (names.length > 0) replaceReceivedHeaders(context, names, new HttpHeaders(decision.copied))
    ALLOWED.set(context, { options, permission: decision, sent })
    return undefined
  }

  return (context, body) => {
    const before = allowedBefore(context, options)
    if (before !== null) return apply(context, { ...before.permission, cookies: [] }, before.sent)
    if (isLoop(context.exchange.header('via') ?? '')) return LOOP
    if (options.enforce !== false) markAsPersonal(context)
    const sent = context.request.receivedHeaders
      .rawEntries()
      .map(([name, value]): Header => [name.toLowerCase(), value])
      .filter(([name]) => isSent(name) || (body !== undefined && OF_BODY.includes(name)))
    const usual = [...sent, ...describeRequest(context)]
    // With an id, no two requests would share a decision.
    if (!toMilliseconds(options.cacheTtl)) usual.push(['X-Request-Id', assignRequestId(context)])
    const headers = usual.filter(([name]) => !replaced.includes(normalHeaderName(name)))
    for (const { name, template } of set) {
      const value = template.map((part) => renderPart(part, context)).join('')
      if (value !== '') headers.push([name, encodeHeaderValue(value)])
    }
    const url = urlOf(context)
    if (url === null) return DOT_SEGMENT
    const { method = body === undefined ? 'GET' : context.exchange.method } = options
    const decision = service.decide({ url, method, headers, body })
    if (decision instanceof Promise) return decision.then((later) => apply(context, later, sent))
    return apply(context, decision, sent)
  }
}

/** `wouldRefuse` needs a code, which the service's own response lacks. */
function withCode(refusal: Reply): Reply {
  return refusal.code === null ? DENIED : refusal
}

/** The request that came from the client. In an internal API, it is that of the first API. */
function outermostContext(context: RequestContext): RequestContext {
  return context.calledBy === null ? context : outermostContext(context.calledBy)
}

/** Finds a calling API with the same options. Asking again would renew a session twice, with a spent refresh token. */
function allowedBefore(
  { calledBy }: RequestContext,
  options: ForwardAuthOptions,
): AllowedRequest | null {
  if (calledBy === null) return null
  const allowed = ALLOWED.get(calledBy)
  return allowed && sameJson(allowed.options, options) ? allowed : allowedBefore(calledBy, options)
}

/** The headers that describe the request and its caller. None of them is the client's own claim. */
function describeRequest(context: RequestContext): Header[] {
  const { authority, clientAddress, hasQuery, isTls, method, path, query } =
    outermostContext(context).exchange
  const via = context.exchange.header('via')
  return [
    ['X-Forwarded-Method', method],
    ['X-Forwarded-Proto', isTls ? 'https' : 'http'],
    ['X-Forwarded-Host', authority],
    ['X-Forwarded-Uri', hasQuery ? `${path}?${query}` : path],
    ['X-Forwarded-For', clientAddress],
    ['X-Real-IP', clientAddress],
    ['Via', via === undefined ? VIA : `${via}, ${VIA}`],
    ...(context.identity?.told?.headers.rawEntries() ?? []),
  ]
}

/** If the service identifies nobody, any header that it got may be the credential. */
function credentialsKey(context: RequestContext): string {
  const allowed = ALLOWED.get(context)
  return allowed?.permission.user === null
    ? JSON.stringify(allowed.sent)
    : (allowed?.permission.user ?? '')
}

/** Identifies the caller by the response that the service has already sent. */
function createAuthenticator(
  { url, consumer, identityHeader }: ForwardAuthOptions,
  { consumers }: PluginServices,
): Authenticator {
  const identify = identifier(consumer === undefined ? {} : { consumer }, consumers)
  const iss = withoutSecrets(url)
  return {
    authenticate(context) {
      const sub = ALLOWED.get(context)?.permission.user ?? null
      if (sub === null) return null
      const claims = { iss, sub }
      const found = identify(claims)
      if (!(found instanceof Identity)) return found
      const { consumer: owner, key, validity } = found
      return new Identity({ consumer: owner, credential: sub, key, claims, validity })
    },
    fields: [],
    missing: withReason(
      NO_CREDENTIALS,
      `the forward-auth service allowed the request, but did not send exactly one ${identityHeader}`,
    ),
  }
}

/** Returns the function that adapts a refusal to clients that cannot use it as it is. */
function compileRefusal({
  loginUrl = '',
}: ForwardAuthOptions): (context: RequestContext, reply: Reply) => Reply {
  const parts = parseTemplate(loginUrl)
  return (context, refusal) => {
    const { status, reason = '' } = refusal
    // RPC clients map error statuses to their own, but have none for a redirect.
    if (isRpc(context.exchange)) return status < 400 ? withReason(NO_CREDENTIALS, reason) : refusal
    const wantsJson = context.exchange.header('accept')?.includes('application/json') === true
    if (status !== 401 || loginUrl === '' || wantsJson) return refusal
    let location = ''
    for (const part of parts) {
      const isLiteral =
        typeof part === 'string' || (location === '' && part.name === 'request.origin')
      location += isLiteral ? renderPart(part, context) : encoded(renderPart(part, context))
    }
    const headers = new HttpHeaders({
      Location: encodeHeaderValue(location),
      'Cache-Control': 'no-store',
    })
    headers.appendAll(refusal.headers.pick(['set-cookie']))
    return { ...reply({ status: 302, headers }), reason, isLogin: true }
  }
}

/** Returns the function that builds the URL of the service. Null: a value would leave the path of `url`. */
function compileUrl({
  url,
  urlSuffix,
}: ForwardAuthOptions): (context: RequestContext) => string | null {
  if (urlSuffix === undefined) return () => url
  // It has a path, so no suffix can change the host.
  const { href } = new URL(url)
  const parts = parseTemplate(urlSuffix)
  return (context) => {
    let address = href
    for (const part of parts) {
      const text = renderPart(part, context)
      if (typeof part === 'string') address += text
      else if (!/^request\.(?:uri|path)$/.test(part.name) || address.includes('?'))
        address += encoded(text.toWellFormed())
      else address = address.replace(/\/$/, '') + text.replace(/^\/?/, '/').replaceAll('\\', '%5C')
    }
    return /^[^?]*\/(?:\.|%2e){1,2}(?:[/?]|$)/i.test(address) ? null : address
  }
}

/** Keeps colons, so that a host keeps its port. */
function encoded(value: string): string {
  return encodeURIComponent(value).replaceAll('%3A', ':')
}

function parseTemplate(text: string): readonly (string | TemplateVariable)[] {
  const parsed = parseValueTemplate(text)
  return parsed.ok ? parsed.template : []
}

/** Only headers and claims are those of the current API: a client's headers are gone when the cache revalidates in the background. */
function renderPart(part: string | TemplateVariable, context: RequestContext): string {
  if (typeof part === 'string') return part
  if (part.name === 'request.id') return assignRequestId(context)
  return (
    variableValue(
      part,
      ['header', 'claims'].includes(part.name) ? context : outermostContext(context),
    ) ?? ''
  )
}
