import type { DiscoveryProviders } from '#shared/definitions/upstreams/discovery-providers.ts'
import type { LookupResult } from './known-endpoints.ts'

/** A source that the gateway queries again and again. It backs off after failures. */
export type PolledSource = {
  readonly type: 'poll'
  /** Shortest time between two queries. It is the interval if findings have no longer TTL. */
  readonly intervalMsMin: number
  /** A failed connection causes a query, unless the last one is younger than this. Omitted: it causes none. */
  readonly refreshMsMin?: number
  /** How long the targets that still respond stay after the source has begun to find nothing. Default 0. */
  readonly keepMs?: number
  /** Never rejects: a failure is a `LookupResult`. */
  query(signal: AbortSignal): Promise<LookupResult>
}

/** A source that reports every change itself. */
export type WatchedSource = {
  readonly type: 'watch'
  /** Returns a function that stops the reports. */
  watch(onFinding: (finding: LookupResult) => void): () => void
  /** Set if the targets are the sidecars of the service `to`. `from` is the service of this gateway. */
  readonly meshCall?: {
    readonly from: string
    readonly to: string
    /** A request has ended with this error of the gateway, because no sidecar has responded. */
    onFailed(status: number): void
  }
}

/** Where the targets of one upstream come from. */
type TargetSource = PolledSource | WatchedSource

/** Creates the source for the options of a provider. `portDefault` is for targets without a port. It must not start anything. */
export type CreateSource<Options> = (options: Options, portDefault: number) => Promise<TargetSource>

/** The code of an extension's providers, by name. */
export type TargetSources = {
  readonly [Name in keyof DiscoveryProviders]?: CreateSource<DiscoveryProviders[Name]>
}

declare module '#shared/registry/extension.ts' {
  interface Services {
    /** In workers, for the `discoveryProviders` of the extension. */
    targetSources: TargetSources
  }
}
