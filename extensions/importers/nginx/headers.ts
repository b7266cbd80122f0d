import { STATUS_CODES } from 'node:http'
import type { HeadersOptions } from '#plugins/headers/options.ts'
import type { PluginSet } from '#shared/registry/schema.ts'
import { formatDuration } from '#shared/text/duration.ts'
import { isEditable } from '../parts/editable.ts'
import { UnsupportedError } from './conditions.ts'
import type { Remarks } from '../parts/remarks.ts'
import { bytes, closest, milliseconds, setting, type Scope } from './read/scope.ts'
import { expand, constantText, type RequestFacts, type Evaluation, type Value } from './values.ts'
import { withoutEmpty } from '../parts/values.ts'

type Edits = NonNullable<HeadersOptions['request']>

/** Variables with an equivalent in Raftway. */
const VARIABLES: Readonly<Record<string, string>> = {
  remote_addr: 'client.address',
  proxy_add_x_forwarded_for: 'client.address',
  realip_remote_addr: 'client.address',
  remote_user: 'consumer.name',
  request_id: 'request.id',
  request_method: 'request.method',
  request_uri: 'request.uri',
  uri: 'request.path',
  document_uri: 'request.path',
  scheme: 'request.scheme',
  host: 'header.host',
  http_host: 'header.host',
}

/** Writes a value as a template of Raftway. Null: it has a variable without an equivalent. */
export function toTemplate(value: Value, known: RequestFacts): string | null {
  const pieces = value.map((part) => {
    if (typeof part === 'string') return part.includes('{{') ? null : part
    const { variable } = part
    const [, kind = '', name = ''] = /^(http|arg)_(\w+)$/.exec(variable) ?? []
    const own = VARIABLES[variable]
    if (own !== undefined) return `{{${own}}}`
    if (kind === 'http') return `{{header.${name.replaceAll('_', '-')}}}`
    if (kind === 'arg') return `{{query.${name}}}`
    return constantText([part], known)
  })
  if (pieces.includes(null)) return null
  return pieces
    .join('')
    .replace(/^\{\{request\.scheme\}\}:\/\/\{\{header\.host\}\}/, '{{request.origin}}')
}

/** Headers that the gateway sends to targets by default. */
const OWN: Readonly<Record<string, readonly string[]>> = {
  'x-real-ip': ['remote_addr'],
  // Not `$remote_addr`, which also discards the addresses that the client claims.
  'x-forwarded-for': ['proxy_add_x_forwarded_for'],
  'x-forwarded-proto': ['scheme', 'http_x_forwarded_proto'],
  'x-forwarded-host': ['host', 'http_host'],
  'x-forwarded-port': ['server_port'],
  'content-type': ['content_type'],
  'x-request-id': ['request_id', 'http_x_request_id'],
}

/** Response headers with which browsers and caches protect users. */
const PROTECTIVE =
  /^(?:content-security-policy|strict-transport-security|x-(?:frame|content-type|download)-options|x-xss-protection|x-robots-tag|x-permitted-cross-domain-policies|(?:referrer|permissions|feature)-policy|cross-origin-[\w-]+|cache-control|vary|content-disposition|clear-site-data|set-cookie)$/i

/** Variables that are only recorded. */
const FOR_STATISTICS =
  /\$\{?(?:msec|time_\w+|request_time|remote_port|connection|hostname|server_addr|upstream_(?:cache_status|addr|status|\w+_time))\b/

/** The request headers for targets: the Upstream's Host setting, and edits to other headers. */
export type ForTarget = {
  /** Undefined: nginx sends the name in `proxy_pass`. */
  readonly host: string | undefined
  readonly request: Edits
}

export function requestHeaders(scope: Scope, run: Evaluation, remarks: Remarks): ForTarget {
  const set: Record<string, string> = {}
  const remove: string[] = []
  let host: string | undefined
  for (const { args, place } of closest(scope, 'proxy_set_header', 'grpc_set_header')) {
    const [name = '', text = ''] = args
    // The client's Host already includes the port.
    const value = expand(text.replace(/^\$host:\$server_port$/, '$host'), run, place)
    const [first, second] = value
    if (name.toLowerCase() === 'host') {
      host = convertHost(value, run.known)
      if (host === null || host === undefined) {
        const isOwn = typeof first === 'object' && first.variable === 'proxy_host'
        if (!isOwn) remarks.changed(place, 'targets get the Host of the client')
        host = isOwn ? undefined : 'client'
      }
      continue
    }
    const isOnly = typeof first === 'object' && second === undefined
    const isOwn = isOnly && OWN[name.toLowerCase()]?.includes(first.variable) === true
    if (isOwn || !isEditable(name)) continue
    const template = toTemplate(value, run.known)
    // The client's header is forwarded anyway.
    if (template === `{{header.${name.toLowerCase()}}}`) continue
    if (template === null) {
      const remark = `targets no longer get ${name}: no variable of Raftway has its value`
      if (FOR_STATISTICS.test(text)) remarks.note(`${place}: ${remark}`)
      else remarks.lost(place, remark)
    }
    if (template === null || template === '') remove.push(name)
    else set[name] = template
  }
  return { host, request: withoutEmpty({ set, remove }) }
}

function convertHost(value: Value, known: RequestFacts): string | undefined {
  const [first, ...others] = value
  const isClients = typeof first === 'object' && ['host', 'http_host'].includes(first.variable)
  if (isClients && others.every((part) => typeof part === 'object' || /^:\d*$/.test(part)))
    return 'client'
  const text = value.every(
    (part) => typeof part === 'string' || !/^(?:http_)?host$/.test(part.variable),
  )
    ? constantText(value, known)
    : null
  return text === null || text === '' ? undefined : hostNamedLike(text)
}

/** A host name may collide with a keyword of `hostHeader`. */
export function hostNamedLike(name: string): string {
  return name === 'client' || name === 'target' ? `=${name}` : name
}

/** The response headers for clients. `always` also applies to errors. `without`: lower-case names to omit. */
export function responseHeaders(
  scope: Scope,
  run: Evaluation,
  remarks: Remarks,
  without: readonly string[] = [],
): HeadersOptions {
  const response: Record<string, string> = {}
  const success: Record<string, string> = {}
  for (const { args, place } of closest(scope, 'add_header')) {
    const [name = '', text = '', always] = args
    const template = responseValue(text, run, place)
    if (template === '' || !isEditable(name) || without.includes(name.toLowerCase())) continue
    if (template === null) {
      const remark = `clients no longer get ${name}, because Raftway cannot compute ${text}`
      if (PROTECTIVE.test(name)) throw new UnsupportedError(place, `${remark}. Write a fixed value`)
      if (FOR_STATISTICS.test(text)) remarks.note(`${place}: ${remark}`)
      else remarks.lost(place, remark)
      continue
    }
    const list = always === 'always' ? response : success
    if (list[name] !== undefined && /^set-cookie$/i.test(name)) {
      remarks.lost(place, 'a route adds one cookie at most')
      continue
    }
    list[name] = list[name] === undefined ? template : `${list[name]}, ${template}`
  }
  const hidden = closest(scope, 'proxy_hide_header', 'grpc_hide_header')
    .map(({ args }) => args[0] ?? '')
    .filter(isEditable)
  const age = convertExpiry(scope, run, remarks)
  return withoutEmpty({
    response: withoutEmpty({ add: response, remove: hidden }),
    success: withoutEmpty({ set: age === null ? null : { 'Cache-Control': age }, add: success }),
  })
}

/** Null: the value depends on something that no route knows, such as a header of the response. */
function responseValue(text: string, run: Evaluation, place: string): string | null {
  try {
    return toTemplate(expand(text, run, place), run.known)
  } catch (error) {
    if (error instanceof UnsupportedError) return null
    throw error
  }
}

function convertExpiry(scope: Scope, run: Evaluation, remarks: Remarks): string | null {
  const directive = closest(scope, 'expires').at(-1)
  if (directive === undefined) return null
  const text = responseValue(directive.args.at(-1) ?? '', run, directive.place)
  if (text === 'off' || text === '') return null
  if (text === null || /^@|\{\{/.test(text)) {
    remarks.changed(
      directive.place,
      'Raftway cannot compute this time, so responses get Cache-Control: no-cache',
    )
    return 'no-cache'
  }
  if (text === 'max') return 'max-age=315360000'
  const time = milliseconds(text.replace(/^\+/, ''))
  return time === null || text === 'epoch' ? 'no-cache' : `max-age=${time / 1_000}`
}

/** `gzip` and `proxy_cache`. */
export function savings(scope: Scope, run: Evaluation, remarks: Remarks): PluginSet {
  const types = closest(scope, 'gzip_types').flatMap(({ args }) => args)
  const listed = [...new Set(['text/html', ...types])]
  const smallest = bytes(setting(scope, 'gzip_min_length') ?? '') ?? 20
  const cache = convertCache(scope, run, remarks)
  return {
    ...(setting(scope, 'gzip') === 'on' && {
      compress: { types: types.includes('*') ? ['*/*'] : listed, bytesMin: Math.max(1, smallest) },
    }),
    ...(cache !== null && { cache }),
  }
}

function convertCache(scope: Scope, run: Evaluation, remarks: Remarks): PluginSet['cache'] | null {
  const [zone] = closest(scope, 'proxy_cache')
  if (zone === undefined || zone.args[0] === 'off') return null
  const unless = closest(scope, 'proxy_no_cache', 'proxy_cache_bypass').find(({ args }) =>
    args.some((arg) => arg !== '$http_upgrade'),
  )
  if (unless !== undefined) {
    remarks.note(
      `${unless.place}: responses are not cached, because no route can express this condition`,
    )
    return null
  }
  const [keyed] = closest(scope, 'proxy_cache_key')
  const key =
    keyed === undefined
      ? []
      : convertCacheKey(expand(keyed.args[0] ?? '', run, keyed.place), run.known)
  if (key === null) {
    remarks.note(
      `${keyed?.place}: responses are not cached, because Raftway lacks a part of this key`,
    )
    return null
  }
  const stale = setting(scope, 'proxy_cache_use_stale')
  const isStaleUsed = stale !== undefined && stale !== 'off'
  return {
    ...convertValidity(scope, remarks),
    ...(key.length > 0 && { key }),
    // nginx evicts entries that were not requested for ten minutes.
    ...(isStaleUsed && { staleIfError: '10m' }),
  }
}

/** What `proxy_cache_valid any` stands for. nginx stores neither partial nor conditional responses. */
const ANY_STATUS = Object.keys(STATUS_CODES)
  .map(Number)
  .filter((status) => status >= 200 && status !== 206 && status !== 304)

/** Our cache has one lifetime for all statuses, taken from status 200. Statuses with a shorter lifetime are not cached. */
function convertValidity(
  scope: Scope,
  remarks: Remarks,
): { readonly defaultTtl?: string; readonly statuses?: number[] } {
  const times = new Map<number, { readonly seconds: number; readonly place: string }>()
  for (const { args, place } of closest(scope, 'proxy_cache_valid')) {
    const seconds = Math.floor((milliseconds(args.at(-1) ?? '') ?? 0) / 1_000)
    const listed = args.length === 1 ? [200, 301, 302] : args.slice(0, -1).map(Number)
    for (const status of args.includes('any') ? ANY_STATUS : listed) {
      if (!times.has(status)) times.set(status, { seconds, place })
    }
  }
  const stored = [...times].filter(([, { seconds }]) => seconds > 0)
  const defaultSeconds = (stored.find(([status]) => status === 200) ?? stored[0])?.[1].seconds
  if (defaultSeconds === undefined) return {}
  for (const [, { place, seconds }] of stored) {
    if (seconds === defaultSeconds) continue
    const outcome =
      seconds < defaultSeconds ? 'are not cached' : `are cached for ${defaultSeconds} seconds`
    remarks.note(
      `${place}: these responses ${outcome}, because a cache uses one lifetime for all statuses`,
    )
  }
  const statuses = stored.flatMap(([status, { seconds }]) =>
    seconds < defaultSeconds ? [] : status,
  )
  return { defaultTtl: formatDuration(defaultSeconds * 1_000), statuses }
}

/** Every cache key already includes these. */
const IN_EVERY_KEY =
  /^(?:scheme|request_method|(?:http_|proxy_)?host|server_name|(?:request_)?uri|is_args|args|query_string|arg_\w+)$/

/** Returns the other parts of a `proxy_cache_key` as templates. Null: one has no equivalent. */
function convertCacheKey(value: Value, known: RequestFacts): string[] | null {
  const parts = value
    .filter((part) => typeof part === 'object' && !IN_EVERY_KEY.test(part.variable))
    .map((part) => toTemplate([part], known))
  return parts.includes(null) ? null : parts.filter((part) => part !== null)
}
