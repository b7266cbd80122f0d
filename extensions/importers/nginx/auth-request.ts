import type { FindLocation } from './piece.ts'
import type { PluginSet } from '#shared/registry/schema.ts'
import { formatDuration } from '#shared/text/duration.ts'
import { isEditable } from '../parts/editable.ts'
import { pluginIssue } from '../parts/plugin-issue.ts'
import { withoutEmpty } from '../parts/values.ts'
import { UnsupportedError } from './conditions.ts'
import { triedFiles } from './files.ts'
import { toTemplate } from './headers.ts'
import type { Location } from './paths/locations.ts'
import type { Context } from './protection.ts'
import { classifyDirective } from './read/directives.ts'
import type { Directive } from './read/parse.ts'
import { closest, holding, milliseconds, setting, type Scope } from './read/scope.ts'
import { expand, constantText, type Evaluation } from './values.ts'

type Options = NonNullable<PluginSet['forward-auth']>

/** The longest timeout of `forward-auth`. */
const TIMEOUT_MS_MAX = 30_000

/** Headers that `forward-auth` sends anyway, with the values that they have in nginx. */
const SENT_ANYWAY: Readonly<Record<string, RegExp>> = {
  'x-forwarded-method': /^\$request_method$/,
  'x-forwarded-proto': /^\$scheme$/,
  'x-forwarded-host': /^\$(?:http_)?host$/,
  'x-forwarded-uri': /^\$request_uri$/,
  'x-forwarded-for': /^\$(?:remote_addr|proxy_add_x_forwarded_for)$/,
  'x-real-ip': /^\$remote_addr$/,
  host: /^\$proxy_host$/,
}

/**
 * Converts `auth_request` to `forward-auth`, and assigns the variables of `auth_request_set` in `run`. Throws Unsupported if the service
 * would not get everything that nginx sends to it.
 */
export function authRequest(
  scope: Scope,
  run: Evaluation,
  context: Context,
  find: FindLocation,
): Pick<PluginSet, 'forward-auth'> {
  const directive = closest(scope, 'auth_request').at(-1)
  if (directive === undefined || directive.args[0] === 'off') return {}
  const satisfy = closest(scope, 'satisfy').at(-1)
  const hasLogin = (setting(scope, 'auth_basic') ?? 'off') !== 'off'
  if (satisfy?.args[0] === 'any' && (hasLogin || closest(scope, 'allow', 'deny').length > 0))
    context.remarks.changed(satisfy.place, 'callers must pass auth_request and all other checks')
  const service = readService(directive, run, context, find)
  const copyHeaders = copiedHeaders(scope, run, find)
  const loginUrl = convertLoginUrl(scope, run, find)
  const options = { ...service, ...withoutEmpty({ copyHeaders, loginUrl }) }
  const issue = pluginIssue('forward-auth', options)
  if (issue !== null) throw new UnsupportedError(directive.place, issue)
  return { 'forward-auth': options }
}

/** Reads the location that `auth_request` calls. */
function readService(
  { args: [uri = ''], place }: Directive,
  outer: Evaluation,
  context: Context,
  find: FindLocation,
): Options {
  const location = /^\/[\w./~-]*$/.test(uri) ? find(uri) : undefined
  const pass = location?.scope.directives.find(({ name }) => name === 'proxy_pass')
  if (location === undefined || pass === undefined)
    throw new UnsupportedError(place, `auth_request needs a location with proxy_pass for ${uri}`)
  const { scope } = location
  const run = { ...outer, variables: new Map(outer.variables) }
  const other = [...holding(scope)].find(
    (each) =>
      (each.args[0] !== 'off' && classifyDirective(each.name) === 'unknown') ||
      (each.name === 'proxy_method' && each.args[0] !== 'GET') ||
      (/^(?:if|return|rewrite|try_files)$/.test(each.name) && scope.directives.includes(each)),
  )
  if (other !== undefined)
    throw new UnsupportedError(other.place, `${other.name} is not supported for auth_request`)
  for (const {
    args: [variable = '', text = ''],
    name,
    place: at,
  } of scope.directives) {
    if (name === 'set') run.variables.set(variable.slice(1), expand(text, run, at))
  }
  const url = buildUrl(pass, { uri, location }, run, context)
  const timeoutMs = milliseconds(setting(scope, 'proxy_read_timeout') ?? '') ?? TIMEOUT_MS_MAX
  return {
    url,
    ...(setting(scope, 'proxy_pass_request_headers') === 'off' && { sendHeaders: [] }),
    ...withoutEmpty({ setHeaders: serviceHeaders(scope, run) }),
    timeout: formatDuration(Math.min(TIMEOUT_MS_MAX, timeoutMs)),
  }
}

function buildUrl(
  { args: [given = ''], place }: Directive,
  { uri, location }: { readonly uri: string; readonly location: Location },
  run: Evaluation,
  { blocks, remarks }: Context,
): string {
  const text = constantText(expand(given, run, place), run.known) ?? ''
  const [, scheme, host = '', path = ''] = /^(https?):\/\/(?!unix:)([^/?]+)(.*)$/.exec(text) ?? []
  if (scheme === undefined) throw new UnsupportedError(place, 'needs a fixed URL for auth_request')
  const [first, ...others] = (blocks.get(host)?.block ?? []).filter(
    ({ args, name }) => name === 'server' && !args.includes('down') && !args.includes('backup'),
  )
  if (first?.args[0]?.startsWith('unix:') === true)
    throw new UnsupportedError(
      place,
      'asks a Unix socket, but forward-auth needs a host and a port',
    )
  if (others.length > 0)
    remarks.changed(place, `forward-auth has one URL, so only ${first?.args[0]} is asked`)
  if (scheme === 'https')
    remarks.note(`${place}: the certificate of the service is verified; see \`ca\` of forward-auth`)
  const rest = given.includes('$') ? '' : uri.slice(location.text.length || 1)
  return `${scheme}://${first?.args[0] ?? host}${path === '' ? uri : path + rest}`
}

function serviceHeaders(scope: Scope, run: Evaluation): Record<string, string> {
  const headers: Record<string, string> = {}
  for (const {
    args: [name = '', text = ''],
    place,
  } of closest(scope, 'proxy_set_header')) {
    const lower = name.toLowerCase()
    if (SENT_ANYWAY[lower]?.test(text) === true || (lower !== 'host' && !isEditable(name))) continue
    const value = expand(text, run, place)
    // In a subrequest, `$uri` is the path of the subrequest.
    const template = /\$\{?(?:document_)?uri\b/.test(text) ? null : toTemplate(value, run.known)
    if (template === null)
      throw new UnsupportedError(
        place,
        `sends ${text} to the service, which Raftway cannot compute`,
      )
    headers[name] = template
  }
  return headers
}

/** Returns the service's headers that targets get. Later plugins read them like headers of the request. */
function copiedHeaders(scope: Scope, run: Evaluation, find: FindLocation): string[] {
  // The variables keep their values in the location that `try_files` jumps to.
  const last = triedFiles(scope)?.args.at(-1) ?? ''
  const next = last.startsWith('@') ? find(last)?.scope : undefined
  const used = [scope, next ?? scope]
    .flatMap((each) => closest(each, 'proxy_set_header', 'grpc_set_header'))
    .flatMap(({ args }) => Array.from((args[1] ?? '').matchAll(/\$\{?(\w+)/g), ([, name]) => name))
  const names = new Set<string>()
  for (const {
    args: [given = '', text = ''],
  } of closest(scope, 'auth_request_set')) {
    const variable = given.slice(1)
    const header = /^\$upstream_http_(\w+)$/.exec(text)?.[1]
    // The plugin passes all cookies to the client.
    if (/^\$upstream_(?:http_set_cookie$|cookie_)/.test(text) && !used.includes(variable)) {
      run.variables.set(variable, [])
    } else if (header !== undefined && used.includes(variable)) {
      run.variables.set(variable, [{ variable: `http_${header}` }])
      names.add(header.replaceAll('_', '-').replaceAll(/\b[a-z]/g, (first) => first.toUpperCase()))
    } else {
      // No template has this name, so each use is reported.
      run.variables.set(variable, [{ variable: 'auth_request_set' }])
    }
  }
  return [...names]
}

/** Converts `error_page 401` if it redirects, or shows the sign-in page of oauth2-proxy. */
function convertLoginUrl(scope: Scope, run: Evaluation, find: FindLocation): string | null {
  const page = closest(scope, 'error_page').find(({ args }) => args.includes('401'))
  const to = page?.args.at(-1) ?? ''
  if (page === undefined) return null
  if (/^\/[\w/-]*oauth2\/(?:sign_in|start)$/.test(to)) return `${to}?rd={{request.uri}}`
  const steps = to.startsWith('/') || to.startsWith('@') ? find(to)?.scope.directives : undefined
  const [only, ...others] = (steps ?? []).filter(({ name }) => name !== 'internal')
  const isRedirect = only?.name === 'return' && /^30[237]$/.test(only.args[0] ?? '')
  const direct = /^(?:https?|\$scheme):\/\//.test(to) ? to : undefined
  const url = isRedirect && others.length === 0 ? only.args[1] : direct
  if (url === undefined) return null
  const template = toTemplate(expand(url, run, page.place), run.known)
  // The plugin encodes values, so the address of the request can only be in the query.
  if (template === null || /^[^?]*\{\{request\.(?:uri|path)/.test(template)) return null
  return template.replace(/^\{\{request\.scheme\}\}/, run.known.isTls ? 'https' : 'http')
}
