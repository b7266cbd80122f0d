import type { BuiltInPlugins } from './generated/plugins.ts'

/**
 * The options of each plugin, by name. Add your own plugins to it.
 *
 * @example
 * declare module 'raftway/config' {
 *   interface PluginOptions {
 *     tenant: { header: string }
 *   }
 * }
 */
export interface PluginOptions extends BuiltInPlugins {}

/** `plugins` of a definition. `Off` is `false` where a plugin can be disabled. */
export type PluginSettings<Off> = {
  readonly [Name in keyof PluginOptions]?: PluginOptions[Name] | Off
}
