import type { PluginSet } from '#shared/registry/schema.ts'
import type { RouteSpec } from '#shared/definitions/api.ts'
import { unreachable } from '#shared/base/assert.ts'
import { refusal } from '../parts/refusal.ts'
import { PLACE } from '../source.ts'
import { classifyDirective } from './read/directives.ts'
import type { Piece, Server } from './piece.ts'
import type { Directive } from './read/parse.ts'
import { closest, holding, ofLocation, setting, type Scope } from './read/scope.ts'
import { isJson } from '#shared/text/json.ts'
import {
  addressIn,
  beginning,
  redirectTo,
  redirectToAddress,
  buildRewrite,
  writtenValue,
  type Address,
} from './address.ts'
import { authRequest } from './auth-request.ts'
import { UnsupportedError } from './conditions.ts'
import { filesPiece, triedFiles } from './files.ts'
import { responseHeaders, savings, toTemplate, type ForTarget } from './headers.ts'
import { convertProtection, requestBuffer, sizeLimit, type Context } from './protection.ts'
import type { Decision, Region } from './script.ts'
import { refuseUnset, upstreamFor, type NamedUpstream } from './upstreams.ts'
import { expand, constantText, type Evaluation, type Value } from './values.ts'
import { withoutEmpty } from '../parts/values.ts'

/** The replacement for a path that could not be converted. */
export function closed(what: string): Piece {
  return { special: 'closed', plugins: refusal(what) }
}

/** Turns what the directives of a location have decided into a route. */
export function buildPiece(
  decision: Decision,
  region: Region,
  run: Evaluation,
  server: Server,
): Piece {
  switch (decision.type) {
    case 'search':
      return server.search.again(decision.address, decision.place)
    case 'return':
      return returnedPiece(decision, run, server)
    case 'redirect':
      return redirectPiece(decision, run, server)
    case 'serve':
      return servedPiece(decision, region, run, server)
    default:
      return unreachable(decision)
  }
}

function redirectPiece(
  { address, origin, place, scope, status }: Extract<Decision, { type: 'redirect' }>,
  run: Evaluation,
  server: Server,
): Piece {
  const to = redirectToAddress(writtenValue(origin), address, { known: run.known, place })
  if (to.type === 'https') return { special: 'https' }
  return reply({ redirect: to.redirect, status }, scope, run, server, to.rewrite)
}

type Reply = NonNullable<PluginSet['reply']>

/** nginx responds before it authenticates the caller. */
function reply(
  options: Reply,
  scope: Scope,
  run: Evaluation,
  { remarks }: Context,
  rewrite?: RouteSpec['rewrite'],
): Piece {
  for (const { name, place } of holding(scope)) {
    if (/^more_(?:set|clear)_headers|^(?:header|body)_filter_by_lua|^js_\w+_filter/.test(name))
      remarks.lost(place, `${name} has no counterpart`)
  }
  // The body has its type already.
  const headers = responseHeaders(
    scope,
    run,
    remarks,
    options.body === undefined ? [] : ['content-type'],
  )
  return {
    ...(rewrite && { rewrite }),
    plugins: { ...sizeLimit(scope), ...withoutEmpty({ headers }), reply: options },
  }
}

const REDIRECTS = [301, 302, 303, 307, 308]

function returnedPiece(
  { captured, place, scope, status, text }: Extract<Decision, { type: 'return' }>,
  run: Evaluation,
  server: Server,
): Piece {
  const page = text === null ? errorPage(status, scope) : undefined
  if (page !== undefined) return server.search.location(page, null, place)
  const isRedirect = REDIRECTS.includes(status)
  const to =
    isRedirect && text !== null ? redirectTo(text, captured, { known: run.known, place }) : null
  if (to?.type === 'https') return { special: 'https' }
  if (to !== null) return reply({ redirect: to.redirect, status }, scope, run, server, to.rewrite)
  if (isRedirect) throw new UnsupportedError(place, 'redirects to an empty address')
  // nginx closes the connection without a response.
  if (status === 444) return reply({ status: 404 }, scope, run, server)
  if (status < 200 || status > 599)
    throw new UnsupportedError(place, `has the status ${status}, which no reply may have`)
  return reply({ status, ...buildBody(text, status, scope, run, place) }, scope, run, server)
}

/** Returns the `@location` that `error_page` names for a status. */
function errorPage(status: number, scope: Scope): string | undefined {
  const page = closest(scope, 'error_page').find(({ args }) => args.includes(String(status)))
  const to = page?.args.at(-1)
  return to?.startsWith('@') === true ? to : undefined
}

function buildBody(
  text: Value | null,
  status: number,
  scope: Scope,
  run: Evaluation,
  place: string,
): Pick<Reply, 'body' | 'headers'> {
  if (text === null || text.length === 0 || status === 204) return {}
  const given = closest(scope, 'add_header').find(
    ({ args }) => args[0]?.toLowerCase() === 'content-type',
  )
  const type = given?.args[1] ?? setting(scope, 'default_type') ?? 'text/plain'
  const body = toTemplate(text, run.known)
  if (body === null)
    throw new UnsupportedError(place, 'has a variable in its text that Raftway does not support')
  const isJsonType = /[/+]json\b/.test(type)
  const isBroken = isJsonType && !isJson(body)
  const start = body.trimStart()
  const guessed = /^[[{]/.test(start)
    ? 'application/json'
    : start.startsWith('<')
      ? 'text/html'
      : 'text/plain'
  const isGuessed = type === guessed && !isBroken
  return {
    ...(!isGuessed && { headers: { 'Content-Type': isBroken ? 'text/plain' : type } }),
    body,
  }
}

const HANDLERS =
  /^(?:(?:proxy|grpc|fastcgi|uwsgi|scgi|memcached)_pass|content_by_lua\w*|js_content|perl|stub_status|empty_gif|mp4|flv|random_index|dav_methods|api)$/

function servedPiece(
  decision: Extract<Decision, { type: 'serve' }>,
  region: Region,
  run: Evaluation,
  server: Server,
): Piece {
  const { scope } = decision
  const unknown = unknownIn(scope, server)
  if (unknown !== null) return closed(unknown)
  const checks = convertProtection(scope, server)
  const requested = authRequest(scope, run, server, server.search.find)
  const protection = checks === 'nobody' ? checks : { ...checks, ...requested }
  reportErrorPages(scope, protection, server)
  if (protection === 'nobody') return reply({ status: 403 }, scope, run, server)
  const handler = ofLocation(scope, (name) => HANDLERS.test(name))
  const isProxied = /^(?:proxy|grpc)_pass$/.test(handler?.name ?? '')
  if (handler === undefined || (isProxied && triedFiles(scope) !== undefined))
    return filesPiece({ ...decision, region, run, server, protection, hasHandler: isProxied })
  if (!isProxied) {
    server.remarks.lost(handler.place, `${handler.name} has no counterpart`)
    return { ...closed(handler.name), isUnserved: true }
  }
  const { rewrite: address, upstream, request } = proxied(handler, decision, region, run, server)
  const method = readMethod(scope, server)
  const rewrite = method === null ? address : { ...address, method }
  const headers = { ...withoutEmpty({ request }), ...responseHeaders(scope, run, server.remarks) }
  return {
    ...(rewrite && { rewrite }),
    upstream,
    plugins: {
      ...protection,
      ...sizeLimit(scope),
      ...(handler.name === 'proxy_pass' && requestBuffer(scope, server.remarks)),
      ...withoutEmpty({ headers }),
      ...savings(scope, run, server.remarks),
    },
  }
}

/** `error_page 403 = @app` sends refused requests elsewhere. */
function reportErrorPages(
  scope: Scope,
  protection: PluginSet | 'nobody',
  { remarks }: Server,
): void {
  const canRefuse = protection === 'nobody' || Object.keys(protection).length > 0
  const hasLogin = protection !== 'nobody' && protection['forward-auth']?.loginUrl !== undefined
  for (const { args, place } of canRefuse ? closest(scope, 'error_page') : []) {
    if (hasLogin && args.includes('401') && !args.includes('403')) continue
    if (args.some((arg) => /^40[13]$/.test(arg)) && args.some((arg) => /^[=@]|:\/\//.test(arg)))
      remarks.changed(place, `refused requests get the error, and no longer go to ${args.at(-1)}`)
  }
}

/** Returns the method that `proxy_method` names. Throws Unsupported for the other changes of requests, which have no equivalent. */
function readMethod(scope: Scope, { search }: Server): string | null {
  for (const part of ['headers', 'body']) {
    const [passed] = closest(scope, `proxy_pass_request_${part}`)
    // A service of `auth_request` ignores bodies.
    if (passed?.args[0] === 'off' && !(part === 'body' && search.isAuthService(scope)))
      throw new UnsupportedError(
        passed.place,
        `hides the ${part} of requests from targets, which no route can do`,
      )
  }
  const [given] = closest(scope, 'proxy_method')
  const method = given?.args[0] ?? '$request_method'
  if (given === undefined || method === '$request_method') return null
  if (/^(?!(?:CONNECT|HEAD|TRACE)$)[A-Z]+$/.test(method)) return method
  throw new UnsupportedError(given.place, `sends the method ${method}, which no route can do`)
}

/** Returns the first unsupported directive that may have restricted access. */
function unknownIn(scope: Scope, { remarks, unverified }: Server): string | null {
  let first: string | null = null
  for (const { args, name, place } of holding(scope)) {
    if (HANDLERS.test(name)) continue
    if (unverified.has(place) || name === 'missing_file') {
      first ??= name === 'missing_file' ? 'a missing file' : 'client certificates'
      continue
    }
    const meaning = args[0] === 'off' ? 'known' : classifyDirective(name)
    if (meaning === 'known') continue
    remarks.lost(
      place,
      meaning === 'changing'
        ? `${name} has no counterpart; responses differ`
        : `${name} has no counterpart`,
    )
    if (meaning === 'unknown') first ??= name
  }
  return first
}

/** Reads `proxy_pass` or `grpc_pass`: the upstream, and the address for it. Throws Unsupported if the request decides the target. */
function proxied(
  { args: [url = ''], place }: Directive,
  decision: Extract<Decision, { type: 'serve' }>,
  region: Region,
  run: Evaluation,
  server: Server,
): Pick<Piece, 'rewrite'> & Pick<ForTarget, 'request'> & { readonly upstream: NamedUpstream } {
  const { scheme, host, path } = parseTarget(expand(url, run, place), decision.captured, run, place)
  if (server.isRewritten && url.includes('$request_uri'))
    throw new UnsupportedError(place, 'needs the address from before a rewrite')
  const isVariable = url.includes('$')
  const rewrite = pathFor({ path, isVariable, place }, decision, region, run)
  const prefix =
    rewrite?.prefix === undefined || region.type === 'matching'
      ? null
      : { from: region.text || '/', to: rewrite.prefix }
  const origin = { scheme, host, place, prefix }
  const { name, request, spec } = upstreamFor(origin, decision.scope, run, server)
  return { ...(rewrite && { rewrite }), upstream: { name, spec, [PLACE]: place }, request }
}

/** Parses the value of `proxy_pass`. `path` is empty if it has none. */
function parseTarget(
  value: Value,
  captured: Address['from'],
  run: Evaluation,
  place: string,
): { readonly scheme: string; readonly host: string; readonly path: Value } {
  const whole = constantText(value, run.known)
  const start = whole ?? beginning(value)
  const [, scheme = 'http', host = '', path = ''] =
    /^(?:(https?|grpcs?):\/\/)?(unix:[^:]*|[^/?]+):?([^]*)$/.exec(start) ?? []
  const [, next] = value
  const variable = typeof next === 'object' ? next.variable : ''
  // `http://b$1` has a path if the group begins with a slash, or follows the port.
  const isGroup = /^\d$/.test(variable) || captured?.groups.includes(variable) === true
  const hasSlash = /:\d+$/.test(host) || /\((?:\?P?<\w+>)?\\?\//.test(captured?.source ?? '')
  const isPath = isGroup ? hasSlash : /^(?:request_uri|uri|document_uri)$/.test(variable)
  refuseUnset(writtenValue(value), place)
  if (host === '' || (whole === null && path === '' && !isPath)) {
    throw new UnsupportedError(place, 'has a target that depends on the request')
  }
  const fixed = path === '' ? [] : [path]
  return { scheme, host, path: whole === null ? [...fixed, ...value.slice(1)] : fixed }
}

/** The path in `proxy_pass`. `isVariable`: it has one, or the host does. */
type PassedPath = { readonly path: Value; readonly isVariable: boolean; readonly place: string }

/** The address for the target: a path in `proxy_pass` replaces that of the location, or with a variable all of it. */
function pathFor(
  { path, isVariable, place }: PassedPath,
  { address, captured, isFound }: Extract<Decision, { type: 'serve' }>,
  region: Region,
  run: Evaluation,
): RouteSpec['rewrite'] {
  const written = writtenValue(path)
  // With variables, a path in `proxy_pass` replaces a rewritten one too, unless it is `$uri`.
  const isOwn = isVariable && written !== '' && !/^\$uri\b/.test(written)
  if (address !== null && !isOwn && (!isFound || path.length === 0 || isVariable)) {
    return buildRewrite(address, run.known, place)
  }
  if (address !== null && isOwn && /\$uri\b/.test(written))
    throw new UnsupportedError(place, 'changes a path that was rewritten before')
  if (path.length === 0) return undefined
  // The address stays as it is.
  if (/^\$(?:request_uri|uri(?:\$is_args\$args)?)$/.test(written)) return undefined
  if (address !== null && !isOwn) {
    const [first, ...rest] = address.path
    const length = region.type === 'matching' ? 0 : (region.location ?? '').length || 1
    const left = typeof first === 'string' ? first.slice(length) : ''
    return buildRewrite({ ...address, path: [...path, left, ...rest] }, run.known, place)
  }
  const isPrefix = region.type !== 'matching' && !isVariable
  if (isPrefix && !written.includes('?')) {
    if (written === (region.text || '/')) return undefined
    // `location /` is a prefix of whole segments here. nginx replaces just the slash.
    const isRoot = region.type === 'below' && region.text === ''
    return isRoot && !written.endsWith('/') ? { regex: '^/', to: written } : { prefix: written }
  }
  return buildRewrite(addressIn(written, captured, !isVariable), run.known, place)
}
