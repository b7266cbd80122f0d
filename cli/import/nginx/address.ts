import type { RouteSpec } from '../../../shared/definitions/api.ts'
import { Untold } from './conditions.ts'
import type { Expression } from './paths/expression.ts'
import { templateOf } from './headers.ts'
import type { Address } from './script.ts'
import { textOf, type Known, type Value } from './values.ts'

type Rewrite = NonNullable<RouteSpec['rewrite']>

/** Variables that stand for the whole path of the client. */
const OWN_PATH = /^(?:request_uri|uri|document_uri)$/

/** Returns the `rewrite` of a route that gives targets a new address. Undefined: the address stays. */
export function rewriteOf(
  { from, path, query, keepsQuery }: Address,
  known: Known,
  place: string,
): Rewrite | undefined {
  const names = from?.groups ?? []
  const write = (value: Value): string =>
    value
      .map((part) => {
        if (typeof part === 'string') return part.replaceAll('$', '%24')
        const { variable } = part
        const group = /^\d$/.test(variable) ? Number(variable) : names.indexOf(variable) + 1
        if (from !== null && group > 0 && group <= names.length) return `$${group}`
        const text = /^(?:http|arg)_/.test(variable)
          ? templateOf([part], known)
          : textOf([part], known)
        if (text === null) throw new Untold(place, `needs $${variable} in an address`)
        return text
      })
      .join('')
  const parameters = query.length === 0 ? '' : `?${write(query)}`
  const last = path.at(-1)
  if (typeof last === 'object' && OWN_PATH.test(last.variable)) {
    const to = `${write(path.slice(0, -1))}/${parameters}`
    if (/\$\d/.test(to)) throw new Untold(place, `needs $${last.variable} beside a group`)
    const rewrite = {
      ...(to !== '/' && { regex: '^/', to }),
      ...(!keepsQuery && last.variable !== 'request_uri' && { query: { remove: ['*'] } }),
    }
    return Object.keys(rewrite).length === 0 ? undefined : rewrite
  }
  const target = write(path)
  // A group may begin with a slash. If it does not, the gateway adds one.
  const to = `${/^[/$]/.test(target) ? target : `/${target}`}${parameters}`
  const hasGroups = /\$\d/.test(to)
  return {
    // Without groups, the whole path is replaced anyway.
    ...(from !== null && (hasGroups || !takesAll(from)) && { regex: wholePath(from) }),
    to,
    ...(!keepsQuery && { query: { remove: ['*'] } }),
  }
}

/** Whether the route has no path that the expression does not take. The caller has chosen the route by it. */
function takesAll({ source }: Expression): boolean {
  return /^\^?(?:\.\*|\(\.\*\))?\$?$/.test(source)
}

/** nginx replaces the whole path, `rewrite.regex` only what matches. */
export function wholePath({ source }: Expression): string {
  const [, flag = '', text = ''] = /^(\(\?i\))?([^]*)$/.exec(source) ?? []
  const isOpen = /\|/.test(text.replaceAll(/\\[^]|\[[^\]]*\]|\((?:[^()]|\([^()]*\))*\)/g, ''))
  const inner = isOpen ? `(?:${text})` : text
  const start = text.startsWith('^') && !isOpen ? '' : '^.*?'
  const end = /(?:[^\\]\$|\.\*\)?)$/.test(text) && !isOpen ? '' : '.*$'
  return `${flag}${start}${inner}${end}`
}

/** Where a redirect leads: `reply.redirect`, and the `rewrite` that it needs. `https`: to the same address over TLS. */
export type Redirect =
  | { readonly type: 'https' }
  | { readonly type: 'to'; readonly redirect: string; readonly rewrite?: Rewrite | undefined }

/** Reads the address of `return 301 ADDRESS`. `captured` are the groups that it may name. Null: it is no address. */
export function redirectTo(
  value: Value,
  captured: Expression | null,
  { known, place }: { readonly known: Known; readonly place: string },
): Redirect | null {
  const text = writtenValue(value).replaceAll('$server_name', known.serverName)
  const [, scheme, host, rest = ''] =
    /^(?:(https?|\$scheme|\$http_x_forwarded_proto):\/\/([^/?$]+|\$\w+(?::\$?\w+)?))?([^]*)$/.exec(
      text,
    ) ?? []
  if (scheme === undefined && !rest.startsWith('/') && !/^\$(?:request_)?uri/.test(rest))
    return null
  const origin = originOf(scheme, host, known, place)
  const isSame = /^\$(?:request_uri|uri(?:\$is_args\$args)?)$/.test(rest)
  if (origin === 'https') {
    if (isSame) return { type: 'https' }
    return target(`https://${namedHost(known, place)}`, rest, captured, { known, place })
  }
  return target(origin, rest, captured, { known, place })
}

/** The host for a redirect to another scheme. Clients that call an unknown host go to the first name of the server. */
export function namedHost({ host, serverName }: Known, place: string): string {
  if (host !== null) return host
  if (/^[a-z\d][a-z\d.-]*$/i.test(serverName)) return serverName
  throw new Untold(place, 'redirects any host to another scheme and path. Name the host')
}

/** `https`: the host that the client called, over TLS. */
function originOf(
  scheme: string | undefined,
  host: string | undefined,
  known: Known,
  place: string,
): string {
  const called = '{{request.origin}}'
  if (scheme === undefined || host === undefined) return called
  const isTls = scheme === 'https' || (scheme !== 'http' && known.isTls)
  const isCalled = /^\$(?:http_)?host\b/.test(host) || host.toLowerCase() === known.host
  if (isCalled)
    return isTls === known.isTls ? called : isTls ? 'https' : `http://${namedHost(known, place)}`
  // Such as `$1` for the host without `www`.
  if (host.startsWith('$') && known.isUnknownHost && /^\$\d$/.test(host))
    return `${isTls ? 'https' : 'http'}://${namedHost(known, place)}`
  if (host.startsWith('$'))
    throw new Untold(place, `leads to a host that the request decides: ${host}`)
  return `${isTls ? 'https' : 'http'}://${host}`
}

function target(
  origin: string,
  rest: string,
  captured: Expression | null,
  { known, place }: { readonly known: Known; readonly place: string },
): Redirect {
  const [, start, uri] = /^([^$]*)(\$(?:request_uri|uri(?:\$is_args\$args)?))?$/.exec(rest) ?? []
  if (start !== undefined) {
    const redirect = `${origin}${start}${uri === undefined ? '' : '{{request.uri}}'}`
    return { type: 'to', redirect }
  }
  const rewrite = rewriteOf(addressIn(rest, captured, false), known, place)
  return { type: 'to', redirect: `${origin}{{request.uri}}`, rewrite }
}

/** Reads an address such as `/people/$1?full=1$is_args$args`. `keepsQuery`: also without `$args`. */
export function addressIn(text: string, from: Expression | null, keepsQuery: boolean): Address {
  const [, path = '', query = '', args] =
    /^([^?]*?)(?:(\$is_args\$args)|\?([^]*))?$/.exec(text) ?? []
  const parameters = query === '' ? (args ?? '') : '$args'
  const all = /&?\$(?:args|query_string)$/
  return {
    from,
    path: read(path),
    query: read(parameters.replace(all, '')),
    keepsQuery: keepsQuery || all.test(parameters),
  }
}

/** A value as nginx writes it. */
export function writtenValue(value: Value): string {
  return value.map((part) => (typeof part === 'string' ? part : `$${part.variable}`)).join('')
}

function read(text: string): Value {
  return text
    .split(/\$(\d|\w+)/)
    .map((part, at) => (at % 2 === 0 ? part : { variable: part }))
    .filter((part) => part !== '')
}
