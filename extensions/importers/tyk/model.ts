import type { ApiSpec, RouteSpec } from '#shared/definitions/api.ts'
import type { UpstreamSpec } from '#shared/definitions/upstreams/upstream.ts'
import type { EndpointPath } from './routes/endpoint-path.ts'
import type { Field } from './field.ts'

// Classic and OpenAPI definitions express the same settings differently. Both are converted to these types.

export type Plugins = NonNullable<RouteSpec['plugins']>

/** An API of Tyk. */
export type TykApi = {
  /** The id that policies and keys use. */
  readonly id: string
  readonly name: string
  readonly listenPath: string
  readonly stripsListenPath: boolean
  /** Empty: every host. */
  readonly host: string
  /** The gateway groups that serve it. */
  readonly groups: readonly string[]
  readonly target: Target
  readonly login: Login
  /** Plugins that apply to the whole API, other than its authentication. */
  readonly plugins: Plugins
  /** Never empty. */
  readonly versions: readonly TykVersion[]
  /** Null: there are no versions to choose from. */
  readonly choice: VersionChoice | null
  /** Unsupported settings that may have restricted access. The API responds with 503. */
  readonly refusals: readonly string[]
}

export type Target = {
  readonly upstream: UpstreamSpec
  /** Prefixed to request paths. No trailing slash. */
  readonly path: string
}

export type Login =
  | { readonly type: 'none' }
  /** `plugins`: the login, and what belongs to it. */
  | {
      readonly type: 'login'
      readonly plugins: Plugins
      readonly policies: TokenPolicies | null
      /** The setting that makes Tyk issue the tokens. */
      readonly tokenServer?: Field
    }

/** Policies that tokens name. */
export type TokenPolicies = {
  readonly ids: readonly string[]
  /** Tokens with the same value of this claim are one caller. */
  readonly callerClaim: string
}

export type TykVersion = {
  /** Empty if there are no versions. */
  readonly name: string
  /** When it expires, in UTC. Null: never. */
  readonly endsAt: string | null
  /** Null: that of the API. */
  readonly target: Target | null
  readonly plugins: Plugins
  readonly endpoints: readonly Endpoint[]
}

/** How requests specify a version. */
export type VersionChoice = {
  readonly location: 'header' | 'query' | 'path'
  readonly key: string
  /** Empty: requests must specify one. */
  readonly defaultVersion: string
  /** Requests for unknown versions get the default. */
  readonly fallsBack: boolean
  /** Whether the version is removed before the request is forwarded. */
  readonly isStripped: boolean
}

/** What Tyk does on the path of one endpoint. */
export type Endpoint = {
  readonly path: EndpointPath
  /** Null: every method. */
  readonly method: string | null
  readonly field: Field
  readonly effect: Effect
}

export type Effect =
  | { readonly type: 'open' | 'allow' }
  /** An open endpoint overrides a block, unless that has a `cause`. `lost`: a setting that could not be converted. */
  | { readonly type: 'block'; readonly cause?: 'internal' | 'lost' }
  /** `isOpen`: Tyk responds before the login. */
  | { readonly type: 'reply'; readonly isOpen: boolean; readonly reply: ReplyOptions }
  | { readonly type: 'plugins'; readonly name: string; readonly plugins: Plugins }
  | { readonly type: 'rewrite'; readonly rewrites: readonly UrlRewrite[] }
  | { readonly type: 'method'; readonly method: string }
  | { readonly type: 'timeout'; readonly requestMs: number }
  | { readonly type: 'breaker'; readonly breaker: NonNullable<UpstreamSpec['breaker']> }

type ReplyOptions = Exclude<Plugins['reply'], false | undefined>

/** A new address for the target. */
export type UrlRewrite = {
  readonly rewrite: NonNullable<RouteSpec['rewrite']>
  /** Only requests with these headers and parameters. */
  readonly when: Pick<RouteSpec, 'headers' | 'query'>
  /** The address names another host. */
  readonly upstream: ApiSpec['upstream']
}
