import type { RouteSpec } from '#shared/definitions/api.ts'
import { UnsupportedError } from './conditions.ts'
import type { Expression } from '../parts/expression.ts'
import { toTemplate } from './headers.ts'
import { constantText, type RequestFacts, type Value } from './values.ts'

/** A new address. `from` captured the groups in it. Null: it has none. */
export type Address = {
  readonly from: Expression | null
  readonly path: Value
  /** Parameters before those of the client. */
  readonly query: Value
  readonly keepsQuery: boolean
}

type Rewrite = NonNullable<RouteSpec['rewrite']>

/** Variables that stand for the whole path of the client. */
const OWN_PATH = /^(?:request_uri|uri|document_uri)$/

/** Returns the `rewrite` of a route that gives targets a new address. Undefined: the address stays. */
export function buildRewrite(
  { from, path, query, keepsQuery }: Address,
  known: RequestFacts,
  place: string,
): Rewrite | undefined {
  const names = from?.groups ?? []
  const write = (value: Value): string =>
    value
      .map((part, at) => {
        if (typeof part === 'string') {
          const text = part.replaceAll('$', '%24')
          // Raftway would read `$10` as the tenth group.
          return typeof value[at - 1] === 'object' ? text.replace(/^\d/, '%3$&') : text
        }
        const { variable } = part
        const group = /^\d$/.test(variable) ? Number(variable) : names.indexOf(variable) + 1
        if (from !== null && group > 0 && group <= names.length) return `$${group}`
        const text = /^(?:http|arg)_/.test(variable)
          ? toTemplate([part], known)
          : constantText([part], known)
        if (text === null) throw new UnsupportedError(place, `needs $${variable} in an address`)
        return text
      })
      .join('')
  const parameters = query.length === 0 ? '' : `?${write(query)}`
  const last = path.at(-1)
  if (typeof last === 'object' && OWN_PATH.test(last.variable)) {
    const to = `${write(path.slice(0, -1))}/${parameters}`
    if (/\$\d/.test(to))
      throw new UnsupportedError(place, `needs $${last.variable} together with a group`)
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
    ...(from !== null && (hasGroups || !matchesAll(from)) && { regex: wholePath(from) }),
    to,
    ...(!keepsQuery && { query: { remove: ['*'] } }),
  }
}

/** Whether the expression matches every path of the route. The caller selected the route by that expression. */
function matchesAll({ source }: Expression): boolean {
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

/** Scheme and host of an address. A variable may follow the host without a slash: `https://www.$host$1`. */
const ORIGIN =
  /^(?:https?|\$scheme|\$http_x_forwarded_proto):\/\/(?:[^/?#$]|(?<=[/.:-])\$(?:\{\w+\}|\d|\w+)|\$\{?(?:(?:http_)?host|server_name)\b\}?)+/

/** `origin` is empty if the address has none. */
export function splitOrigin(text: string): { readonly origin: string; readonly rest: string } {
  const origin = ORIGIN.exec(text)?.[0] ?? ''
  return { origin, rest: text.slice(origin.length) }
}

type Site = { readonly known: RequestFacts; readonly place: string }

/** Reads the address of `return 301 ADDRESS`. `captured` are the groups that it may reference. Null: it is not a valid address. */
export function redirectTo(value: Value, captured: Expression | null, site: Site): Redirect | null {
  // Clients ignore white space around the value of a header.
  const { origin, rest } = splitOrigin(writtenValue(value).trim())
  if (origin === '' && !rest.startsWith('/') && !/^\$(?:request_)?uri/.test(rest)) return null
  const isSame = /^\$(?:request_uri|uri(?:\$is_args\$args)?)$/.test(rest)
  if (isSame && resolveOrigin(origin, site) === 'https') return { type: 'https' }
  const filled = rest.replaceAll(
    /\$(?:scheme|(?:http_)?host|server_name)\b/g,
    (name) => constantText([{ variable: name.slice(1) }], site.known) ?? name,
  )
  const [, start, uri] = /^([^$]*)(\$(?:request_uri|uri(?:\$is_args\$args)?))?$/.exec(filled) ?? []
  if (start === undefined)
    return redirectToAddress(origin, addressIn(filled, captured, false), site)
  const redirect = `${fixedOrigin(origin, site)}${start}${uri === undefined ? '' : '{{request.uri}}'}`
  return { type: 'to', redirect, ...(uri === '$uri' && { rewrite: { query: { remove: ['*'] } } }) }
}

/** Returns the redirect of a `rewrite`, or of a `return` with groups. */
export function redirectToAddress(origin: string, address: Address, site: Site): Redirect {
  const others = address.path.slice(1)
  // `rewrite` of a route cannot contain a fragment, so the redirect gets everything up to the path within the fragment.
  const [, front = '', rest = ''] = /^([^#]*#[^/]*)(.*)$/s.exec(beginning(address.path)) ?? []
  if (front !== '' && rest === '' && others.length === 0)
    return { type: 'to', redirect: `${fixedOrigin(origin, site)}${front}` }
  const isOwnPath = front !== '' && rest === '' && OWN_PATH.test(writtenValue(others).slice(1))
  const path = rest === '' ? (isOwnPath ? others : address.path) : [rest, ...others]
  if (writtenValue([...path, ...address.query]).includes('#'))
    throw new UnsupportedError(site.place, 'redirects to a fragment that depends on the request')
  const rewrite = buildRewrite({ ...address, path }, site.known, site.place)
  if (rewrite === undefined && front === '' && resolveOrigin(origin, site) === 'https')
    return { type: 'https' }
  return { type: 'to', redirect: `${fixedOrigin(origin, site)}${front}{{request.uri}}`, rewrite }
}

/** The fixed text with which a value begins. */
export function beginning([first]: Value): string {
  return typeof first === 'string' ? first : ''
}

/** The value of `$host` in a redirect. Clients that call an unknown host go to the first name of the server. */
function namedHost({ known: { host, isUnknownHost, serverName }, place }: Site): string {
  if (host !== null) return host
  if (isUnknownHost && /^[a-z\d][a-z\d.-]*$/i.test(serverName)) return serverName
  throw new UnsupportedError(
    place,
    'builds a redirect from any host that the client calls. List the hosts in server_name',
  )
}

function fixedOrigin(origin: string, site: Site): string {
  const found = resolveOrigin(origin, site)
  return found === 'https' ? `https://${namedHost(site)}` : found
}

/** `https`: the host that the client called, over TLS. */
function resolveOrigin(origin: string, site: Site): string {
  const { known, place } = site
  const called = '{{request.origin}}'
  if (origin === '') return called
  const [scheme, authority = ''] = origin
    .replaceAll('$server_name', known.serverName)
    .replaceAll('$server_port', String(known.port))
    .split('://')
  const isTls = scheme === 'https' || (scheme !== 'http' && known.isTls)
  const [, host = '', port] = /^(.*?)(?::(\d+))?$/.exec(authority) ?? []
  const ownPorts = isTls ? [443, ...known.tlsPorts] : [80, known.port]
  const isCalled =
    (/^\$(?:http_)?host$/.test(host) || host.toLowerCase() === known.host) &&
    (port === undefined || ownPorts.includes(Number(port)))
  if (isCalled && isTls === known.isTls) return called
  if (isCalled && isTls) return 'https'
  // Such as `$1` for the host without `www`.
  const variables = known.isUnknownHost ? /\$(?:http_)?host\b|^\$\d$/g : /\$(?:http_)?host\b/g
  const named = authority.replaceAll(variables, () => namedHost(site))
  if (named.includes('$'))
    throw new UnsupportedError(place, `leads to a host that depends on the request: ${authority}`)
  return `${isTls ? 'https' : 'http'}://${named}`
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

/** A value in nginx syntax. */
export function writtenValue(value: Value): string {
  return value.map((part) => (typeof part === 'string' ? part : `$${part.variable}`)).join('')
}

function read(text: string): Value {
  return text
    .split(/\$(\d|\w+)/)
    .map((part, at) => (at % 2 === 0 ? part : { variable: part }))
    .filter((part) => part !== '')
}
