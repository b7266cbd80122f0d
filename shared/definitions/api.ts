import { z } from 'zod'
import {
  BODY_BYTES_BOUND_MAX,
  HOSTS_PER_API_MAX,
  PATH_CHARS_MAX,
  PREDICATE_CHARS_MAX,
  PRIORITY_MAX,
  REGEX_CHARS_MAX,
  ROUTES_PER_API_MAX,
} from '../base/bounds.ts'
import { pluginsOrOffSchema } from '../registry/schema.ts'
import { apiErrorsSchema } from './api-errors.ts'
import {
  audienceSchema,
  hostSchema,
  methodSchema,
  methodsSchema,
  servingGroupsSchema,
  servingPortsSchema,
} from '../schemas/common.ts'
import { headerNameSchema } from '../schemas/key-source.ts'
import { patternSchema } from '../schemas/pattern.ts'
import { PREDICATES_PER_ROUTE_MAX, mirrorSchema, splitSchema } from './upstreams/split.ts'
import { upstreamSchema } from './upstreams/upstream.ts'
import { timeoutSchema } from '../schemas/duration-schema.ts'
import { lazy } from '../base/lazy.ts'

/** Query parameters of one kind that `rewrite` edits. */
const EDITED_PARAMETERS_MAX = 100

/** How a route's path is compared with the path of a request. */
export const MATCHES = ['prefix', 'text-prefix', 'exact', 'template', 'regex'] as const

/** What to do with a request whose path a target could read as that of a stricter route. */
const AMBIGUOUS_PATHS = ['refuse', 'count', 'allow'] as const

/** Fields that an internal API cannot have. */
const FOR_CLIENTS = ['hosts', 'ports', 'https'] as const

/** Fields that select the clients of an API without `callers`. */
const FOR_OTHER_PORTS = ['internal', ...FOR_CLIENTS] as const

const recordsSchema = z.strictObject({
  sample: z
    .number()
    .min(0)
    .max(1)
    .describe('The share of requests that get an access record. 0: none, 1: all.'),
})

const parameterNameSchema = z.string().min(1).max(256)

const parametersSchema = z
  .record(parameterNameSchema, z.string().max(PREDICATE_CHARS_MAX))
  .refine((parameters) => Object.keys(parameters).length <= EDITED_PARAMETERS_MAX, {
    message: `at most ${EDITED_PARAMETERS_MAX} parameters (EDITED_PARAMETERS_MAX)`,
  })

const querySchema = z.strictObject({
  set: parametersSchema
    .optional()
    .describe(
      'Replaces all parameters with this name. Values are plain text with variables. A parameter whose variables are ' +
        'all empty is not sent.',
    ),
  default: parametersSchema.optional().describe('Set only if there is no header with this name.'),
  replace: parametersSchema
    .optional()
    .describe('Replaces all parameters with this name, only if there is one.'),
  remove: z
    .array(parameterNameSchema)
    .max(EDITED_PARAMETERS_MAX)
    .optional()
    .describe('Not forwarded. Applied first. `*`: all parameters of the client.'),
})

/** Methods whose responses a client of another method would misread, or that gateways refuse. */
const NOT_FOR_TARGETS = ['CONNECT', 'HEAD', 'TRACE']

/** What a route changes in the address and method for its targets. */
const rewriteSchema = z
  .strictObject({
    prefix: z
      .string()
      .min(1)
      .max(PATH_CHARS_MAX)
      .startsWith('/', 'must begin with "/"')
      .optional()
      .describe(
        'Replaces the matched part of the path. `Location` and cookies of the target are translated back.',
      ),
    regex: z
      .string()
      .min(1)
      .max(REGEX_CHARS_MAX)
      .optional()
      .describe(
        'An expression (RE2). `to` replaces its first match in the path. The query is not searched. A path without a match ' +
          'is left unchanged.',
      ),
    to: z
      .string()
      .max(PATH_CHARS_MAX)
      .optional()
      .describe(
        'The new path: `/new/$1` with groups of `regex`, or `/users?id={{path.id}}` with a parameter of a template path. ' +
          'Also {{query.NAME}}, {{header.NAME}}, {{client.address}}, {{consumer.name}}, {{consumer.labels.NAME}}, ' +
          '{{claims.NAME}} and {{request.id}}. Values are percent-encoded. Parameters after "?" replace those of the client ' +
          'with the same name; the others follow.',
      ),
    query: querySchema.optional().describe('Changes query parameters. All others are kept.'),
    method: methodSchema
      .refine((method) => !NOT_FOR_TARGETS.includes(method), {
        message: `must not be ${NOT_FOR_TARGETS.join(', ')}`,
      })
      .optional()
      .describe('The method for the target. WebSocket handshakes keep theirs.'),
  })
  .refine((rewrite) => Object.keys(rewrite).length > 0, 'must specify at least one change')
  .refine(({ prefix, to }) => prefix === undefined || to === undefined, {
    path: ['to'],
    message: 'cannot be combined with `prefix`: both replace the path',
  })
  .refine(({ regex, to }) => regex === undefined || to !== undefined, {
    path: ['to'],
    message: 'is required with `regex`: it replaces the match',
  })
  .refine(({ regex, to }) => regex !== undefined || to === undefined || to.startsWith('/'), {
    path: ['to'],
    message: 'must begin with "/": the host comes from `upstream`',
  })

const MATCH_FIELDS = {
  path: z
    .string()
    .min(1)
    .max(PATH_CHARS_MAX)
    .describe(
      'Depends on `match`: `/pets/` (prefix), `/pets/{id}/toys` (template), `^/v[0-9]+/` (regex, RE2 syntax). The ' +
        'query is ignored. Unreserved characters are decoded first: `/%61` is `/a`.',
    ),
  match: z
    .enum(MATCHES)
    .optional()
    .describe(
      'prefix (default): whole segments, so /pets matches /pets and /pets/1 but not /petshop. text-prefix: any path ' +
        'that begins with this text. exact: the whole path. template: {name} is one segment, {name*} the rest. regex: ' +
        'anywhere in the path, unless anchored.',
    ),
  methods: methodsSchema.optional().describe('Omitted: every method.'),
  implicitHead: z
    .boolean()
    .optional()
    .describe('Whether GET in `methods` also matches HEAD. Omitted: true.'),
  headers: z
    .record(headerNameSchema, patternSchema)
    .refine((headers) => Object.keys(headers).length <= PREDICATES_PER_ROUTE_MAX, {
      message: `at most ${PREDICATES_PER_ROUTE_MAX} headers (PREDICATES_PER_ROUTE_MAX)`,
    })
    .optional()
    .describe('All of these headers must match: exact text, {prefix}, {regex} or {present}.'),
  query: z
    .record(z.string().min(1).max(256), patternSchema)
    .refine((query) => Object.keys(query).length <= PREDICATES_PER_ROUTE_MAX, {
      message: `at most ${PREDICATES_PER_ROUTE_MAX} query parameters (PREDICATES_PER_ROUTE_MAX)`,
    })
    .optional()
    .describe(
      'All of these query parameters must match. If one is repeated, any of its values may match. `*` stands for the whole query.',
    ),
  priority: z
    .int()
    .min(-PRIORITY_MAX)
    .max(PRIORITY_MAX)
    .optional()
    .describe('If two routes are equally specific, the higher priority wins. Default 0.'),
}

const routeSchema = lazy(() =>
  z
    .strictObject({
      ...MATCH_FIELDS,
      callers: audienceSchema
        .optional()
        .describe(
          'Replaces the `callers` of the API for this route. The API must have `callers` too.',
        ),
      rewrite: rewriteSchema
        .optional()
        .describe(
          'Changes the address and the method for the target. Omitted: both are unchanged.',
        ),
      upstream: upstreamSchema()
        .optional()
        .describe('Replaces the setting of the API for this route.'),
      split: splitSchema()
        .optional()
        .describe(
          'Splits requests between several upstreams, by weight or by headers and cookies. For canary releases.',
        ),
      mirror: mirrorSchema()
        .optional()
        .describe(
          'Sends a copy of requests to another upstream, or to each one in a list. Their responses are dropped.',
        ),
      records: recordsSchema.optional().describe('Replaces the setting of the API for this route.'),
      ambiguousPaths: z
        .enum(AMBIGUOUS_PATHS)
        .optional()
        .describe('Replaces the setting of the API for this route.'),
      dotSegments: z
        .enum(['refuse', 'allow'])
        .optional()
        .describe(
          'allow: forward paths with `.` and `..` segments unchanged if they cannot resolve outside this route, as S3 keys require. Default refuse: 400 BAD_REQUEST.',
        ),
      bodyBytesMax: z
        .int()
        .min(0)
        .max(BODY_BYTES_BOUND_MAX)
        .optional()
        .describe(
          'The largest request body. A larger one gets 413 BODY_TOO_LARGE. Omitted: any size.',
        ),
      timeouts: z
        .strictObject({
          request: timeoutSchema
            .optional()
            .describe('The timeout for the response, including all retries.'),
          firstByte: timeoutSchema.optional().describe('The timeout for the head of the response.'),
          idle: timeoutSchema.optional().describe('The longest pause within a body.'),
        })
        .optional()
        .describe('Replaces the timeouts of the upstream for this route.'),
      plugins: pluginsOrOffSchema()
        .optional()
        .describe(
          'Plugins by name. They replace those of the API and of Defaults with the same name. false disables a plugin.',
        ),
    })
    .refine(({ upstream, split }) => upstream === undefined || split === undefined, {
      path: ['split'],
      message: 'cannot be combined with `upstream`: give one branch all of the weight instead',
    }),
)

const versionSchema = z
  .strictObject({
    value: z
      .string()
      .min(1)
      .max(PREDICATE_CHARS_MAX)
      .describe('The value that selects this version, such as `v2` or `2026-07-01`.'),
    header: headerNameSchema.optional().describe('The header that specifies the version.'),
    query: z
      .string()
      .min(1)
      .max(256)
      .optional()
      .describe('The query parameter that specifies the version.'),
    default: z
      .boolean()
      .optional()
      .describe('true: this API also gets requests that specify no version.'),
  })
  .refine(({ header, query }) => (header === undefined) !== (query === undefined), {
    message: 'needs either `header` or `query`',
  })

const SERVING_FIELDS = {
  groups: servingGroupsSchema,
  callers: audienceSchema
    .optional()
    .describe(
      'The services that may call this API, by their gateway groups. ["*"]: every service. []: none. The API is then served on the mesh ' +
        'port of its gateways, and on no other port.',
    ),
  public: z
    .boolean()
    .optional()
    .describe(
      'true: confirms that the API is served on the public ports. Required only in a write that removes `callers`.',
    ),
  internal: z
    .boolean()
    .optional()
    .describe(
      'true: no request from outside reaches this API. Only other APIs do, through `upstream: {api: NAME}`. Default false.',
    ),
  hosts: z
    .array(hostSchema)
    .min(1)
    .max(HOSTS_PER_API_MAX)
    .optional()
    .describe(
      'Host names. `.example.com` is example.com and everything below it, `*.example.com` only what is below. Omitted: ' +
        'any host.',
    ),
  ports: servingPortsSchema.describe(
    'Serve this API only on these ports of a gateway: those of Listeners, --http or --https. Omitted: all ports.',
  ),
}

const ambiguousPathsSchema = z
  .enum(AMBIGUOUS_PATHS)
  .optional()
  .describe(
    'What to do with a request to another route if a target could read its path as that of a protected route here: ' +
      '`//admin`, `/Admin`, `/admin%2Fx`. refuse (default): 400 AMBIGUOUS_PATH. count: forward it, and count it in a ' +
      'metric. allow: forward it.',
  )

/** The spec of an API: hosts, routes and upstreams. */
export const apiSpecSchema = lazy(() =>
  z
    .strictObject({
      ...SERVING_FIELDS,
      routes: z
        .array(routeSchema())
        .min(1)
        .max(ROUTES_PER_API_MAX)
        .describe('Paths and conditions. The most specific route wins, regardless of their order.'),
      version: versionSchema
        .optional()
        .describe(
          'Makes this API one of several versions that share hosts and paths. Each version is an API with settings of its ' +
            'own. Every route gets the condition.',
        ),
      upstream: upstreamSchema()
        .optional()
        .describe(
          'The name of an Upstream, its spec, or `app` for the application of the sidecar. Required unless every route has its own.',
        ),
      https: z
        .enum(['optional', 'redirect'])
        .optional()
        .describe('redirect: send requests without TLS to https. Default optional.'),
      ambiguousPaths: ambiguousPathsSchema,
      records: recordsSchema
        .optional()
        .describe('Which requests get access records. Omitted: the options of the gateway decide.'),
      plugins: pluginsOrOffSchema()
        .optional()
        .describe(
          'Plugins by name. They replace those of Defaults with the same name, and a route can replace them. false disables ' +
            'a plugin.',
        ),
      errors: apiErrorsSchema
        .optional()
        .describe('How errors of the gateway look to clients. Replaces `errors` of Defaults.'),
    })
    .superRefine((spec, context) => {
      const report = (path: (string | number)[], message: string): void =>
        context.addIssue({ code: 'custom', path, message })
      for (const field of spec.internal === true ? FOR_CLIENTS : [])
        if (spec[field] !== undefined)
          report([field], 'is for APIs that clients reach, but this one is `internal`')
      for (const field of spec.callers === undefined ? [] : FOR_OTHER_PORTS)
        if (spec[field] !== undefined)
          report(
            [field],
            'cannot be combined with `callers`, which takes the API off all other ports: remove it, or write a second API',
          )
      if (spec.public === true && (spec.callers !== undefined || spec.internal === true))
        report(
          ['public'],
          'cannot be combined with `callers` or `internal`, which take the API off the public ports: remove one of them',
        )
      for (const [at, route] of spec.routes.entries()) {
        if (route.callers !== undefined && spec.callers === undefined)
          report(
            ['routes', at, 'callers'],
            'needs `callers` of the API: add `callers: []` to its spec, or move this route to another API',
          )
      }
    }),
)

export type ApiSpec = z.infer<ReturnType<typeof apiSpecSchema>>
export type ApiVersion = z.infer<typeof versionSchema>
export type AmbiguousPaths = (typeof AMBIGUOUS_PATHS)[number]
export type RouteSpec = ApiSpec['routes'][number]
export type Match = (typeof MATCHES)[number]
