import type { QuotaSpec } from '../definitions/consumers/quota.ts'
import type { RateLimitSpec } from '../definitions/consumers/rate-limit.ts'

/**
 * What every process must know about a plugin, whether or not it runs the plugin. `manifest.ts` in the plugin's folder exports it
 * as `manifest`. All threads and nodes load that file at start, so it must import no schemas and no gateway code.
 */
export type PluginManifest = {
  /** By code, in capitals: `LOGIN_FAILED`. `errorOf(manifest, CODE)` returns the reply. */
  readonly errors?: Readonly<Record<string, PluginError>>
  /** Access record fields by name, in camelCase. `context.record()` sets them. */
  readonly fields?: Readonly<Record<string, PluginField>>
  /** By the name of the handle that `services.metrics.of(manifest)` returns. */
  readonly metrics?: Readonly<Record<string, PluginMetric>>
  /** Options of `raftway gateway start`, by flag: `cache-disk-mib`. */
  readonly options?: Readonly<Record<string, PluginOption>>
  /**
   * Private cookies, by a name that starts with `raftway-`. Gateways remove them from the requests of all routes, so that no target,
   * template or script sees them. `privateCookie(context, NAME)` returns the value.
   */
  readonly cookies?: Readonly<Record<string, { readonly description: string }>>
  readonly definition?: DefinitionRules
  /** For a built-in plugin without options. An Upstream selects it with `NAME: true`, and it then runs for all requests to that Upstream. */
  readonly protocol?: UpstreamProtocol
}

/** An application protocol of targets, on top of HTTP. */
export type UpstreamProtocol = {
  /** Describes the option of the Upstream. */
  readonly description: string
  /**
   * The header in which targets return the id of a new session. The plugin keeps these sessions with their target. So it replaces `sticky`,
   * and an Upstream that has this header in `sticky` or `hashOn` selects it too.
   */
  readonly sessionHeader: string
  /** Replace the usual defaults of the Upstream. */
  readonly defaults: {
    readonly firstByteMs: number
    readonly hostHeader: 'client' | 'target'
    readonly retries: {
      readonly attempts: number
      readonly statuses: number[]
      readonly backoff: { readonly baseMs: number }
    }
  }
}

/** What a plugin's options mean for the rest of a definition. Each function gets the options, and paths are relative to them. */
export type DefinitionRules = {
  /** The Upstreams that the plugin calls. They must exist, and cannot be deleted while it references them. */
  readonly upstreams?: (
    options: never,
  ) => readonly { readonly path: string; readonly upstream: string }[]
  /** Other names that the plugin may use as Upstreams. Gateways receive those that exist. */
  readonly optionalUpstreams?: (options: never) => readonly string[]
  /**
   * The URLs that the plugin connects to, other than through Upstreams. The `targets` of a token must allow them. Default: none for a
   * built-in plugin, and every URL in the options for an operator's.
   */
  readonly targets?: (
    options: never,
  ) => readonly { readonly path: string; readonly url: string | undefined }[]
  /** Whether a route with the plugin needs an upstream. Default: it does. */
  readonly needsUpstream?: (options: never) => boolean
  /** The Secrets that the plugin uses. Default: every `{secret: NAME}`, with no receiver. */
  readonly secrets?: (options: never) => readonly NamedSecret[]
  /**
   * It reads `services.consumers`, so the gateways of its APIs must receive the Consumers. `with-secrets`: it also needs their HMAC
   * secrets. Plugins that authenticate clients get the Consumers anyway.
   */
  readonly consumers?: 'without-secrets' | 'with-secrets'
  /** Whether it admits only Consumers, so writes warn about an API in a group that has none. */
  readonly admitsOnlyConsumers?: (options: never) => boolean
  /** The gateways of its APIs receive all definitions of these kinds: the Plans that allow their group, or kinds of extensions. */
  readonly kinds?: readonly string[]
  /** The Plans that it may add to those of a Consumer. Nodes accept the usage of their quotas from the gateways of its APIs. */
  readonly assignsPlans?: (options: never) => readonly string[]
  /** The rate limits in its options, which are at the path `ownLimits` of its entry. */
  readonly rateLimits?: (options: never) => readonly RateLimitSpec[] | undefined
  /** The same for quotas. */
  readonly quotas?: (options: never) => readonly QuotaSpec[] | undefined
  /** Requests to its routes count against no limit or quota. */
  readonly exemptsFromLimits?: true
  /** Whether it lets clients without credentials pass, although the route has authenticators. */
  readonly admitsAnonymous?: (options: never) => boolean
  /** It admits only clients from known networks, which protects a route as authentication does. */
  readonly restrictsNetworks?: true
  /** It authenticates the gateway to targets, so a route without protection would lend that credential to anyone. */
  readonly addsCredential?: true
  /** Whether it redirects every request. Such a route forwards nothing, so no other spelling of its path needs a check. */
  readonly redirects?: (options: never) => boolean
  /** It sets `context.metering`, so limits and quotas on its routes may count tokens. */
  readonly countsTokens?: true
  /** It sets `context.access.queryCost`, so limits and quotas on its routes may count that. */
  readonly countsQueryCost?: true
  /**
   * It makes the leader write Consumers, so only a caller who may write all Consumers may use it. Their label `raftway.dev/managed-by`
   * is the name of the plugin.
   */
  readonly createsConsumers?: true
  /** It lets gateways create Consumers, with the labels and groups of their API, through a call of an extension. */
  readonly gatewayConsumers?: {
    /** The options that decide what such Consumers get, or null if it creates none. Only an admin may add or change them. */
    readonly grant: (options: never) => object | null
    /** The names of such Consumers start with it. A token with a scope does not prune them. */
    readonly namePrefix: string
    /** The error message for other callers. */
    readonly adminOnlyMessage: string
  }
  /** The Plans that strangers can get through it. Each must have `access`. */
  readonly offeredPlans?: (
    options: never,
  ) => readonly { readonly path: string; readonly plan: string }[]
  /** Whether it reads `ID_TOKEN` of the client's claims, so that a login on its routes must keep the token. */
  readonly needsIdToken?: (options: never) => boolean
  /**
   * The request headers from which targets learn who calls. `set`: the plugin sets them. `verified`: clients send them, and the plugin
   * forwards them if they are valid. `schemes`: the same for schemes of Authorization. Every other route of the API removes them all from
   * the requests of clients, in every spelling.
   */
  readonly identityHeaders?: (options: never) => {
    readonly set?: readonly string[]
    readonly verified?: readonly string[]
    readonly schemes?: readonly string[]
  }
  /** The error message if Defaults must not contain the plugin. */
  readonly notInDefaults?: string
  /** Checks an API that has the plugin, or whose routes have it. Paths are relative to its spec. */
  readonly checkApi?: (api: ApiToCheck, report: (path: string, message: string) => void) => void
  /** Valid options that probably do not work as intended. The response to a write lists them. */
  readonly warnings?: (
    options: never,
  ) => readonly { readonly path: string; readonly message: string }[]
  /** The regular expressions in the options. RE2 must accept them. */
  readonly regexes?: (
    options: never,
  ) => readonly { readonly path: string; readonly regex: string }[]
  /** The options that contain the text of a JSON document, such as an API description. YAML text is converted before it is stored. */
  readonly documentOptions?: readonly string[]
  /** The options that contain a JSON Schema. They may be written as YAML or JSON text. */
  readonly schemaOptions?: readonly string[]
  /** Merges options with those inherited from Defaults or the Api. Default, or if it returns `own`: they replace them. */
  readonly merge?: (inherited: never, own: never) => unknown
  /** Options with a path that browsers return to. It must match a route of the same Api whose options are compatible. */
  readonly returnPaths?: {
    readonly options: readonly string[]
    readonly areCompatible: (a: never, b: never) => boolean
  }
  /**
   * The response that the plugin sends to every client at a time, or at all times if `atMs` is undefined. Null: requests may pass.
   */
  readonly fixedResponse?: (options: never, atMs?: number) => { readonly status?: number } | null
  /** Returns a line for `raftway explain`, or null. Also called for routes without the plugin, with undefined options. */
  readonly explain?: (options: never, request: RequestToExplain) => string | null
}

/** The part of an API's spec that `checkApi` can read. `plugins` contains options by name, or false for a disabled plugin. */
export type ApiToCheck = {
  readonly internal?: boolean | undefined
  readonly plugins?: Readonly<Record<string, unknown>> | undefined
  readonly routes: readonly {
    readonly path: string
    readonly match?: string | undefined
    readonly plugins?: Readonly<Record<string, unknown>> | undefined
  }[]
}

/** A request that matched a route in `raftway explain`. */
export type RequestToExplain = {
  readonly header: (name: string) => string | undefined
  /** The plugins that the route's upstreams select for their protocol. */
  readonly upstreamPlugins: readonly string[]
  /** The options of the route's plugins, by name. */
  readonly plugins: Readonly<Record<string, unknown>>
}

/** A Secret in the options of a plugin. */
export type NamedSecret = {
  readonly path: string
  /** Undefined: the option is not set. */
  readonly secret: string | undefined
  /** Only nodes use the value, so gateways do not receive it. */
  readonly isForNodes?: true
  /** Anyone who sets the value can log in as any user, so a write of the Secret must not take over the references of others. */
  readonly signsLogins?: true
  /** The recipient of the value: the route's targets, a URL, or an Upstream. Omitted: it stays in the gateway, or is checked when sent. */
  readonly sentTo?:
    | 'targets'
    | ({ readonly path: string } & (
        | { readonly url: string | undefined }
        | { readonly upstream: string }
      ))
}

/** An error that a plugin responds with. */
type PluginError = {
  /** 400 to 599. */
  readonly status: number
  /** The message for clients. */
  readonly message: string
}

/** An access record field. Analytics can filter by every field, groups by text fields, and reports totals of numbers. */
export type PluginField = {
  /**
   * `count` is an integer, `amount` has nine decimals, and `millis` three. Numbers are never negative. An unset `count` or
   * `amount` is 0, and an unset `text` or `millis` is null.
   */
  readonly type: 'text' | 'count' | 'amount' | 'millis'
  /** For the reference page. */
  readonly description: string
  /** The label in the console, and in tables of totals. */
  readonly title?: string
  /**
   * How many distinct values a text field has. Analytics includes `low` fields in its rollups, and does not group by `unique` ones.
   * Databases use no dictionary for `high` and `unique`.
   */
  readonly cardinality?: 'low' | 'high' | 'unique'
  /** Totals cover the records in which the named field is set. Default: the field itself. */
  readonly totalWhere?: string
  /** The OpenTelemetry attribute. Default: `raftway.NAME`. */
  readonly otlp?: string
}

/** A metric on the gateway's status port. */
export type PluginMetric = {
  /** A histogram observes milliseconds, and is exported in seconds. */
  readonly type: 'counter' | 'histogram'
  /** Without the prefix `raftway_gateway_`. A counter ends in `_total`, and a histogram in `_seconds`. */
  readonly name: string
  readonly help: string
  /**
   * A list contains all values of a label. `text` accepts any short ASCII value without spaces; others become `other`. `route`
   * accepts a route id, adds the label `api`, and drops the series when the route is deleted. A metric with `text` or `route`
   * labels has a limited number of series, and is exported only with `--metrics full`.
   */
  readonly labels?: Readonly<Record<string, readonly string[] | 'text' | 'route'>>
}

/** An option of the gateway process. Without a default, its value is null or false. An integer's minimum defaults to 0. */
type PluginOption = { readonly description: string } & (
  | { readonly type: 'text'; readonly default?: string }
  | {
      readonly type: 'integer'
      readonly default?: number
      readonly min?: number
      readonly max?: number
    }
  | { readonly type: 'boolean' }
  /** A repeatable `KEY=VALUE`. Its value is an object. The error for a pair that `accepts` rejects shows the example. */
  | {
      readonly type: 'pairs'
      readonly accepts?: (key: string, value: string) => boolean
      readonly example?: string
    }
)
