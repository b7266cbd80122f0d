import type { GatewayOptions } from '#gateway/process/options.ts'
import type { ApiSpec } from '#shared/definitions/api.ts'
import type { DefinitionInput, Kind } from '#shared/definitions/kinds.ts'
import type { PluginSet } from '#shared/registry/schema.ts'
import type { AccessRecord } from '#shared/records/access-record.ts'
import type { RawResponse } from './messages.ts'
import type { TestTarget } from './target.ts'

/** The time at which the clock of a test gateway starts: 2026-01-01T00:00:00Z, in milliseconds since 1970. */
export const START_MS = Date.UTC(2026, 0, 1)

/** A definition, as in a file for `raftway apply`. */
export type Definition = DefinitionInput

/** The options of plugins by their names, as in `plugins` of an API. */
export type PluginOptions = PluginSet

/** What a test gateway starts with. */
export type TestSettings = {
  /** The plugins of the API `shop`, which sends all requests to the stand-in target. */
  readonly plugins?: PluginOptions
  /** Further fields of that API, such as `routes`. */
  readonly api?: Partial<ApiSpec>
  /** Further definitions, such as Consumers, Plans, Secrets and other APIs. */
  readonly definitions?: readonly Definition[]
  /**
   * Options of `raftway gateway start`, such as `{ network: { trustedProxies: ['127.0.0.1'] } }`. The flags of plugins are in
   * `pluginOptions`. Flags of built-in plugins that reserve memory or disk space default to their minimum.
   */
  readonly options?: GatewayOptions
  /** Replaces the clock that stands still. Use `Date.now` if another program checks or sets times. */
  readonly clock?: () => number
}

/** A gateway with one worker, in the thread of the test. `await using` stops it. */
export type TestGateway = AsyncDisposable & {
  /** Such as `http://127.0.0.1:40123`. */
  readonly url: string
  readonly port: number
  /** Null without the option `https`. */
  readonly httpsPort: number | null
  /** The stand-in target of the API `shop`. */
  readonly target: TestTarget
  /** The time that plugins see, in milliseconds since 1970. It starts at `START_MS`, and moves only when you set it. Timers are real. */
  nowMs: number
  /** The warnings so far, each with its `message`. An exception in a plugin causes one. */
  readonly warnings: readonly Readonly<Record<string, unknown>>[]
  /** The other log lines so far, each with its `level` and `message`. */
  readonly logs: readonly Readonly<Record<string, unknown>>[]
  /** Like the global `fetch`, for a path. It does not follow redirects. */
  fetch(path: string, init?: RequestInit): Promise<Response>
  /**
   * Sends a request exactly as it is written, on a connection of its own. `head` has the request line and any headers, separated by
   * CRLF. `Connection: close` is added, and `Host: shop.example` unless it has a host.
   */
  send(head: string, body?: string | Uint8Array): Promise<RawResponse>
  /** Sends `GET /` with these header lines, like `send`: `get('X-Tenant: a', 'X-Tenant: b')`. */
  get(...headers: readonly string[]): Promise<RawResponse>
  /** Creates or replaces definitions. The next request sees them. Throws if one is invalid, or if the gateway cannot use it. */
  apply(...definitions: readonly Definition[]): void
  /** Deletes a definition. */
  delete(kind: Kind, name: string): void
  /** Changes the options of these plugins in the API `shop`, and keeps its other plugins. Throws like `apply`. */
  configure(plugins: PluginOptions): void
  /** Returns the access records so far, with the fields of plugins. A request has one when its response is complete. */
  records(): readonly (AccessRecord & Readonly<Record<string, unknown>>)[]
  /** Returns the metrics of all plugins, by name and labels: `cache_requests_total{outcome="hit"}`. */
  metrics(): Readonly<Record<string, number>>
  /** Stops the gateway, the services of its plugins, and its target. Aborts requests after `drainMs`, by default at once. */
  stop(times?: { readonly drainMs?: number }): Promise<void>
}
