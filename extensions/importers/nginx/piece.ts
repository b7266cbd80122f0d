import type { RouteSpec } from '#shared/definitions/api.ts'
import type { PluginSet } from '#shared/registry/schema.ts'
import type { WithLocation } from '../source.ts'
import type { Address } from './address.ts'
import type { Placement } from './paths/placement.ts'
import type { Context } from './protection.ts'
import type { NamedUpstream } from './upstreams.ts'
import type { Location } from './paths/locations.ts'
import type { Scope } from './read/scope.ts'

/** What a route does with its requests. */
export type Piece = WithLocation & {
  readonly rewrite?: RouteSpec['rewrite']
  readonly plugins?: PluginSet
  readonly upstream?: NamedUpstream
  /** `https`: to the same address over TLS. `closed`: unsupported. `missing`: 404 because nothing serves the path. */
  readonly special?: 'https' | 'closed' | 'missing'
  /** The location is dropped, because its content handler has no equivalent. */
  readonly isUnserved?: true
  /** Routes for a second routing step, applied to the URL that `rewrite` produces. */
  readonly nested?: readonly Placement<Piece>[]
}

/** Returns the location of a path, or of a name with `@`. */
export type FindLocation = (path: string) => Location | undefined

/** Finds what serves an address after `rewrite … last`, `try_files` or `error_page`. */
export type Search = {
  readonly location: (name: string, address: Address | null, place: string) => Piece
  readonly again: (address: Address, place: string) => Piece
  readonly find: FindLocation
  readonly locations: readonly Location[]
  /** Whether `auth_request` calls the location with this scope. */
  readonly isAuthService: (scope: Scope) => boolean
}

export type Server = Context & {
  readonly search: Search
  /** The requests come from a `rewrite`, through an internal API. */
  readonly isRewritten: boolean
}
