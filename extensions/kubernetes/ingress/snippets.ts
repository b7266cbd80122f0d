// Source: the nginx reference, and the README of headers-more-nginx-module.
import { describeError } from '#shared/base/errors.ts'
import { parseDirectives, type Directive } from '#extensions/importers/nginx/read/syntax.ts'
import { Fault } from '../translate/output.ts'
import { compileCachedRegex } from '../translate/precedence.ts'
import {
  isUrl,
  NO_CAPTURES,
  plainMatch,
  translateRedirect,
  regexMatch,
  translateRewrite,
  withClientQuery,
  type Captures,
  type PathRouting,
} from './addresses.ts'
import type { Annotations } from './annotations.ts'
import { requestHeader, type HeaderEdit } from './headers.ts'
import { expand, variableToHeader, invalid, type Variables } from './variables.ts'

/** A snippet is translated for each path of its Ingress. */
const SNIPPET_CHARS_MAX = 16 * 1_024

/** The annotations that contain nginx directives for HTTP requests. */
type SnippetName = 'configuration-snippet' | 'server-snippet' | 'auth-snippet'

/** A `location` or `rewrite` of a server-snippet. */
export type SnippetPath = PathRouting & {
  /** As the snippet has it. */
  readonly path: string
  /** It wins over the prefixes and expressions of Ingresses, regardless of their length. */
  readonly isFirst: boolean
  /** nginx applies it before it chooses a location, so it also wins over Exact paths. */
  readonly isRewrite?: boolean
  /** The path to which a `rewrite` sends the request. */
  readonly target?: string
}

/** What a snippet does. */
export type Snippet = {
  readonly edits: HeaderEdit[]
  /** Those of `edits` that the auth-url service sees too. */
  readonly inputEdits: HeaderEdit[]
  readonly paths: SnippetPath[]
  /** The headers of the auth-url service that `auth_request_set` reads. */
  readonly authHeaders: string[]
  /** The first header that is set to `$remote_user`. */
  userHeader?: string
  /** The argument of `client_max_body_size`. */
  bodySize?: string
}

/** Directives that tune nginx, and neither control access nor change where a request goes. */
const TUNING = new RegExp(
  `^(?:${[
    '(?:gzip|brotli|http2|keepalive|lingering|opentelemetry|opentracing)(?:_\\w+)?',
    '(?:(?:proxy|grpc)_(?:connect|read|send)|client_(?:body|header)|send)_timeout',
    '(?:proxy|grpc)_(?:\\w*buffer\\w*|next_upstream\\w*|socket_keepalive|pass_header)',
    'proxy_(?:http_version|max_temp_file_size|cache_bypass|no_cache|redirect|ssl_server_name|ssl_session_reuse)',
    'client_(?:body|header)_buffer_size|large_client_header_buffers|underscores_in_headers',
    'access_log|error_log|log_not_found|rewrite_log|server_tokens',
    'expires|charset|default_type|chunked_transfer_encoding|etag|sendfile|tcp_nodelay|tcp_nopush',
    '(?:absolute|port_in|server_name_in)_redirect',
  ].join('|')})$`,
)

/** nginx or ingress-nginx reads these variables, so setting one has effects beyond the snippet. */
const INTERNAL_VARIABLE =
  /^(?:args|limit_rate|target|cache_key|(?:proxy|pass|auth|balancer|best)_.*)$/

type SnippetContext = {
  readonly snippet: Snippet
  /** The variables that the snippet has set, as templates. */
  readonly own: Map<string, string>
  readonly variables: Variables
  /** Reports a difference from ingress-nginx. */
  readonly note: (difference: string) => void
}

/** Translates a snippet. If any directive cannot be translated, the annotation is rejected, and the result is undefined. */
export function readSnippet(
  read: Annotations,
  name: SnippetName,
  outer: Variables,
): Snippet | undefined {
  return read.translated(name, (text) => {
    const directives = parse(text)
    if (directives instanceof Fault) return directives
    const snippet: Snippet = { edits: [], inputEdits: [], paths: [], authHeaders: [] }
    const own = new Map<string, string>()
    const reading: SnippetContext = {
      snippet,
      own,
      variables: (each) => own.get(each) ?? outer(each),
      note: (difference) => read.note(name, difference),
    }
    // nginx applies rewrites before it chooses a location.
    const rank = (each: Directive) => Number(each.name === 'location')
    for (const directive of directives.toSorted((a, b) => rank(a) - rank(b))) {
      if (TUNING.test(directive.name) && directive.block === null) {
        read.note(name, `contains the directive ${directive.name}, which has no effect`)
        continue
      }
      const fault = apply(directive, name, reading)
      if (fault !== undefined)
        return invalid(
          `cannot be translated, and may restrict access: ${directive.name} in line ${directive.place.slice(1)} ${fault.message}. ` +
            'Remove it, or replace it with raftway.dev/plugins',
        )
    }
    return snippet
  })
}

function parse(text: string): readonly Directive[] | Fault {
  if (text.length > SNIPPET_CHARS_MAX)
    return invalid(`must have at most ${SNIPPET_CHARS_MAX} characters`)
  try {
    return parseDirectives(text, '', (line, message) => {
      throw new Error(`${message}, in line ${line}`)
    })
  } catch (error) {
    return invalid(describeError(error))
  }
}

const UNSUPPORTED = invalid('is not supported')

function apply(
  directive: Directive,
  place: SnippetName,
  reading: SnippetContext,
): Fault | undefined {
  const { name, args, block } = directive
  const { snippet, variables } = reading
  if (place === 'server-snippet' && (name === 'location' || name === 'rewrite')) {
    const path =
      name === 'rewrite' ? rewritePath(args, variables) : locationPath(directive, variables)
    if (path instanceof Fault) return path
    snippet.paths.push(path)
    return undefined
  }
  if (block !== null) return UNSUPPORTED
  if (name === 'set' || name === 'auth_request_set') return define(directive, reading)
  const [first = '', second] = args
  if (name === 'client_max_body_size' && place !== 'auth-snippet') {
    snippet.bodySize = first
    return undefined
  }
  const edits = parseEdits(directive)
  if (edits === null) return UNSUPPORTED
  if (
    name === 'proxy_set_header' &&
    second === '$remote_user' &&
    place === 'configuration-snippet'
  ) {
    snippet.userHeader ??= first
    if (first.toLowerCase() === snippet.userHeader.toLowerCase()) return undefined
    // `authentication` sets only one header. The client must not fill the others.
    snippet.edits.push(requestHeader(first, ''))
    reading.note(`can set only one header to $remote_user, so ${first} is removed`)
    return undefined
  }
  for (const edit of edits) {
    // The gateway does this itself.
    if (
      /^x-forwarded-for \$(?:proxy_add|full)_x_forwarded_for$/i.test(`${edit.name} ${edit.value}`)
    )
      continue
    if (/^(?:connection|upgrade)$/i.test(edit.name)) continue
    if (!/^[\w-]+$/.test(edit.name)) return invalid(`is not supported with "${edit.name}"`)
    const value = expand(edit.value, variables)
    if (value instanceof Fault) return value
    const isCookie = ({ name: header }: HeaderEdit) => header.toLowerCase() === 'set-cookie'
    if (isCookie(edit) && snippet.edits.some(isCookie))
      return invalid('can change Set-Cookie only once')
    snippet.edits.push({ ...edit, value })
    if (name.endsWith('_input_headers')) snippet.inputEdits.push({ ...edit, value })
  }
  return undefined
}

/** Null: the directive does something else, or has options such as `-s 404`. Values still have nginx variables. */
function parseEdits({ name: directive, args }: Directive): readonly HeaderEdit[] | null {
  const [name = '', value = '', flag] = args
  const more = /^more_(set|clear)_(input_)?headers$/.exec(directive)
  if (more !== null) {
    if (args.some((each) => each.startsWith('-'))) return null
    return args.map((each) => {
      const [, header = '', text = ''] = /^([^:]*):?(.*)$/s.exec(each) ?? []
      const of = more[2] === undefined ? 'response' : 'request'
      return { of, action: 'set', name: header.trim(), value: more[1] === 'set' ? text.trim() : '' }
    })
  }
  if (directive === 'add_header')
    return [{ of: flag === 'always' ? 'response' : 'success', action: 'add', name, value }]
  if (/^(?:proxy|grpc)_hide_header$/.test(directive))
    return [{ of: 'response', action: 'hide', name, value: '' }]
  return /^(?:proxy|grpc)_set_header$/.test(directive) ? [requestHeader(name, value)] : null
}

function define({ name: directive, args }: Directive, reading: SnippetContext): Fault | undefined {
  const [name, text = ''] = [args[0]?.slice(1) ?? '', args[1]]
  if (directive === 'auth_request_set') {
    const [, header] = /^\$upstream_http_(\w+)$/.exec(text) ?? []
    if (header === undefined) return invalid('is supported only with $upstream_http_NAME')
    // `forward-auth` returns the service's cookies itself. It replaces the client's other headers with those of the service.
    if (header !== 'set_cookie') reading.snippet.authHeaders.push(variableToHeader(header))
    reading.own.set(name, header === 'set_cookie' ? '' : `{{header.${variableToHeader(header)}}}`)
    return undefined
  }
  if (INTERNAL_VARIABLE.test(name)) return invalid(`cannot change $${name}`)
  const value = expand(text, reading.variables)
  if (value instanceof Fault) return value
  reading.own.set(name, value)
  return undefined
}

/** Translates a location that responds itself. */
function locationPath({ args, block }: Directive, variables: Variables): SnippetPath | Fault {
  const [, modifier = '', path = ''] = /^(=|\^~|~\*?)? ?(.*)$/s.exec(args.join(' ')) ?? []
  const expression = modifier.startsWith('~') ? convertExpression(path, modifier) : null
  if (expression instanceof Fault) return expression
  if (expression === null && !path.startsWith('/')) return UNSUPPORTED
  const match = expression?.match ?? plainMatch(path, modifier === '=' ? 'Exact' : '')
  const common = { path, match, isFirst: modifier.includes('~') }
  const [only, ...others] = (block ?? []).filter(
    ({ name, args: [first] }) => !TUNING.test(name) && `${name} ${first}` !== 'allow all',
  )
  // Without a backend, nginx looks for a file, which ingress-nginx does not have.
  if (only === undefined) return { ...common, reply: { status: 404 } }
  const [first = '', text] = only.args
  const isSupported =
    only.name === 'return' ? /^[2-5]\d\d$/.test(first) : `${only.name} ${first}` === 'deny all'
  if (!isSupported || others.some(({ name }) => name !== 'return' || only.name !== 'deny'))
    return invalid('is supported only with "deny all" or "return"')
  const status = only.name === 'deny' ? 403 : Number(first)
  if (text === undefined) return { ...common, reply: { status } }
  if (status >= 300 && status < 400) {
    const redirect = translateRedirect(text, {
      status,
      captures: expression?.captures ?? NO_CAPTURES,
      variables,
    })
    return redirect instanceof Fault ? redirect : { ...common, ...redirect }
  }
  const body = expand(text, variables)
  return body instanceof Fault ? body : { ...common, reply: { status, body } }
}

/** Translates a rewrite that redirects, or that has a fixed destination. */
function rewritePath(args: readonly string[], variables: Variables): SnippetPath | Fault {
  const [path = '', replacement = '', flag] = args
  const expression = convertExpression(path, '~')
  if (expression instanceof Fault) return expression
  const { match, captures } = expression
  const address = withClientQuery(replacement)
  const redirects = isUrl(replacement) || flag === 'permanent' || flag === 'redirect'
  if (!redirects && !/^\/[^$]*$/.test(replacement))
    return invalid('is supported only with a redirect, or with a path without variables')
  const action = redirects
    ? translateRedirect(address, { status: flag === 'permanent' ? 301 : 302, captures, variables })
    : translateRewrite(address, captures, variables)
  if (action instanceof Fault) return action
  return {
    path,
    match,
    isFirst: true,
    isRewrite: true,
    ...action,
    ...(!redirects && { target: replacement.replace(/\?.*/s, '') }),
  }
}

/** An expression of nginx matches anywhere in the path. */
function convertExpression(
  regex: string,
  modifier: string,
): { readonly match: PathRouting['match']; readonly captures: Captures } | Fault {
  const compiled = compileCachedRegex(regex)
  if (!compiled.ok) return invalid(`has an expression that ${compiled.reason}`)
  const source = `.*?(?${modifier === '~*' ? 'i' : ''}:${regex})`
  return {
    match: regexMatch(source),
    captures: { source: `^${source}`, count: compiled.regex.groupCount },
  }
}
