import { lazy } from '../../base/lazy.ts'
import { registered } from '../../registry/registry.ts'
import { findMember, type SpecMember } from '../spec-member.ts'
import type { HealthSpec } from './health.ts'
import type { RetriesSpec } from './retries.ts'

// No schemas here, so that gateways can load this file.

/** The options of each provider under `discover`, by name. Its extension adds them with `declare module`. */
export interface DiscoveryProviders {}

/** What nodes and gateways know about a provider without running it. Workers run it through the service `targetSources`. */
export type DiscoveryProvider<Options> = SpecMember<Options> & {
  /**
   * Returns the host that all targets are addresses of, and its path in the options, which may be empty. Null or omitted: they may be anywhere, so a token
   * with `targets` cannot use the provider.
   */
  host?(options: Options): { readonly name: string; readonly path: string } | null
  /**
   * Whether `hosts` of Secrets apply to the names of targets instead of their addresses. This is safe only if the author of a definition
   * cannot choose the address of a name. Default false.
   */
  hasTrustedNames?(options: Options): boolean
  /** The options that only decide when and for how long the source is queried. A change of them keeps the targets. */
  readonly timingOptions?: readonly string[]
  /** Why `discover.port` does not apply to it. Omitted: it does. */
  readonly portFault?: string
  /** Replace the usual defaults of an upstream. */
  readonly defaults?: {
    readonly balance?: 'latency'
    readonly health?: HealthSpec
    readonly retries?: RetriesSpec
    readonly keepAlive?: { readonly connectionsMax: number }
  }
}

/** The providers of all extensions, by name. */
export const discoveryProviders = lazy(
  (): ReadonlyMap<string, DiscoveryProvider<unknown>> =>
    new Map(
      registered().extensions.flatMap((each) =>
        Object.entries<DiscoveryProvider<unknown>>(each.discoveryProviders ?? {}),
      ),
    ),
)

/** Returns what the provider of `discover` changes about the defaults of an upstream. */
export function findProviderDefaults(
  discover: Readonly<Record<string, unknown>> | undefined,
): NonNullable<DiscoveryProvider<unknown>['defaults']> {
  return findMember(discoveryProviders(), discover)?.member.defaults ?? {}
}

/** Describes `discover` in a few words: the provider with its value, if that is a single name. */
export function formatDiscovery(discover: Readonly<Record<string, unknown>> | undefined): string {
  const found = findMember(discoveryProviders(), discover)
  return typeof found?.options === 'string'
    ? `${found.name} ${found.options}`
    : 'discovered targets'
}
