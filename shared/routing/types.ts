import type { IdentityHeaders } from '../registry/identity-headers.ts'
import type { DefinitionChange } from '../definitions/changes.ts'
import type { UpstreamTls } from '../definitions/upstreams/upstream-tls.ts'
import type { Balance, ProxyHeaderSent, UpstreamSpec } from '../definitions/upstreams/upstream.ts'
import type { CheckType } from '../definitions/upstreams/health.ts'
import type { ApiErrors } from '../definitions/api-errors.ts'
import type { AmbiguousPaths, Match } from '../definitions/api.ts'
import type { PluginSet, PluginsOrOff } from '../registry/schema.ts'
import type { Issue } from '../base/errors.ts'
import type { AddressRewrite } from './rewrite/address-rewrite.ts'
import type { Predicate } from './match/predicates.ts'
import type { Definition, Kind } from '../definitions/kinds.ts'

/**
 * The parts of a request that matching reads. `host` is lower case, without port, and empty if missing. `path` is what
 * the client sent before `?`. `query` is the raw text after `?`, or empty.
 */
export type RequestView = {
  readonly method: string
  readonly host: string
  readonly path: string
  readonly query: string
  /** The port of the gateway that the request arrived on. Undefined: unknown, so `ports` of APIs are ignored. */
  readonly localPort?: number | undefined
  /** Returns a header by lower-case name. Several of the same name are joined by `, `. */
  header(name: string): string | undefined
  /** For CORS preflights, which list headers without their values: whether a route's condition on this header counts as met. */
  readonly mayMeet?: (name: string, route: CompiledRoute) => boolean
}

/** A compiled upstream, with defaults filled in and URLs parsed. Immutable. */
export type CompiledUpstream = {
  /** `Upstream/cart`, `Api/petstore`, or `Api/petstore /pets` for that of a route. Changes of other routes do not affect it. */
  readonly key: string
  readonly balance: Balance
  /** The key for balance `hash`. Null: the client's address. */
  readonly hashOn: KeySource | null
  /** Null: no session affinity. */
  readonly sticky: StickyOptions | null
  /** The plugin that speaks the targets' protocol: a name in UPSTREAM_PLUGINS. Null: plain HTTP. */
  readonly plugin: string | null
  /** The fixed targets. With `discovery` they are used only while none are found. */
  readonly targets: readonly CompiledTarget[]
  /** Null: the upstream has only fixed targets. */
  readonly discovery: DiscoveryOptions | null
  /** The HTTP version for requests to targets. */
  readonly protocol: 'http1' | 'http2' | 'auto'
  readonly connectMs: number
  readonly firstByteMs: number
  readonly idleMs: number
  /** Limit for all attempts together. 0: no limit. */
  readonly requestMs: number
  /** Attempts after the first one. */
  readonly retries: number
  readonly connectionsMax: number
  readonly keepAliveMs: number
  /** Age after which a connection accepts no more requests. */
  readonly connectionAgeMs: number
  /** `client`, `target`, or the host itself. */
  readonly hostHeader: string
  /** Whether target addresses in responses are translated to the addresses that clients use. */
  readonly redirects: 'translate' | 'absolute' | 'keep'
  /** Attributes for the cookies of targets, such as `Secure` or `SameSite=Lax`. */
  readonly cookieFlags: readonly string[]
  /** Sent before the only request of each connection. */
  readonly proxyProtocol: ProxyHeaderSent
  readonly responses: ResponseOptions
  /** Which clients get interim responses other than 100. */
  readonly earlyHints: 'http2' | 'all'
  /** Whether requests to targets get a Via header. */
  readonly sendsVia: boolean
  /** Null: verify with the system's certificate authorities. */
  readonly tls: UpstreamTls | null
  readonly health: CompiledHealth
  readonly retry: CompiledRetry
  /** Null: no circuit breaker. */
  readonly breaker: BreakerOptions | null
  /**
   * Whether the upstream starts with its config, not with its first request, because its targets are checked or
   * discovered.
   */
  readonly isWatched: boolean
  readonly spec: UpstreamSpec
}

/** Which responses to accept from targets. */
type ResponseOptions = {
  readonly strict: boolean
  readonly headBytesMax: number
  readonly headFieldsMax: number
}

/** Decides which targets get requests. Null: no such check. */
export type CompiledHealth = {
  readonly active: ActiveCheck | null
  readonly passive: PassiveJudgement | null
  readonly panicPercent: number
  /** 0: a new target gets its full share immediately. */
  readonly slowStartMs: number
}

/** A health check and how its results are judged. */
export type ActiveCheck = {
  readonly type: CheckType
  readonly path: string
  /** Null: the target's host. */
  readonly host: string | null
  /** Null: 200 to 399. */
  readonly statuses: readonly number[] | null
  readonly service: string
  /** Null: the target's port. */
  readonly port: number | null
  /** Taken from the upstream, like `protocol` and `proxyProtocol`. */
  readonly tls: UpstreamTls | null
  readonly protocol: CompiledUpstream['protocol']
  readonly proxyProtocol: ProxyHeaderSent
  readonly intervalMs: number
  readonly timeoutMs: number
  readonly unhealthyAfter: number
  readonly healthyAfter: number
}

/** Selects the part of a request that decides its target. `name` is lower case for a header, and empty for the path. */
export type KeySource = {
  readonly type: 'header' | 'cookie' | 'query' | 'path'
  readonly name: string
}

/** How to discover the targets of an upstream, and how to connect to them. */
export type DiscoveryOptions = {
  /** The member of `discover`. Empty if this build does not have it. */
  readonly provider: string
  /** The value of that member. */
  readonly options: unknown
  /** Equal for all upstreams that find the same endpoints. It may contain a password. */
  readonly source: string
  readonly isTls: boolean
  /** For targets that are found without a port. */
  readonly portDefault: number
  /** `hosts` of Secrets apply to the names of the targets, instead of their addresses. */
  readonly hasTrustedNames: boolean
}

/** How clients are kept on one target. */
export type StickyOptions =
  | { readonly type: 'header'; readonly name: string }
  | {
      readonly type: 'cookie'
      readonly name: string
      /** The attributes after the value in Set-Cookie, beginning with `;`. Without `Secure`. */
      readonly attributes: string
    }

/** Splits the requests of a route among several upstreams. */
export type CompiledSplit = {
  readonly branches: readonly Branch[]
  /** Sum of the weights, above 0. */
  readonly total: number
  /** Whether the branch is selected by the key `on`, or at random for each request. */
  readonly isKeyed: boolean
  /** With `isKeyed`, null means the client's address. */
  readonly on: KeySource | null
}

export type Branch = {
  readonly upstreamKey: string
  readonly weight: number
  /** Both are empty for a branch that is selected by weight only. */
  readonly headers: readonly Predicate[]
  readonly cookies: readonly Predicate[]
}

/** The upstream that receives copies of requests, and the share of requests that is copied. */
export type CompiledMirror = { readonly upstreamKey: string; readonly share: number }

/** When to send further attempts. 0 disables an option. */
export type CompiledRetry = {
  readonly statuses: readonly number[]
  readonly perTryMs: number
  readonly backoffMs: number
  readonly backoffMsMax: number
  readonly budget: RetryBudgetOptions | null
}

export type RetryBudgetOptions = { readonly percent: number; readonly perSecond: number }

export type BreakerOptions = {
  readonly failurePercent: number
  readonly requestsMin: number
  readonly windowMs: number
  readonly openMs: number
  readonly openMsMax: number
  readonly probes: number
}

/** A route's own timeouts. For missing ones, those of the upstream apply. */
type RouteTimeouts = Readonly<Record<'requestMs' | 'firstByteMs' | 'idleMs', number | undefined>>

/** When failed requests eject a target. */
export type PassiveJudgement = {
  readonly failuresInRow: number
  readonly ejectMs: number
  readonly ejectMsMax: number
  readonly ejectPercentMax: number
}

export type CompiledTarget = {
  /** `http://10.0.0.7:9001`, lower case, without the default port. The key of connection pools and counters. */
  readonly origin: string
  readonly isTls: boolean
  readonly host: string
  readonly port: number
  /** The name that a TLS target must have in its certificate. It is the host, unless discovery found the target under another name. */
  readonly serverName: string
  /** Set for a Unix socket. The host is then `localhost`, and the port 0. */
  readonly socketPath?: string
  /** The Host header for this target. */
  readonly authority: string
  readonly weight: number
  /** It gets requests only when the other targets fail. */
  readonly isBackup?: boolean | undefined
  readonly zone?: string | undefined
}

/** A compiled route. Immutable. A request keeps it until its end. */
export type CompiledRoute = {
  readonly traits: RouteSettings
  readonly api: string
  /** `petstore GET /pets/{id}`: the API, and what the route matches. Changes of other routes do not affect it. */
  readonly name: string
  /** Index in the API's `routes`, for messages. It changes when another route is inserted, so identify a route by `name`. */
  readonly at: number
  readonly path: string
  /** A method list counts as one, and so does each header and query parameter. */
  readonly predicateCount: number
  /** The methods, headers and query parameters that it requires, as a text that does not depend on their order. */
  readonly conditions: string
  /** Key of the upstream in the table. */
  readonly upstreamKey: string
  /** `pluginsOf` returns the effective plugins, including those of Defaults. */
  readonly ownPlugins: OwnPlugins
}

/** A route's settings other than its path, upstream and plugins. Routes with equal settings share one object, even across APIs. */
export type RouteSettings = {
  readonly match: Match
  /** The team that owns the API. */
  readonly team: string
  /** Why the route responds with 503: see `closed` of a definition. It then has no upstream. Null: it is open. */
  readonly closedBecause: string | null
  /** The ports of a gateway on which the route is served. Null: all. */
  readonly ports: readonly number[] | null
  /** The services that may call the route, on the mesh port. Null: it is served on the other ports. */
  readonly callers: readonly string[] | null
  /** Null: all requests go to `upstreamKey`. Otherwise `upstreamKey` is one of several. */
  readonly split: CompiledSplit | null
  readonly mirrors: readonly CompiledMirror[] | null
  /** Null: the timeouts of the upstream apply. */
  readonly timeouts: RouteTimeouts | null
  /** Largest request body in bytes. Null: no limit. */
  readonly bodyBytesMax: number | null
  /** Share of requests with access records. Null: the gateway's options decide. */
  readonly recordSample: number | null
  /** Whether requests without TLS are redirected to https. */
  readonly isHttpsOnly: boolean
  /** The Vary line for the header with which clients select a version of the API. Null if there is none. */
  readonly varyLine: string | null
  /** What to do with a request for another route whose path a target could read as this one's. */
  readonly ambiguousPaths: AmbiguousPaths
  /** Whether paths may have dot segments that stay within the route. Only for `match: prefix`. */
  readonly allowsDots: boolean
  /** The API's error settings, shared like `ownPlugins`. Null: those of Defaults apply. */
  readonly ownErrors: ApiErrors | null
  /** Rewrites other than a path prefix. Null for nearly all routes. */
  readonly rewrite: AddressRewrite | null
  /** Maps the client's path to the path for the target. Returns the same string if nothing changes. */
  readonly rewritePath: (path: string) => string
  /**
   * Maps a path in a response to the corresponding client path. `called`: the path of the client's request. Returns the same string if
   * the route does not replace a prefix.
   */
  readonly restorePath: (path: string, called: string) => string
}

/**
 * The plugin settings of an API and its route. Routes without their own settings share their API's object, and tables share it while
 * nothing changes.
 */
export type OwnPlugins = {
  readonly api: PluginsOrOff | undefined
  readonly route: PluginsOrOff | undefined
  /** The effective plugins without Defaults. Null if there are none. */
  readonly merged: PluginSet | null
  /** Whether Defaults do not apply here, because they were already applied to the API that calls this internal one. */
  readonly isInternal: boolean
  /** Plugins are set up for one team. */
  readonly team: string
  /** Those of the API and of all its routes, without Defaults. */
  readonly identityHeaders: IdentityHeaders
}

/** Kinds that affect routing. */
type RoutingKind = 'Defaults' | 'Api' | 'Upstream' | 'Listener' | 'Stream' | 'Plan'

/** A change to a definition of one of these kinds. */
export type RoutingChange =
  | { readonly op: 'put'; readonly definition: Extract<Definition, { kind: RoutingKind }> }
  | { readonly op: 'delete'; readonly kind: RoutingKind; readonly name: string }

/** An issue that involves other definitions. `path` begins at the definition: `spec.routes.0.upstream`. */
export type CompileIssue = Issue & { readonly kind: Kind; readonly name: string }

/** A definition that cannot be used here. Its last good version may stay active. */
export type QuarantinedDefinition = {
  readonly kind: Kind
  readonly name: string
  readonly reason: string
}

export type ExplainedCandidate = {
  readonly api: string
  readonly route: number
  readonly host: string
  readonly match: Match
  readonly path: string
  /** Why this candidate lost: `method POST is not GET`, `less specific: …`. Empty for the one that matched. */
  readonly reason: string
}

/** A stricter route that a target could read the path as, and what happens to such requests. */
export type StricterRoute = {
  readonly api: string
  readonly route: number
  readonly path: string
  readonly ambiguousPaths: AmbiguousPaths
}

/** Where a route's setting is configured. */
export type SettingSource = 'Defaults' | 'Api' | 'route'

/** A plugin, `errors` or `https` of a route, and where it comes from: `plugins.cors` from Defaults. */
export type ExplainedSetting = {
  readonly name: string
  /** If there are several, their options are merged. */
  readonly from: readonly SettingSource[]
  /** The plugin is disabled there. */
  readonly off?: true
}

/**
 * The decision for one request: the matching route, and why the next candidates lost, in the order in which they were
 * tried.
 */
export type Explanation = {
  readonly matched:
    | (ExplainedCandidate & {
        readonly upstream: string
        readonly targetPath: string
        /** The query for the target. Omitted if it is empty. */
        readonly targetQuery?: string
        /** Set if the target receives a different method than the client sent. */
        readonly targetMethod?: string
        readonly settings: readonly ExplainedSetting[]
        /** Set if the gateway responds in place of the target. */
        readonly response?: ExplainedResponse
        /** What plugins do with the request, one line each. */
        readonly notes?: readonly string[]
        /** Set if a target could interpret the path as belonging to this route. */
        readonly stricter?: StricterRoute
        /** The decision in the internal API or the service that receives the request next. */
        readonly next?: Explanation
      })
    | null
  readonly candidates: readonly ExplainedCandidate[]
  /** Set if the decision is that of a called service. */
  readonly call?: ExplainedCall
  /** An API that would match, but is not served on the public ports because it has `callers`. */
  readonly restricted?: { readonly api: string }
}

/** A call from one gateway group to the APIs with `callers` of another. */
export type ExplainedCall = {
  readonly from: string
  readonly to: string
  /** Why the call is refused. Omitted: it is allowed. */
  readonly refusal?: string
  /** The APIs whose `callers` the result depends on. */
  readonly apis: readonly string[]
}

/** A response that the gateway sends instead of the target. */
export type ExplainedResponse = {
  readonly plugin: string
  /** Omitted if it depends on the request. */
  readonly status?: number
}

/** A request to explain. Without `atMs` (milliseconds since 1970), time-dependent plugins are not evaluated. */
export type ExplainedRequest = RequestView & { readonly atMs?: number }

export type { Definition, DefinitionChange }

/** Reports one issue. `path` begins at the part that is being compiled. */
export type Report = (path: string, message: string) => void

/** What keeps the calls to a service with one replica. In each list, the first source that a request has decides. */
export type ServiceAffinity = {
  /** The headers and cookies with the id of a session that a replica has created. */
  readonly sessions: readonly KeySource[]
  /** The keys of `balance: hash`. Null: the client's address. */
  readonly hashOn: readonly (KeySource | null)[]
}
