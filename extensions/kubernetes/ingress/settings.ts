import { STICKY_SECONDS_MAX } from '../../../shared/definitions/upstreams/sticky.ts'
import { CORS_AGE_SECONDS_MAX, TARGET_WEIGHT_MAX, TIMEOUT_MS_MAX } from '../../../shared/limits.ts'
import { quoteRegex } from '../../../shared/routing/compile/regex.ts'
import type { Ingress } from '../objects.ts'
import { nameOf } from '../translate/output.ts'
import type { Plugins } from '../translate/plugins.ts'
import { Annotations, type Problem } from './annotations.ts'

// The defaults of ingress-nginx.
const READ_SECONDS = 60
const BURST_MULTIPLIER = 5
const CORS_METHODS = ['GET', 'PUT', 'POST', 'DELETE', 'PATCH', 'OPTIONS']
const CORS_HEADERS =
  'DNT,Keep-Alive,User-Agent,X-Requested-With,If-Modified-Since,Cache-Control,Content-Type,Range,Authorization'

const PROTOCOLS: Readonly<Record<string, object>> = {
  // Like ingress-nginx, we do not verify the certificates of pods.
  HTTPS: { tls: { verify: false } },
  GRPC: { protocol: 'http2' },
  GRPCS: { protocol: 'http2', tls: { verify: false } },
}

/** What the annotations of an Ingress mean for one of its hosts. */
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

/** Reads the annotations. `host` is a name, a wildcard, or empty. The schemas of the definitions validate the result further. */
export function readSettings(ingress: Ingress, host: string): Settings {
  const annotations = new Annotations(ingress)
  return { ...readKnown(annotations, ingress, host), problems: annotations.problems() }
}

function readKnown(read: Annotations, { metadata }: Ingress, host: string) {
  const hostVariables = (value: string) => ({
    host: value,
    http_host: value,
    best_http_host: value,
  })
  const fixed = /^[^*]/.test(host) ? hostVariables(host) : {}
  const variables = {
    ...hostVariables('{{request.host}}'),
    ...fixed,
    scheme: '{{request.scheme}}',
    request_uri: '{{request.uri}}',
    escaped_request_uri: '{{request.uri}}',
  }
  const allowed = [read.list('allowlist-source-range'), read.list('whitelist-source-range')]
  const networksOf = (networks?: readonly string[]) => networks && { networks }
  const plugins: Plugins = {
    cors: readCors(read),
    'ip-allow': networksOf(allowed[0] ?? allowed[1]),
    'ip-deny': networksOf(read.list('denylist-source-range')),
    'forward-auth': readAuth(read, fixed, variables),
    'rate-limit': readLimits(read, nameOf(`${metadata.namespace}.${metadata.name}`, 'Ingress')),
    reply: readRedirect(read, variables),
  }
  const appRoot = read.template('app-root', {})
  return {
    plugins: Object.fromEntries(Object.entries(plugins).filter(([, options]) => options)),
    usesRegex: read.flag('use-regex') === true,
    rewriteTarget: read.template('rewrite-target', fixed) || undefined,
    appRoot: appRoot === '/' ? undefined : appRoot,
    redirectsWithTls: read.flag('ssl-redirect') !== false,
    redirectsAlways: read.flag('force-ssl-redirect') === true,
    bodyBytesMax: readBodySize(read),
    upstream: readUpstream(read),
    cookie: readCookie(read),
    canary: readCanary(read),
  }
}

function readCors(read: Annotations): object | undefined {
  const origins = read.list('cors-allow-origin') ?? ['*']
  const isAny = origins.includes('*')
  const unlessAny = (names: readonly string[] = []) =>
    names.length === 0 || names.includes('*') ? undefined : names
  const methods = unlessAny(read.list('cors-allow-methods')) ?? CORS_METHODS
  const cors = {
    origins: isAny ? ['*'] : origins.map(originOf),
    methods: methods.map((method) => method.toUpperCase()),
    headers: unlessAny(read.list('cors-allow-headers') ?? CORS_HEADERS.split(',')),
    exposed: unlessAny(read.list('cors-expose-headers')),
    // Browsers never send credentials to `*`.
    credentials: read.flag('cors-allow-credentials') !== false && !isAny,
    maxAgeSeconds: Math.min(read.number('cors-max-age') ?? Infinity, CORS_AGE_SECONDS_MAX),
  }
  return read.flag('enable-cors') === true ? cors : undefined
}

/** In ingress-nginx, a wildcard matches one label. */
function originOf(origin: string): string | object {
  if (!origin.includes('*')) return origin
  return { regex: origin.toLowerCase().split('*').map(quoteRegex).join('[a-z0-9-]+') }
}

type Variables = Readonly<Record<string, string>>

/** The URL of the service has only `fixed` variables: a client must not choose who authenticates it. */
function readAuth(read: Annotations, fixed: Variables, variables: Variables): object | undefined {
  // Without a URL, the other annotations stay unread, and so close the paths.
  if (read.text('auth-url') === undefined) return undefined
  read.matching('auth-method', /^GET$/, 'GET')
  const signIn = read.template('auth-signin', variables)
  const parameter = read.matching('auth-signin-redirect-param', /^[\w-]+$/, 'a name') ?? 'rd'
  const original = '{{request.origin}}{{request.uri}}'
  const back = new RegExp(`[?&]${parameter}=`).test(signIn ?? '')
    ? ''
    : `${signIn?.includes('?') ? '&' : '?'}${parameter}=${original}`
  return {
    url: read.template('auth-url', fixed),
    copyHeaders: read.list('auth-response-headers'),
    setHeaders: {
      'X-Original-URL': original,
      'X-Original-Method': '{{request.method}}',
      'X-Auth-Request-Redirect': '{{request.uri}}',
    },
    loginUrl: signIn && withOrigin(signIn) + back,
  }
}

/** Templates accept a variable scheme only as a part of the origin. */
function withOrigin(url: string): string {
  return url.replace(/^\{\{request\.scheme\}\}:\/\/\{\{request\.host\}\}/, '{{request.origin}}')
}

function readRedirect(read: Annotations, variables: Variables): object | undefined {
  const [temporal, permanent] = (['temporal', 'permanent'] as const).map((kind) => {
    const url = read.template(`${kind}-redirect`, variables)
    const status = read.number(`${kind}-redirect-code`) ?? (kind === 'temporal' ? 302 : 301)
    return url ? { status, redirect: withOrigin(url) } : undefined
  })
  return temporal ?? permanent
}

/** All paths of an Ingress share one count for each client address. */
function readLimits(read: Annotations, bucket: string): object | undefined {
  const multiplier = read.number('limit-burst-multiplier') || BURST_MULTIPLIER
  const networks = read.list('limit-allowlist') ?? read.list('limit-whitelist')
  const limits = Object.entries({ 'limit-rps': 1_000, 'limit-rpm': 60_000 }).flatMap(
    ([name, windowMs]) => {
      const limit = read.number(name)
      if (!limit) return []
      const rate = { limit, windowMs, algorithm: 'token-bucket', burst: limit * multiplier }
      return { name, ...rate, by: 'ip', bucket, exempt: networks && { networks } }
    },
  )
  return limits.length === 0 ? undefined : { limits, headers: 'none' }
}

/** Undefined: any size. */
function readBodySize(read: Annotations): number | undefined {
  const size = read.matching('proxy-body-size', /^\d{1,12}[kmg]?$/i, 'a size such as 8m') ?? '0'
  const power = 'kmg'.indexOf(size.slice(-1).toLowerCase()) + 1
  return Number.parseInt(size, 10) * 1_024 ** power || undefined
}

function readUpstream(read: Annotations): Readonly<Record<string, unknown>> {
  const [connect, receive, send] = ['connect', 'read', 'send'].map(
    (name) => read.number(`proxy-${name}-timeout`) || undefined,
  )
  const msOf = (seconds = Infinity) => Math.min(seconds * 1_000, TIMEOUT_MS_MAX)
  // One timeout covers the pauses of both bodies.
  const idle = send === undefined ? receive : Math.max(send, receive ?? READ_SECONDS)
  const timeouts = {
    connectMs: connect && msOf(connect),
    firstByteMs: msOf(receive),
    idleMs: msOf(idle),
  }
  const protocols = /^(?:HTTPS?|GRPCS?)$/i
  const protocol = read.matching('backend-protocol', protocols, 'HTTP, HTTPS, GRPC or GRPCS')
  const host = read.matching('upstream-vhost', /^[\w.-]+(?::\d+)?$/, 'a host name')
  return {
    ...PROTOCOLS[protocol?.toUpperCase() ?? ''],
    timeouts,
    hostHeader: host?.replace(/^(?:client|target)$/, '=$&'),
  }
}

function readCookie(read: Annotations) {
  const ages = [read.number('session-cookie-max-age'), read.number('session-cookie-expires')]
  const seconds = ages[0] || ages[1]
  const cookie = {
    name: read.matching('session-cookie-name', /^[\w.-]+$/, 'a cookie name') ?? 'INGRESSCOOKIE',
    path: read.matching('session-cookie-path', /^\/[!-:<-~]*$/, 'a path'),
    seconds: seconds ? Math.min(seconds, STICKY_SECONDS_MAX) : undefined,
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
