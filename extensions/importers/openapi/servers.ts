import { getOwnMember, type JsonObject } from '#shared/text/json.ts'
import type { ImportInput } from '../source.ts'
import { parseAddress, withoutFinalSlash, type Address } from './address.ts'
import type { ApiDocument, Operation } from './document.ts'

/** The server of an operation, from `servers`. */
export type Server = {
  /** Prefixed to each path, for both clients and the target. */
  readonly path: string
  /** Null: the document names no target. */
  readonly address: Address | null
  /** Why there is no target, with the location. */
  readonly fault: { readonly place: string; readonly text: string } | null
}

type ServerAddress = { readonly url: string; readonly place: string }

/** Returns the server of an operation: its own, that of its path, or that of the document. The first one is used. */
export function resolveServer(
  document: ApiDocument,
  operation: Pick<Operation, 'item' | 'path' | 'place' | 'value'>,
  options: ImportInput['options'],
): Server {
  const { root, version } = document
  if (version === '2.0')
    return resolved(readSwaggerAddress(document, operation.value), document, options)
  const holders: readonly [JsonObject, string][] = [
    [operation.value, `${operation.place}.servers`],
    [operation.item, document.placeOf(`paths.${operation.path}.servers`)],
    [root, document.placeOf('servers')],
  ]
  for (const [holder, place] of holders) {
    const servers = toList(holder['servers'])
    // A relative URL listed before an absolute one is meant for the API's own pages.
    const at = Math.max(
      0,
      servers.findIndex((server) => !isRelative(expandUrl(server))),
    )
    if (servers.length > 0) {
      const given = { url: expandUrl(servers[at]), place: `${place}.${at}.url` }
      return resolved(given, document, options)
    }
  }
  return resolved({ url: '/', place: document.placeOf('servers') }, document, options)
}

/** The servers listed after the one that is used. */
export function otherServers({ root, version }: ApiDocument): readonly string[] {
  if (version === '2.0') return []
  const urls = toList(root['servers']).map(expandUrl)
  const used = urls.find((url) => !isRelative(url)) ?? urls[0]
  return urls.filter((url) => url !== used && !isRelative(url))
}

/** The base path, if the first server is the old gateway itself. */
export function pathOfServer({ root, version }: ApiDocument): string {
  const url = version === '2.0' ? toText(root['basePath']) : expandUrl(toList(root['servers'])[0])
  const { pathname } = URL.parse(url, 'http://unknown/') ?? { pathname: '' }
  return withoutFinalSlash(pathname)
}

/** The address of 2.0: `schemes`, `host` and `basePath`. */
function readSwaggerAddress({ root, placeOf }: ApiDocument, operation: JsonObject): ServerAddress {
  const basePath = toText(root['basePath'])
  const path = basePath === '' || basePath.startsWith('/') ? basePath : `/${basePath}`
  const host = toText(root['host'])
  if (host === '') return { url: path === '' ? '/' : path, place: placeOf('host') }
  // Some documents have a full URL here.
  if (host.includes('://')) return { url: host + path, place: placeOf('host') }
  const [scheme] = [...toList(operation['schemes']), ...toList(root['schemes'])]
  const start = scheme === undefined ? '' : `${toText(scheme)}:`
  return { url: `${start}//${host}${path}`, place: placeOf('host') }
}

function resolved(
  { url, place }: ServerAddress,
  { name }: ApiDocument,
  { target }: ImportInput['options'],
): Server {
  if (!isRelative(url)) {
    // Without a scheme, use the one that the document was fetched with. A file has none.
    const scheme = /^https?:/.exec(name)?.[0] ?? 'http:'
    const address = parseAddress(url.startsWith('//') ? scheme + url : url)
    if (address !== null) return { path: address.path, address, fault: null }
    const text = `${url} is not a usable target address. Write the real one into the document`
    return { path: '', address, fault: { place, text } }
  }
  const base = [name, target].find((text) => /^https?:\/\//.test(text ?? ''))
  // Without a server, all paths are below the target.
  const whole = base === target && url === '/' ? base : URL.parse(url, base)?.href
  const address = whole === undefined ? null : parseAddress(whole)
  if (address !== null) return { path: address.path, address, fault: null }
  const text = 'the document specifies no target. Specify the address of the API with --target URL'
  const path = withoutFinalSlash(URL.parse(url, 'http://unknown')?.pathname ?? '')
  return { path, address, fault: { place, text } }
}

/** With its variables filled in. */
export function expandUrl(server: unknown): string {
  const variables = getOwnMember(server, 'variables')
  const url = toText(getOwnMember(server, 'url'))
  // Some documents have `localhost:8080/v1`.
  const whole = /^[\w.-]+:\d+(\/|$)/.test(url) ? `//${url}` : url
  const filled = whole.replaceAll(/\{([^{}]+)\}/g, (variable, name: string) => {
    const usual = getOwnMember(getOwnMember(variables, name), 'default')
    return usual === undefined ? variable : toText(usual)
  })
  // Amazon exports `/{basePath}` with the default `/prod`.
  return filled.replaceAll(/(?<=[^:/])\/\/+/g, '/')
}

function isRelative(url: string): boolean {
  return !/^([a-z][a-z0-9+.-]*:)?\/\//i.test(url) && !/^[^/]*[{}]/.test(url)
}

export function toList(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : []
}

/** A text, or a number that was written without quotation marks. */
export function toText(value: unknown): string {
  return typeof value === 'string' || typeof value === 'number' ? `${value}` : ''
}
