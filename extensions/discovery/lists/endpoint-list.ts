import { TARGETS_PER_UPSTREAM_MAX, TARGET_WEIGHT_MAX } from '#shared/base/bounds.ts'
import type { DiscoveryProviders } from '#shared/definitions/upstreams/discovery-providers.ts'
import type { Endpoint } from '#gateway/upstream/discovery/known-endpoints.ts'
import { tryParseJson } from '#shared/text/json.ts'

/** Consul leaves the address of a service empty if it is that of its node. Its field → that of the node, in the health and catalog APIs. */
const NODE_ADDRESS_FIELDS: ReadonlyMap<string, readonly string[]> = new Map([
  ['Service.Address', ['Node', 'Address']],
  ['ServiceAddress', ['Address']],
])

/**
 * Where a JSON document has the list of targets, and where each item has its host, port and weight. Each is a path of
 * member names.
 */
export type ListOptions = {
  readonly list: readonly string[]
  readonly host: readonly string[]
  readonly port: readonly string[]
  readonly weight: readonly string[]
  /** For an item without a port. */
  readonly portDefault: number
}

export type ReadList =
  | { readonly ok: true; readonly endpoints: readonly Endpoint[] }
  | { readonly ok: false; readonly reason: string }

/**
 * Reads a list of endpoints from JSON text. An item is text (`host:port` or a URL), or an object with host, port and weight at the
 * configured paths. One unreadable item rejects the whole list: half of the targets would be wrong. Reasons give the location, never
 * the content.
 */
export function readEndpointList(text: string, options: ListOptions): ReadList {
  const document = tryParseJson(text)
  if (document === undefined) return { ok: false, reason: 'not JSON' }
  const list = valueAt(document, options.list)
  if (!Array.isArray(list)) return { ok: false, reason: `no list at "${options.list.join('.')}"` }
  if (list.length > TARGETS_PER_UPSTREAM_MAX) {
    const reason = `more than ${TARGETS_PER_UPSTREAM_MAX} items (TARGETS_PER_UPSTREAM_MAX)`
    return { ok: false, reason }
  }
  const endpoints: Endpoint[] = []
  for (const [at, item] of list.entries()) {
    const endpoint = parseEndpoint(item, options)
    if (endpoint === null) return { ok: false, reason: `item ${at} has no host and port` }
    endpoints.push(endpoint)
  }
  return { ok: true, endpoints }
}

/** Returns the options of a list, with their defaults. */
export function compileList(
  spec: Pick<DiscoveryProviders['http'], 'list' | 'hostField' | 'portField' | 'weightField'>,
  portDefault: number,
): ListOptions {
  return {
    list: splitPath(spec.list ?? ''),
    host: splitPath(spec.hostField ?? 'host'),
    port: splitPath(spec.portField ?? 'port'),
    weight: splitPath(spec.weightField ?? 'weight'),
    portDefault,
  }
}

function splitPath(path: string): readonly string[] {
  return path === '' ? [] : path.split('.')
}

function parseEndpoint(item: unknown, options: ListOptions): Endpoint | null {
  if (typeof item === 'string') return endpointOfText(item, 1, options.portDefault)
  const own = valueAt(item, options.host)
  const fallback = own === '' ? NODE_ADDRESS_FIELDS.get(options.host.join('.')) : undefined
  const host = fallback === undefined ? own : valueAt(item, fallback)
  const weight = parseWeight(valueAt(item, options.weight))
  if (typeof host !== 'string' || host === '' || weight === null) return null
  const port = valueAt(item, options.port)
  if (port === undefined || port === null) return endpointOfText(host, weight, options.portDefault)
  const number = typeof port === 'string' ? Number(port) : port
  if (typeof number !== 'number' || !Number.isInteger(number)) return null
  return endpointOfText(host, weight, number)
}

/** Parses `host`, `host:port`, `[::1]:port`, a bare IPv6 address, or a URL, whose scheme is ignored. */
function endpointOfText(text: string, weight: number, portDefault: number | null): Endpoint | null {
  const isBareIpv6 = text.split(':').length > 2 && !text.includes('[') && !text.includes('/')
  const authority = isBareIpv6 ? `[${text}]` : text.replace(/^[a-z]+:\/\//i, '')
  const url = URL.parse(`x://${authority}`)
  if (url === null || url.hostname === '' || url.username !== '') return null
  const isBare = (url.pathname === '' || url.pathname === '/') && url.search === ''
  const port = url.port === '' ? portDefault : Number(url.port)
  if (!isBare || port === null || port < 1 || port > 65_535) return null
  const host = url.hostname.replace(/^\[(.*)\]$/, '$1').toLowerCase()
  return /^[a-z0-9._:-]+$/.test(host) ? { host, port, weight, name: null } : null
}

function parseWeight(value: unknown): number | null {
  if (value === undefined || value === null) return 1
  const number = typeof value === 'string' ? Number(value) : value
  if (typeof number !== 'number' || !Number.isFinite(number) || number < 0) return null
  return Math.min(Math.round(number), TARGET_WEIGHT_MAX)
}

/** Returns the value at a path of member names. An empty path returns the whole value. */
function valueAt(value: unknown, path: readonly string[]): unknown {
  let here = value
  for (const name of path) {
    if (typeof here !== 'object' || here === null || !Object.hasOwn(here, name)) return undefined
    here = (here as Readonly<Record<string, unknown>>)[name]
  }
  return here
}
