import type { BuiltInPlugins } from '../config/generated/plugins.ts'
import type { PluginOptions } from '../config/plugins.ts'

/** What every call accepts besides its `params`, `query`, `headers` and `body`. */
export type CallOptions = {
  /** Makes the call reject with the signal's reason. A write may still be applied. */
  readonly signal?: AbortSignal | undefined
  /** How long a node may work on the call, on top of the usual 30 seconds. Default: `timeoutMs` of the query. */
  readonly waitMs?: number | undefined
}

/** The plugins that a program has added to `PluginOptions` of `raftway/config`. */
export type CustomPlugins = {
  readonly [Name in Exclude<keyof PluginOptions, keyof BuiltInPlugins>]: PluginOptions[Name] | false
}
