import { findMember } from '../spec-member.ts'
import { discoveryProviders } from './discovery-providers.ts'
import { ZONE_FORM, ZONE_NAME } from '../../base/zone.ts'
import { catalog } from '../../registry/catalog.ts'
import { z } from 'zod'
import { SOCKET_URL_FORM, parseSocketPath } from '../../addresses/socket-url.ts'
import {
  HOST_CHARS_MAX,
  TARGETS_PER_UPSTREAM_MAX,
  TARGET_WEIGHT_MAX,
  URL_CHARS_MAX,
} from '../../base/bounds.ts'
import { nameSchema, NAME_PATTERN } from '../../schemas/common.ts'
import { discoverSchema } from './discovery.ts'
import { healthSchema } from './health.ts'
import { keySourceSchema } from '../../schemas/key-source.ts'
import { breakerSchema, retriesSchema } from './retries.ts'
import { stickySchema } from './sticky.ts'
import { upstreamTlsSchema } from './upstream-tls.ts'
import type { ProtocolName } from '../../registry/registry.ts'
import { getOwnMember } from '../../text/json.ts'
import { timeoutSchema } from '../../schemas/duration-schema.ts'
import { SERVICE_PROVIDER } from '../service-identity.ts'
import { lazy } from '../../base/lazy.ts'

/** The options that select the plugin for a protocol. */
function listProtocolOptions() {
  return Object.fromEntries(
    [...catalog().protocols].map(([name, { description }]) => [
      name,
      z.boolean().optional().describe(description),
    ]),
  ) as Record<ProtocolName, z.ZodOptional<z.ZodBoolean>>
}

/** Highest connection limit that can be configured for a target. @limit Upstreams */
const CONNECTIONS_PER_TARGET_MAX = 10_000
const RESPONSE_HEAD_BYTES_BOUND_MAX = 4 * 1024 * 1024
const RESPONSE_HEAD_FIELDS_BOUND_MAX = 10_000

/** Strategies for choosing the next target. */
const BALANCES = [
  'round-robin',
  'least-connections',
  'ip-hash',
  'hash',
  'random-two-choices',
  'latency',
] as const

const targetUrlSchema = z
  .string()
  .max(URL_CHARS_MAX)
  .refine(isTargetUrl, { error: ({ input }) => targetFault(String(input)) })

const targetSchema = z
  .strictObject({
    url: targetUrlSchema.describe(
      'Scheme, host and port, such as http://10.0.0.7:9001, or tcp://10.0.0.7:5432 for Streams. No path, query or ' +
        'credentials. Or a Unix socket below a folder of `--allow-sockets`, such as unix:/run/app.sock.',
    ),
    weight: z
      .int()
      .min(0)
      .max(TARGET_WEIGHT_MAX)
      .optional()
      .describe('The share of requests, relative to the other targets. Default 1. 0: no requests.'),
    backup: z
      .boolean()
      .optional()
      .describe('It gets requests only when the other targets fail. Default false.'),
    zone: z
      .string()
      .regex(ZONE_NAME, `must be ${ZONE_FORM}`)
      .optional()
      .describe('Its availability zone. Gateways with the same `--zone` prefer it.'),
  })
  .describe('One address of an upstream.')

const timeoutsSchema = z.strictObject({
  connect: timeoutSchema.optional().describe('The connection timeout. Default 3s.'),
  firstByte: timeoutSchema
    .optional()
    .describe(
      'The timeout for the head of the response. Default 30s, or the deadline of a gRPC call if that is longer.',
    ),
  idle: timeoutSchema
    .optional()
    .describe(
      'The longest pause within a body. Default 1m, or the deadline of a gRPC call if that is longer.',
    ),
  request: timeoutSchema
    .optional()
    .describe('The timeout for the response, including all retries. Default: no limit.'),
})

const keepAliveSchema = z.strictObject({
  connectionsMax: z
    .int()
    .min(1)
    .max(CONNECTIONS_PER_TARGET_MAX)
    .optional()
    .describe('The maximum number of connections from one worker to one target. Default 256.'),
  idleTimeout: timeoutSchema
    .optional()
    .describe(
      'How long an unused connection is kept, unless the target is known to close it earlier. Default 1m.',
    ),
  maxAge: timeoutSchema
    .optional()
    .describe(
      'The maximum age of a connection, so that DNS changes take effect. Requests in flight complete first. Default 5m.',
    ),
})

const HOST_AND_PORT = /^(?:[A-Za-z0-9._-]+|\[[0-9A-Fa-f:.]+\])(?::[0-9]+)?$/

/** `client`, `target`, or the host itself. */
const hostHeaderSchema = z
  .string()
  .max(HOST_CHARS_MAX)
  .refine((text) => isHostHeader(text), {
    message: 'must be client, target, or a host, such as legacy.internal or legacy.internal:8080',
  })

function isHostHeader(text: string): boolean {
  if (/^=(?:client|target)$/.test(text)) return true
  return HOST_AND_PORT.test(text) && URL.parse(`http://${text}`) !== null
}

/** Versions of the PROXY header, which tells a target the client's address. */
export const PROXY_HEADERS = ['none', 'v1', 'v2'] as const

export type ProxyHeaderSent = (typeof PROXY_HEADERS)[number]

const TARGET_FIELDS = {
  targets: z
    .array(targetSchema)
    .min(1)
    .max(TARGETS_PER_UPSTREAM_MAX)
    .optional()
    .describe(
      'Where requests go. Required unless there is `discover`. With `discover`, they are used while nothing is found, and backups also when the found ones fail.',
    ),
  api: nameSchema
    .optional()
    .describe(
      'An API with `internal: true`, instead of targets: requests continue with its routes, without using the network. Only in ' +
        'APIs. No other field is allowed with it.',
    ),
}

const BALANCE_FIELDS = {
  balance: z
    .enum(BALANCES)
    .optional()
    .describe('How the next target is chosen. Default round-robin.'),
  preferZone: z
    .boolean()
    .optional()
    .describe(
      'A gateway with `--zone` prefers the targets in that zone, unless `balance` is a hash. Default true.',
    ),
  hashOn: keySourceSchema
    .optional()
    .describe(
      'For `balance: hash`: requests with the same value go to the same target. Default {client: true}.',
    ),
}

const FORWARDING_FIELDS = {
  sticky: stickySchema
    .optional()
    .describe('Sends each client to the same target, as long as that is healthy.'),
  protocol: z
    .enum(['http1', 'http2', 'auto'])
    .optional()
    .describe(
      'The protocol of the targets. http2: gRPC needs it; with http URLs, targets must accept HTTP/2 without TLS. ' +
        'auto: with https URLs the target chooses, else HTTP/1.1. Default http1.',
    ),
  timeouts: timeoutsSchema.optional().describe('How long the gateway waits for targets.'),
  retries: retriesSchema.optional().describe('When a failed request is retried.'),
  breaker: breakerSchema
    .optional()
    .describe('Refuses requests for a while when too many fail. Omitted: never.'),
  keepAlive: keepAliveSchema.optional().describe('How connections to targets are reused.'),
  health: healthSchema
    .optional()
    .describe('How to find out which targets are healthy. Omitted: all get requests.'),
  tls: upstreamTlsSchema
    .optional()
    .describe(
      'For https targets. Omitted: their certificates are verified with the authorities of the gateway’s system.',
    ),
  proxyProtocol: z
    .enum(PROXY_HEADERS)
    .optional()
    .describe(
      'Send the client’s address in a PROXY header. Each request then needs a connection of its own. For APIs; a ' +
        'Stream has its own field. Default none.',
    ),
  hostHeader: hostHeaderSchema
    .optional()
    .describe(
      'The Host header for targets. client (default): as the client sent it. target: the host of the target’s URL. Or a ' +
        'name, such as legacy.internal (`=client` for a host that has the name client); health checks send it too. TLS certificates are checked against the URL, or ' +
        '`tls.serverName`.',
    ),
  redirects: z
    .enum(['translate', 'absolute', 'keep'])
    .optional()
    .describe(
      'translate (default): `Location`, `Link`, similar headers and cookies from a target refer to what the client called, not the ' +
        'target: scheme and host, and the path if the route replaces a `prefix`. A stripped prefix is sent in `X-Forwarded-Prefix`, and ' +
        'browsers are redirected from `/app` to `/app/`. absolute: only whole addresses are ' +
        'translated, not paths alone and no cookies, as nginx does. keep: they are forwarded unchanged.',
    ),
  cookieFlags: z
    .strictObject({
      secure: z.boolean().optional().describe('Adds `Secure`.'),
      httpOnly: z.boolean().optional().describe('Adds `HttpOnly`.'),
      sameSite: z
        .enum(['strict', 'lax', 'none'])
        .optional()
        .describe('Sets `SameSite`, replacing the value of the target.'),
    })
    .optional()
    .describe('Attributes for every cookie that a target sets.'),
  strict: z
    .boolean()
    .optional()
    .describe(
      'Refuse malformed responses with 502: line ends without CR, a space before a colon, folded lines, a repeated ' +
        'length. Default false: the gateway corrects them.',
    ),
  headBytesMax: z
    .int()
    .min(1_024)
    .max(RESPONSE_HEAD_BYTES_BOUND_MAX)
    .optional()
    .describe('The maximum size of a response head. Default 262144.'),
  headFieldsMax: z
    .int()
    .min(16)
    .max(RESPONSE_HEAD_FIELDS_BOUND_MAX)
    .optional()
    .describe('The maximum number of headers in a response. Default 1000.'),
  earlyHints: z
    .enum(['http2', 'all'])
    .optional()
    .describe(
      'Which clients get interim responses such as 103. Default http2, because many HTTP/1.1 clients mistake them for the ' +
        'final response.',
    ),
  via: z
    .boolean()
    .optional()
    .describe(
      'Send targets a Via header. Default true. nginx does not compress responses to such requests, unless ' +
        '`gzip_proxied` is set.',
    ),
}

/** The spec of an Upstream, whether it is a definition or inline in an API. */
export const upstreamSpecSchema = lazy(() =>
  z
    .strictObject({
      ...TARGET_FIELDS,
      discover: discoverSchema()
        .optional()
        .describe('Find targets with exactly one provider, and follow changes.'),
      ...BALANCE_FIELDS,
      ...listProtocolOptions(),
      ...FORWARDING_FIELDS,
    })
    .refine(({ targets, discover, api }) => (targets ?? discover ?? api) !== undefined, {
      path: ['targets'],
      message: 'is required, unless there is `discover`',
    })
    .refine((spec) => spec.api === undefined || Object.keys(spec).length === 1, {
      path: ['api'],
      message: 'cannot be combined with other fields: the API has its own upstream',
    })
    .refine(
      ({ targets, discover }) =>
        discover !== undefined || targets?.every(({ backup }) => backup) !== true,
      { path: ['targets'], message: 'are all backups: add another target, or remove `backup`' },
    )
    .refine(({ balance, hashOn }) => hashOn === undefined || balance === 'hash', {
      path: ['hashOn'],
      message: 'applies only to `balance: hash`',
    })
    .refine(
      ({ health, targets = [] }) =>
        health?.active?.port === undefined || !targets.some(({ url }) => url.startsWith('unix:')),
      { path: ['health', 'active', 'port'], message: 'does not apply to Unix sockets: remove it' },
    )
    .superRefine((spec, context) => {
      for (const name of spec.sticky === undefined ? [] : catalog().protocols.keys()) {
        const message = `cannot be combined with \`${name}: true\`, which already keeps sessions with their target`
        if (getOwnMember(spec, name) === true)
          context.addIssue({ code: 'custom', path: ['sticky'], message })
      }
    })
    .superRefine(({ discover, proxyProtocol, tls }, context) => {
      const provider = findMember(discoveryProviders(), discover)
      if (provider?.name !== SERVICE_PROVIDER) return
      const message = `does not apply to \`discover.${provider.name}\`, which always uses mutual TLS with the identity of the gateway: remove it`
      const given = {
        tls,
        proxyProtocol,
        'discover.scheme': discover?.scheme,
        'discover.port': discover?.port,
      }
      for (const [path, value] of Object.entries(given))
        if (value !== undefined)
          context.addIssue({ code: 'custom', path: path.split('.'), message })
    })
    .refine(
      ({ proxyProtocol = 'none', protocol = 'http1' }) =>
        proxyProtocol === 'none' || protocol === 'http1',
      {
        path: ['proxyProtocol'],
        message:
          'applies only to `protocol: http1`: HTTP/2 connections carry requests of many clients',
      },
    ),
)

/** Whether an upstream that is not part of an API has targets of its own. */
export function hasOwnTargets(upstream: string | UpstreamSpec): boolean {
  return typeof upstream === 'string' || upstream.api === undefined
}

/** The issue for an upstream without them. */
export const ONLY_IN_APIS = 'applies only to upstreams written inline in an API or its routes'

/** The spec of a definition of the kind Upstream. */
export const namedUpstreamSchema = lazy(() =>
  upstreamSpecSchema().refine(hasOwnTargets, {
    path: ['api'],
    message: ONLY_IN_APIS,
  }),
)

/** Also accepts a URL, for editors and clients that check definitions before a node expands them. */
const NAME_OR_URL = new RegExp(`${NAME_PATTERN.source}|^[a-z]+://[^\\s/]+/?$|^unix:/`)

/** The name of an Upstream, or its spec inline. A single URL is short for the spec (`parse.ts`). */
export const upstreamSchema = lazy(() =>
  z.union([
    z
      .string()
      .regex(
        NAME_OR_URL,
        'must be the name of an Upstream, or one URL such as http://10.0.0.7:9001',
      ),
    upstreamSpecSchema(),
  ]),
)

export type UpstreamSpec = z.infer<ReturnType<typeof upstreamSpecSchema>>
export type TargetSpec = z.infer<typeof targetSchema>
export type Balance = (typeof BALANCES)[number]

const BYTE = String.raw`(?:25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)`
/** Matches most targets, so that we need not parse a URL. */
const PLAIN_TARGET = new RegExp(
  String.raw`^https?://(?:(?:${BYTE}\.){3}${BYTE}|(?!.*xn--)[a-z][a-z0-9-]*(?:\.[a-z][a-z0-9-]*)*)(?::[1-9]\d{0,3})?/?$`,
)

const TARGET_FORM =
  'must be http:// or https://, a host and an optional port, or tcp://, a host and a port, and nothing else'

/** Explains what is wrong with a target's URL. */
function targetFault(text: string): string {
  if (/^unix:/i.test(text)) return SOCKET_URL_FORM
  if (/[,\s]/.test(text)) return 'must be one URL: list several in `targets`'
  if (!text.includes('://')) return 'must begin with http:// or https://'
  const [, host = '', port = '', rest = ''] =
    /^https?:\/\/([^/?#:,@]+)(?::(\d+))?([/?#].*)?$/i.exec(text) ?? []
  if (Number(port) > 65_535) return 'has no port from 1 to 65535'
  if (host !== '' && isHost(host) && rest.startsWith('/'))
    return 'must end after host and port: put a path into `rewrite: {prefix: /…}` of a route'
  return TARGET_FORM
}

/** `URL` would accept a variable that was never replaced, such as `${HOST}`. */
function isHost(text: string): boolean {
  return !/[${}]/.test(text)
}

function isTargetUrl(text: string): boolean {
  if (PLAIN_TARGET.test(text) || parseSocketPath(text) !== null) return true
  if (!isHost(text)) return false
  const isTcp = /^tcp:\/\//i.test(text)
  // `URL` drops the default port of a scheme, so the text itself must have one.
  if (isTcp && !/:0*[1-9][0-9]*\/?$/.test(text)) return false
  const url = URL.parse(isTcp ? text.replace(/^tcp/i, 'http') : text)
  if (url === null) return false
  const isBare = url.pathname === '/' && url.search === '' && url.hash === '' && !/[?#]/.test(text)
  return (
    (url.protocol === 'http:' || url.protocol === 'https:') &&
    isBare &&
    url.username === '' &&
    url.password === ''
  )
}
