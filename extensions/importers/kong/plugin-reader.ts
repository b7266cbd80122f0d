import type { Callers } from './callers.ts'
import type { RouteDraft } from './draft.ts'
import type { Extras } from './extras.ts'
import type { Fields } from './read/fields.ts'
import type { KongConfig, KongPlugin } from './read/entities.ts'
import type { Remarks } from '../parts/remarks.ts'

/** Where a plugin runs, and what it may ask. */
export type PluginSite = {
  readonly plugin: KongPlugin
  readonly place: string
  /** Parameters that the path of the route has for templates. */
  readonly pathNames: ReadonlySet<string>
  /** The name of the count of each plugin that limits requests, by its place. */
  readonly buckets: ReadonlyMap<string, string>
  readonly callers: Callers
  readonly extras: Extras
  /** The trusted authorities of the file. */
  readonly authorities: KongConfig['authorities']
  readonly remarks: Remarks
}

/** Notes in the draft of a route what a plugin of Kong does. It reads every field that it knows, so that the others are found. */
export type PluginReader = (config: Fields, draft: RouteDraft, site: PluginSite) => void
