import { METHOD_OVERRIDES } from 'raftway/http'
import type { RequestContext } from 'raftway/plugin'
import type { CompiledRoute, CompiledUpstream } from 'raftway/routing'
import { digest } from './policy/variant.ts'

const ROUTE_KEYS = new WeakMap<CompiledRoute, string>()
const UPSTREAM_KEYS = new WeakMap<CompiledUpstream, string>()

/**
 * Identifies the route of a request, and those of the APIs that have called it. A route keeps its entries when its position in the
 * API changes, but not when the API passes to another team.
 */
export function routeKey(context: RequestContext): string {
  const { calledBy, route } = context
  if (route === null) return ''
  let key = ROUTE_KEYS.get(route)
  if (key === undefined) {
    const { api, conditions, path, traits } = route
    key = `\n>${digest(JSON.stringify([api, traits.team, traits.match, path, conditions])).slice(0, 16)}`
    ROUTE_KEYS.set(route, key)
  }
  if (route.traits.ports !== null) key += `:${context.exchange.localPort}`
  return calledBy === null ? key : key + routeKey(calledBy)
}

/** Identifies an upstream, and the source of its discovered targets. Empty for the listed targets of the API's own upstream. */
export function upstreamKey(upstream: CompiledUpstream, api: string): string {
  let key = UPSTREAM_KEYS.get(upstream)
  if (key === undefined) {
    const source = upstream.discovery?.source ?? ''
    const isUsual = upstream.key === `Api/${api}` && source === ''
    key = isUsual ? '' : `\n@${digest(`${upstream.key}\n${source}`).slice(0, 16)}`
    UPSTREAM_KEYS.set(upstream, key)
  }
  return key
}

/**
 * Headers that frameworks act on without listing them in Vary: method overrides, proxy headers that describe the original
 * request, and names with `_`, which CGI servers read as another header. Excludes the client's address, and the host and scheme of the
 * URL.
 */
const OVERRIDES = new RegExp(
  `^(?:${METHOD_OVERRIDES.join('|')}|forwarded|x-forwarded-(?!(?:for|host|proto)$).*|.*_.*)$`,
  'i',
)

/** A calling gateway reports in these what its client has requested. */
const PUBLIC_URL = ['x-forwarded-host', 'x-forwarded-port', 'x-forwarded-prefix']

/** The headers that change how a target reads the request, as a part of the key. */
export function overridesKey(context: RequestContext): string {
  const { exchange, request } = context
  if (exchange.tls?.isFromGateway !== true) return clientOverridesKey(context)
  return `${clientOverridesKey(context)}\n+${digest(request.headers.pick(PUBLIC_URL).serialize())}`
}

function clientOverridesKey({ exchange: { isFromProxy }, request }: RequestContext): string {
  if (!isFromProxy && !request.receivedHeaders.rawNames().some(mayOverride)) return ''
  return request.headers
    .rawEntries()
    .filter(([name]) => OVERRIDES.test(name) && (isFromProxy || !/^x-forwarded-/i.test(name)))
    .map(
      ([name, value]) =>
        `\n+${name}: ${/^forwarded$/i.test(name) ? withoutAddresses(value) : value}`,
    )
    .join('')
}

function mayOverride(name: string): boolean {
  return /_|method/i.test(name)
}

function withoutAddresses(forwarded: string): string {
  return forwarded.replaceAll(/\b(?:for|by)=[^;,]*/gi, '')
}
