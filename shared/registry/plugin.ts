import type { PluginForm } from './form.ts'
import type { Unit } from '../schemas/model-counts.ts'
import type { QuotaSpec } from '../schemas/quota.ts'
import type { RateLimitSpec } from '../schemas/rate-limit.ts'
import type { z } from 'zod'
import type { Command } from './command.ts'
import type { ErrorCode, Issue } from '../base/errors.ts'
import type { Feature } from '../base/features.ts'

/** The groups of the built-in plugins, in the order of the console's catalog. */
export const PLUGIN_GROUPS: readonly string[] = [
  'Authentication',
  'Access control',
  'Limits',
  'Performance',
  'Transformation',
  'API lifecycle',
  'AI',
]

/**
 * When a plugin handles a request. `access`: before limits count it. Operators' plugins come last there. `processing`: limits, and
 * everything that reads or changes messages. `content`: it may respond in place of the upstream.
 */
export const PLUGIN_STAGES = ['access', 'processing', 'content'] as const

/** The values of `role`. */
export const PLUGIN_ROLES = ['authenticator', 'authentication', 'limiter'] as const

/** A plugin, as `definePlugin` returns it. Every process loads it, whether or not it runs the plugin. */
export type Plugin = PluginFacts & {
  /** The schema of its options. Default: it has none. */
  readonly options?: z.ZodType
  /** Options for the reference page and the console. */
  readonly example?: unknown
  readonly documents?: DocumentRules
  readonly form?: PluginForm
  /** Only workers call it, so only the gateway knows its type. */
  readonly setup?: (...args: never[]) => object
  readonly service?: object
  /**
   * Modules with the larger parts, which load only where they are needed. `options` exports `schema`, and may export `example`,
   * `form` and `documents`. The others export the member of their name.
   */
  readonly load?: Readonly<
    Partial<Record<'options' | 'setup' | 'service' | 'testCredentials', () => Promise<object>>>
  >
  readonly definition?: DefinitionRules
}

/** The members of a plugin that do not depend on the type of its options. */
export type PluginFacts = {
  /** Its name in definitions, in kebab-case. */
  readonly name: string
  /** One sentence for the reference page and the console. */
  readonly summary?: string
  /** Its heading in the console's catalog, such as `Access control`. Default: `Other`. */
  readonly group?: string
  /** The feature level that all members need before the plugin may be used. Default: the first level. */
  readonly since?: Feature
  /** The gateway's own error codes that it refuses requests with, in alphabetical order, for the reference page. */
  readonly codes?: readonly ErrorCode[]
  /** Commands, by their first word or their first two, as in an extension. */
  readonly commands?: Readonly<Record<string, () => Promise<readonly Command[]>>>
  /** Default: `access`. */
  readonly stage?: (typeof PLUGIN_STAGES)[number]
  /** Whether the plugin may refuse requests: never, or only with some options. Omitted: with any options. */
  readonly refuses?: false | ((options: unknown) => boolean)
  /**
   * `authenticator`: it identifies callers. `authentication`: it runs the authenticators of a route. `limiter`: it counts requests, and
   * waits for the body if another plugin has the phase `beforeLimits`. Only one plugin can have each of these two roles.
   */
  readonly role?: (typeof PLUGIN_ROLES)[number]
  /** It takes the role `authentication` or `limiter` on all routes. The built-in plugin with that role is removed, so definitions cannot use it. */
  readonly replacesBuiltIn?: true
  /** It also applies the limits of Consumers and Plans, so it runs on every route with authentication. The option that lists its own. */
  readonly ownLimits?: string
  /** In Defaults, it also applies to requests that match no route. */
  readonly appliesWithoutRoute?: true
  /** By code, in capitals: `LOGIN_FAILED`. `refuse(CODE)` returns the reply. */
  readonly errors?: Readonly<Record<string, PluginError>>
  /** Access record fields by name, in camelCase. `context.record()` sets them. */
  readonly fields?: Readonly<Record<string, PluginField>>
  /** By the name of their handle in `metrics`, which `setup` gets. */
  readonly metrics?: Readonly<Record<string, PluginMetric>>
  /** Options of `raftway gateway start`, by flag: `cache-disk-mib`. */
  readonly flags?: Readonly<Record<string, PluginFlag>>
  /**
   * Private cookies, by a name that starts with `raftway-`. Gateways remove them from the requests of all routes, so that no target,
   * template or script sees them. `privateCookie(context, NAME)` returns the value. A final `*` matches any rest of a name.
   */
  readonly cookies?: Readonly<Record<string, { readonly description: string }>>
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
      readonly backoff: { readonly base: string }
    }
  }
}

/** What a plugin's options mean for the rest of a definition. Each function gets the options, and paths are relative to them. */
export type DefinitionRules<Options = never> = {
  /** The definitions and servers that the options refer to. */
  readonly references?: (options: Options) => References
  /** The gateways of its APIs receive all definitions of these kinds: the Plans that allow their group, or kinds of extensions. */
  readonly kinds?: readonly string[]
  /** Whether a route with the plugin needs an upstream. Default: it does. */
  readonly needsUpstream?: (options: Options) => boolean
  /** Whether it admits only Consumers, so writes warn about an API in a group that has none. */
  readonly admitsOnlyConsumers?: (options: Options) => boolean
  /** How the requests of its routes are counted. */
  readonly limits?: (options: Options) => LimitRules
  /** For the role `authentication`: which credentials a request needs, and the Consumer of clients without any. */
  readonly login?: (options: Options) => LoginRules
  readonly impact?: ImpactRules<Options>
  /** Whether it admits only clients from known networks, which protects a route as authentication does. */
  readonly restrictsNetworks?: (options: Options) => boolean
  /**
   * The options without which it admits more requests, so that a write that removes one gets a warning. `audiences` is an option,
   * `deny.*` any item of a list or member of an object, and `missing=deny` an option with that value. Default: all options.
   */
  readonly restrictions?: (options: Options) => readonly string[]
  /** It authenticates the gateway to targets, so a route without protection would lend that credential to anyone. */
  readonly addsCredential?: true
  /** What it charges with `context.charge`. Limits and quotas may count these units only on routes with such a plugin. */
  readonly units?: readonly Unit[]
  /** It creates Consumers, so it needs nodes, and only a caller who may write Consumers may use it. */
  readonly createsConsumers?: ConsumerCreation<Options>
  /**
   * The request headers from which targets learn who calls. `set`: the plugin sets them. `verified`: clients send them, and the plugin
   * forwards them if they are valid. `schemes`: the same for schemes of Authorization. Every other route of the API removes them all from
   * the requests of clients, in every spelling.
   */
  readonly identityHeaders?: (options: Options) => {
    readonly set?: readonly string[]
    readonly verified?: readonly string[]
    readonly schemes?: readonly string[]
  }
  /** The error message if Defaults must not contain the plugin. */
  readonly notInDefaults?: string
  /** Selects the plugins of Defaults that its routes do not inherit. Those of the API and the route still apply. */
  readonly skipsDefaults?: (plugin: PluginFacts) => boolean
  /** The error message if it is used without a cluster: in files that a gateway reads itself, or in a store. */
  readonly needsNodes?: string
  /** The issuer of tokens that an API is, if it has the plugin. Other teams may refer to it only if that API is shared with them. */
  readonly issuerOf?: (api: ApiToCheck) => string | undefined
  /** Checks an API that has the plugin, or whose routes have it. Paths are relative to its spec. */
  readonly checkApi?: (api: ApiToCheck, report: (path: string, message: string) => void) => void
  /** Valid options that probably do not work as intended. The response to a write lists them. */
  readonly warnings?: (
    options: Options,
  ) => readonly { readonly path: string; readonly message: string }[]
  /** The regular expressions in the options. RE2 must accept them. */
  readonly regexes?: (
    options: Options,
  ) => readonly { readonly path: string; readonly regex: string }[]
  /**
   * The format of each option that contains a document or a file, by the name of the option. `text` also accepts a path, such as
   * `request.template`. Nodes validate a definition with such an option in another process, with limits on time and memory.
   */
  readonly formats?: Readonly<Record<string, OptionFormat>>
  /** Merges options with those inherited from Defaults or the Api. Default, or if it returns `own`: they replace them. */
  readonly merge?: (inherited: Options, own: Options) => unknown
  /** Options with a path that browsers return to. It must match a route of the same Api whose options are compatible. */
  readonly returnPaths?: {
    readonly options: readonly string[]
    readonly areCompatible: (a: Options, b: Options) => boolean
  }
  /**
   * The response that the plugin sends to every client at a time, or at all times if `atMs` is undefined. Null: requests may pass. A
   * route that always redirects forwards nothing, so no other spelling of its path needs a check.
   */
  readonly fixedResponse?: (
    options: Options,
    atMs?: number,
  ) => { readonly status?: number; readonly isRedirect?: boolean } | null
  /** Returns a line for `raftway explain`, or null. Also called for routes without the plugin, with undefined options. */
  readonly explain?: (options: Options, request: RequestToExplain) => string | null
}

/**
 * What the options of a plugin refer to. Nodes check it when a definition is written, and deliver it to the gateways of the API. Each
 * omitted member has its own default, whatever the other members are.
 */
export type References = {
  /** The Upstreams that it calls. Each must exist, and cannot be deleted while the plugin refers to it. */
  readonly upstreams?: readonly { readonly path: string; readonly upstream: string }[]
  /**
   * The URLs that it connects to, other than through Upstreams. The `targets` of a Team must allow them. Default: none for a built-in
   * plugin, and every URL in the options for an operator's.
   */
  readonly urls?: readonly { readonly path: string; readonly url: string | undefined }[]
  /** The issuers whose tokens it accepts. For one that an API of this cluster is, it connects to no URL with the same `path`. */
  readonly issuers?: readonly { readonly path: string; readonly url: string }[]
  /** The Secrets that it uses. Default: every `{secret: NAME}`, with no receiver. */
  readonly secrets?: readonly NamedSecret[]
  /** The Plans that it adds to those of a Consumer. Nodes accept the usage of their quotas from the gateways of the API. */
  readonly plans?: readonly string[]
  /** It reads `services.consumers`. `with-secrets`: also their HMAC secrets. Authenticators get the Consumers anyway. */
  readonly consumers?: 'without-secrets' | 'with-secrets'
}

/** How a plugin counts requests. Its rate limits or quotas are in the option `ownLimits`. */
type LimitRules = {
  readonly rateLimits?: readonly RateLimitSpec[] | undefined
  readonly quotas?: readonly QuotaSpec[] | undefined
  /** What one request counts against quotas. Default 1. */
  readonly requestCost?: number | undefined
  /** Requests to its routes count against no limit or quota. */
  readonly isExempt?: true
}

/** How a plugin creates Consumers, through a call of an extension. */
type ConsumerCreation<Options> = {
  readonly isEnabled: (options: Options) => boolean
  /** The start of their names, so that the token of a team does not prune them. */
  readonly namePrefix?: string
}

/**
 * `json`: the text of a JSON document, such as an API description. YAML text is converted before it is stored. `json-schema`: a JSON
 * Schema, which may be written as YAML or JSON text. `text`: a document in another language. `base64`: `{file: PATH}` stands for the
 * bytes of the file, and not for its text.
 */
export type OptionFormat = 'json' | 'json-schema' | 'text' | 'base64'

/** How a route combines its authenticators. */
export type LoginRules = {
  readonly require?: 'any' | 'all' | 'none' | undefined
  readonly anonymous?: string | undefined
}

/** What the preview of a change (`raftway diff --impact`) can tell from access records. Default: the decisions of the plugin are unknown. */
type ImpactRules<Options> = {
  /** It may refuse requests, but not to protect a route. So a route without it has lost no check. */
  readonly protects?: false
  /** All its refusals follow from its `limits` or `fixedResponse`. */
  readonly isPredictable?: true
  /** Whether it admits a client, if that depends only on its address. `isWithin` tests the address. Null: nodes cannot tell. */
  readonly admitsAddress?: (
    options: Options,
    isWithin: (networks: readonly string[]) => boolean,
  ) => boolean | null
  /** The same for the labels of the client's Consumer. */
  readonly admitsLabels?: (options: Options, labels: Readonly<Record<string, string>>) => boolean
  /** The same for the client's roles. */
  readonly admitsRoles?: (options: Options, hasRole: (role: string) => boolean) => boolean
  /** For an authenticator. `keys`: it accepts the API keys of Consumers. `claims`: its credentials may grant roles and Plans. */
  readonly credentials?: 'keys' | 'claims'
  /** For an authenticator that decides on every request, so that no other can replace it: whether it also identifies the client. */
  readonly identifies?: (options: Options) => boolean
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
  /** It signs contents that the options choose, and `sentTo` receives only the signature. The Secret must be the team's own. */
  readonly isSigningKey?: true
  /**
   * The recipient of the value: the route's targets, the requests that the plugin decides to make, a URL, or an Upstream. Omitted: it
   * stays in the gateway, and must be the team's own.
   */
  readonly sentTo?:
    | 'targets'
    | 'requests'
    | ({ readonly path: string } & (
        | { readonly url: string | undefined }
        | { readonly upstream: string }
      ))
}

/** An error that a plugin responds with. */
export type PluginError = {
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
  /** The `amount` is shown with `currency` of Defaults. */
  readonly isMoney?: boolean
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
type PluginFlag = { readonly description: string } & (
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

/** What nodes and the command line do with documents in the options of a plugin, such as the option `openapi`. */
export type DocumentRules = {
  /** Creates the check for the options with the format `json`, `json-schema` or `base64`. Called once per definition. */
  readonly createDocumentCheck?: () => DocumentCheck
  /** Removes what the plugin does not need from the JSON text of a document. Called if the definition is too large. May throw. */
  readonly shrinkDocument?: (text: string) => string
  /**
   * Like `shrinkDocument`, but always called, for each option with the format `json` or `text`. It gets the options as they were written.
   * Returns the new text and a description of what it keeps, or null to leave the text as it is. It must not change its own result.
   */
  readonly selectFromDocument?: (
    text: string,
    options: unknown,
  ) => { readonly text: string; readonly kept: string } | null
}

/** Returns the issues of one document, and adds tolerated flaws to `notes`. Yields often: the time without a pause is limited. */
export type DocumentCheck = (
  document: { readonly value: unknown; readonly isSchema: boolean; readonly options: unknown },
  notes: Issue[],
) => Generator<undefined, readonly Issue[]>
