import type { Callers } from './callers.ts'
import type { RouteDraft } from './draft.ts'
import type { Extras } from '../parts/extras.ts'
import type { Fields } from './read/fields.ts'
import type { KongConfig, KongPlugin } from './read/entities.ts'
import type { Remarks } from '../parts/remarks.ts'

/** The context in which a plugin runs. */
export type PluginSite = {
  readonly plugin: KongPlugin
  readonly place: string
  /** Parameters that the path of the route has for templates. */
  readonly pathNames: ReadonlySet<string>
  /** The bucket name of each rate-limiting plugin, by its location. */
  readonly buckets: ReadonlyMap<string, string>
  readonly callers: Callers
  readonly extras: Extras
  readonly config: KongConfig
  readonly remarks: Remarks
}

/**
 * Records the effect of a Kong plugin in a route's draft. It reads every field that it supports, so that unsupported ones can be detected.
 */
export type PluginReader = (config: Fields, draft: RouteDraft, site: PluginSite) => void
