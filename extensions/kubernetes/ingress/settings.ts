import { isNetwork } from '#shared/addresses/networks.ts'
import { STICKY_SECONDS_MAX } from '#shared/definitions/upstreams/sticky.ts'
import { BODY_BYTES_BOUND_MAX, TARGET_WEIGHT_MAX, TIMEOUT_MS_MAX } from '#shared/base/bounds.ts'
import { BUFFERED_BYTES_MAX } from '#plugins/buffer/options.ts'
import { quoteRegex } from '#shared/routing/compile/regex.ts'
import { formatDuration } from '#shared/text/duration.ts'
import { Fault, uniqueName } from '../translate/output.ts'
import { CLIENT_VARIABLES, readAccess, readNetworks } from './access.ts'
import { readRouting } from './addresses.ts'
import { Annotations, type Problem } from './annotations.ts'
import { requestHeader } from './headers.ts'
import { readSnippet, type Snippet } from './snippets.ts'
import {
  expand,
  fixedVariables,
  variableToHeader,
  invalid,
  requestVariables,
  variablesIn,
  type Location,
  type Variables,
} from './variables.ts'

/** As in the plugin `cors`. */
const CORS_AGE_SECONDS_MAX = 86_400

// The defaults of ingress-nginx.
const READ_SECONDS = 60
const BODY_BYTES = 1_024 * 1_024
const BURST_MULTIPLIER = 5
const CORS_METHODS = ['GET', 'PUT', 'POST', 'DELETE', 'PATCH', 'OPTIONS']
const CORS_HEADERS =
  'DNT,Keep-Alive,User-Agent,X-Requested-With,If-Modified-Since,Cache-Control,Content-Type,Range,Authorization'

/** Paths that the server-snippet of one Ingress may add, on all its hosts. Translating them delays all other namespaces. */
const SNIPPET_PATHS_MAX = 2_000

const TOKEN = /^[\w*.-]+$/
const SIZE = /^\d{1,12}[kmg]?$/i

/** What the annotations of an Ingress mean for one of its paths. */
export type Settings = Readonly<ReturnType<typeof readKnown>> & {
  readonly problems: readonly Problem[]
}

/** Which requests go to a canary. */
type Canary = {
  /** The first one that matches decides. */
  readonly rules: readonly { readonly when: object; readonly isCanary: boolean }[]
  readonly weight: number
  readonly total: number
}

/** Reads the annotations. The schemas of the definitions validate the result further. */
export function readSettings(location: Location): Settings {
  const annotations = new Annotations(location.ingress)
  const known = readKnown(annotations, location)
  // A canary has the settings of its main Ingress.
  const problems = annotations
    .problems()
    .filter(
      ({ closes, annotation }) => !known.canary || !closes || annotation?.startsWith('canary'),
    )
  return { ...known, problems }
}

function readKnown(read: Annotations, location: Location) {
  const { namespace, name: ingressName } = location.ingress.metadata
  const fixed = fixedVariables(location)
  const variables = requestVariables(fixed)
  const hasClients = read.text('auth-tls-secret') !== undefined
  const forHeaders: Variables = (name) =>
    variables(name) ??
    literalGroup(location.path, name) ??
    (hasClients ? CLIENT_VARIABLES.get(name) : undefined)
  const snippet = readSnippet(read, 'configuration-snippet', forHeaders)
  const server = readServerSnippet(read, location, variables)
  const prefix = read.template('x-forwarded-prefix', forHeaders)
  const edits = [
    ...(prefix ? [requestHeader('X-Forwarded-Prefix', prefix)] : []),
    ...(snippet?.edits ?? []),
  ]
  const protocol = readProtocol(read)
  const bodyBytesMax = readBodySize(read, snippet?.bodySize ?? server?.bodySize)
  const appRoot = read.translated('app-root', (path) =>
    /^(?:\/|https?:\/\/)/.test(path) ? expand(path, variables) : invalid('must begin with "/"'),
  )
  const hostEdit = edits.findLast(({ of, name }) => of === 'request' && /^host$/i.test(name))
  return {
    routing: readRouting(read, location, variables),
    variables,
    access: readAccess(read, { fixed, variables: forHeaders, snippet }),
    cors: readCors(read),
    limits: readLimits(read, uniqueName(`${namespace}.${ingressName}`, 'Ingress')),
    edits,
    userHeader: snippet?.userHeader,
    headerMap: read.reference('custom-headers'),
    server,
    aliases: read
      .text('server-alias')
      ?.toLowerCase()
      .split(/[\s,]+/)
      .filter(Boolean),
    redirectsWww: read.flag('from-to-www-redirect') === true,
    passesThrough: read.flag('ssl-passthrough') === true,
    appRoot: appRoot === '/' ? undefined : appRoot,
    redirectsWithTls: read.flag('ssl-redirect') !== false,
    redirectsAlways: read.flag('force-ssl-redirect') === true,
    bodyBytesMax,
    buffer: readBuffering(read, protocol, bodyBytesMax),
    backendTls: readBackendTls(read, protocol, fixed),
    upstream: {
      protocol: protocol.startsWith('GRPC') ? 'http2' : undefined,
      timeouts: readTimeouts(read),
      hostHeader: readHostHeader(read, variables, hostEdit?.value),
      ...readBalance(read, fixed),
    },
    cookie: readCookie(read),
    canary: readCanary(read),
  }
}

function readServerSnippet(
  read: Annotations,
  { ingress }: Location,
  variables: Variables,
): Snippet | undefined {
  const server = readSnippet(read, 'server-snippet', variables)
  if (server?.authHeaders.length) read.reject('server-snippet', 'must not contain auth_request_set')
  const count = (server?.paths.length ?? 0) * (ingress.spec.rules?.length ?? 1)
  if (count <= SNIPPET_PATHS_MAX) return server
  return read.reject(
    'server-snippet',
    `may add at most ${SNIPPET_PATHS_MAX} locations and rewrites, counted once for each rule: split the Ingress`,
  )
}

/** The value of `$1` if that group of the path is plain text, as in `/(shop)(/|$)(.*)`. */
function literalGroup(path: string, name: string): string | undefined {
  if (!/^[1-9]$/.test(name) || /[\\[]|\(\?/.test(path)) return undefined
  const group = `(${path.split('(')[Number(name)] ?? ''}`
  return /^\(([\w/-]+)\)(?![*+?{])/.exec(group)?.[1]
}

function readCors(read: Annotations): object | undefined {
  const origin = /^(?:\*|null|[a-z][\w+.-]*:\/\/[^/\s]+)$/i
  const origins = read.filteredList('cors-allow-origin', origin, 'an origin without a path') ?? [
    '*',
  ]
  const isAny = origins.includes('*')
  const namesOf = (name: string) => read.filteredList(name, TOKEN, 'a name')
  const unlessAny = (names: readonly string[] = []) =>
    names.length === 0 || names.includes('*') ? undefined : names
  const methods = unlessAny(namesOf('cors-allow-methods')) ?? CORS_METHODS
  const cors = {
    origins: isAny ? ['*'] : origins.map(convertOrigin),
    methods: [...new Set(methods.map((method) => method.toUpperCase()))],
    headers: unlessAny(namesOf('cors-allow-headers') ?? CORS_HEADERS.split(',')),
    exposed: unlessAny(namesOf('cors-expose-headers')),
    // Browsers never send credentials to `*`.
    credentials: read.flag('cors-allow-credentials') !== false && !isAny,
    maxAge: formatDuration(
      Math.min(read.number('cors-max-age') ?? Infinity, CORS_AGE_SECONDS_MAX) * 1_000,
    ),
  }
  return read.flag('enable-cors') === true && origins.length > 0 ? cors : undefined
}

/** In ingress-nginx, a wildcard matches one label. */
function convertOrigin(origin: string): string | object {
  if (!origin.includes('*')) return origin
  return { regex: origin.toLowerCase().split('*').map(quoteRegex).join('[a-z0-9-]+') }
}

/** All paths of an Ingress share one count for each client address. */
function readLimits(read: Annotations, bucket: string): object | undefined {
  const multiplier = read.number('limit-burst-multiplier') || BURST_MULTIPLIER
  const [listed = []] = ['limit-allowlist', 'limit-whitelist']
    .map((name) => readNetworks(read, name)?.filter(isNetwork))
    .filter(Boolean)
  const networks = listed.length === 0 ? undefined : listed
  const limits = Object.entries({
    'limit-rps': '1s',
    'limit-rpm': '1m',
    'limit-connections': null,
  }).flatMap(([name, window]) => {
    const limit = read.number(name)
    if (!limit) return []
    const rate =
      window === null
        ? { limit, algorithm: 'concurrency' }
        : { limit, window, algorithm: 'token-bucket', burst: limit * multiplier }
    return { name, ...rate, by: 'ip', bucket, exempt: networks && { networks } }
  })
  return limits.length === 0 ? undefined : { limits, headers: 'none' }
}

/** Undefined: any size. `inSnippet` is the argument of client_max_body_size. */
function readBodySize(read: Annotations, inSnippet = ''): number | undefined {
  const size =
    read.matching('proxy-body-size', SIZE, 'a size such as 8m') ??
    (SIZE.test(inSnippet) ? inSnippet : '0')
  const power = 'kmg'.indexOf(size.slice(-1).toLowerCase()) + 1
  const bytes = Number.parseInt(size, 10) * 1_024 ** power
  return bytes === 0 || bytes > BODY_BYTES_BOUND_MAX ? undefined : bytes
}

/**
 * Returns the options of `buffer`. ingress-nginx collects every body, on disk if necessary, so that a backend never sees half an upload.
 * Gateways collect in memory. So by default they stop at the size that ingress-nginx accepts by default, and stream larger bodies.
 */
function readBuffering(read: Annotations, protocol: string, limit = Infinity): object | undefined {
  const mode = read.matching('proxy-request-buffering', /^(?:on|off)$/, '"on" or "off"')
  if (mode === 'off' || protocol.startsWith('GRPC')) return undefined
  if (mode === 'on' && limit <= BUFFERED_BYTES_MAX) return { bytesMax: limit }
  if (mode === 'on')
    read.note(
      'proxy-request-buffering',
      'applies only to bodies up to 1 MiB: for larger ones, set proxy-body-size to 64m or less',
    )
  return { bytesMax: BODY_BYTES, larger: 'stream' }
}

function readProtocol(read: Annotations): string {
  const protocol = read.text('backend-protocol')?.toUpperCase() ?? 'HTTP'
  if (/^(?:HTTPS?|GRPCS?)$/.test(protocol)) return protocol
  if (protocol === 'FCGI' || protocol === 'AUTO_HTTP')
    read.reject(
      'backend-protocol',
      `is not supported with ${protocol}: use HTTP, HTTPS, GRPC or GRPCS`,
    )
  else read.note('backend-protocol', 'must be HTTP, HTTPS, GRPC or GRPCS. HTTP is used')
  return 'HTTP'
}

/** Undefined: the backend has no TLS. Like ingress-nginx, we verify the certificates of pods only with proxy-ssl-secret. */
function readBackendTls(read: Annotations, protocol: string, fixed: Variables) {
  const secret = read.reference('proxy-ssl-secret')
  const wantsVerify = read.matching('proxy-ssl-verify', /^(?:on|off)$/, '"on" or "off"') === 'on'
  if (wantsVerify && secret === undefined)
    read.note('proxy-ssl-verify', 'has no effect without proxy-ssl-secret')
  const serverName = read.template('proxy-ssl-name', fixed)
  const hasTls = protocol.endsWith('S') || read.flag('ssl-passthrough') === true
  return hasTls ? { secret, verify: wantsVerify && secret !== undefined, serverName } : undefined
}

function readTimeouts(read: Annotations): object {
  const [connect, receive, send] = ['connect', 'read', 'send'].map(
    (name) => read.number(`proxy-${name}-timeout`) || undefined,
  )
  const timeoutOf = (seconds = Infinity) =>
    formatDuration(Math.min(seconds * 1_000, TIMEOUT_MS_MAX))
  // One timeout covers the pauses of both bodies.
  const idle = send === undefined ? receive : Math.max(send, receive ?? READ_SECONDS)
  return {
    connect: connect && timeoutOf(connect),
    firstByte: timeoutOf(receive),
    idle: timeoutOf(idle),
  }
}

/** `inSnippet` is the template to which the configuration-snippet sets Host. */
function readHostHeader(
  read: Annotations,
  variables: Variables,
  inSnippet?: string,
): string | undefined {
  // With the client's port.
  const isOfClient = /^\$(?:best_)?http_host$/.test(read.text('upstream-vhost') ?? '')
  const host = inSnippet ?? (isOfClient ? undefined : read.template('upstream-vhost', variables))
  if (host === undefined || host === '{{request.host}}') return undefined
  if (/^[\w.-]+(?::\d+)?$/.test(host)) return host.replace(/^(?:client|target)$/, '=$&')
  const name = inSnippet === undefined ? 'upstream-vhost' : 'configuration-snippet'
  return read.reject(name, 'must set a host name that is the same for all requests')
}

function readBalance(read: Annotations, fixed: Variables): object {
  const balance = read.matching('load-balance', /^(?:round_robin|ewma)$/, '"round_robin" or "ewma"')
  const hashOn = read.translated('upstream-hash-by', (text) => {
    // Equal values have equal parts, so any part keeps them on one pod.
    const names = variablesIn(text).filter((name) => fixed(name) === undefined)
    const name =
      names.find((each) => !(convertKeySource(each) instanceof Fault)) ?? names[0] ?? 'host'
    if (names.length > 1)
      read.note('upstream-hash-by', `has several variables, of which only $${name} is used`)
    return convertKeySource(name)
  })
  if (hashOn !== undefined) return { balance: 'hash', hashOn }
  return balance === 'ewma' ? { balance: 'latency' } : {}
}

function convertKeySource(variable: string): object | Fault {
  const [, kind, name = ''] = /^(arg|cookie|http)_(\w{1,128})$/.exec(variable) ?? []
  if (kind === 'arg') return { query: name }
  if (kind === 'cookie') return { cookie: name }
  if (kind === 'http' || variable === 'host') return { header: variableToHeader(name || variable) }
  if (/^(?:request_|document_)?uri$/.test(variable)) return { path: true }
  if (/^(?:(?:binary_)?remote_addr|the_real_ip|proxy_add_x_forwarded_for)$/.test(variable))
    return { client: true }
  return invalid(`cannot use $${variable} here`)
}

function readCookie(read: Annotations) {
  const ages = [read.number('session-cookie-max-age'), read.number('session-cookie-expires')]
  const seconds = ages[0] || ages[1]
  const cookie = {
    name: read.matching('session-cookie-name', /^[\w.-]+$/, 'a cookie name') ?? 'INGRESSCOOKIE',
    path: read.matching('session-cookie-path', /^\/[!-:<-~]*$/, 'a path'),
    lifetime: seconds ? formatDuration(Math.min(seconds, STICKY_SECONDS_MAX) * 1_000) : undefined,
    sameSite: read
      .matching('session-cookie-samesite', /^(?:none|lax|strict)$/i, 'None, Lax or Strict')
      ?.toLowerCase(),
  }
  return read.matching('affinity', /^cookie$/, '"cookie"') === undefined ? undefined : cookie
}

/** The header decides first, then the cookie, then the weight. */
function readCanary(read: Annotations): Canary | undefined {
  const [header, value, regex, cookie] = ['header', 'header-value', 'header-pattern', 'cookie'].map(
    (name) => read.text(`canary-by-${name}`) || undefined,
  )
  const rulesOf = (part: string, name?: string, pattern?: string | object) => {
    if (name === undefined) return []
    const rule = (wanted: unknown) => ({ when: { [part]: { [name]: wanted } } })
    const always = { ...rule(pattern ?? 'always'), isCanary: true }
    return pattern === undefined ? [always, { ...rule('never'), isCanary: false }] : [always]
  }
  const rules = [
    ...rulesOf('headers', header, value ?? (regex && { regex })),
    ...rulesOf('cookies', cookie),
  ]
  const given = read.number('canary-weight-total') || 100
  const total = Math.min(given, TARGET_WEIGHT_MAX)
  const weight = Math.min(total, Math.round(((read.number('canary-weight') ?? 0) * total) / given))
  // With an invalid value it is still a canary, so that it cannot replace the main Ingress.
  const isCanary = read.flag('canary') ?? read.text('canary') !== undefined
  return isCanary ? { rules, weight, total } : undefined
}
