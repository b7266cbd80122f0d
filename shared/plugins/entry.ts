import type { Command } from '../command/command.ts'
import type { PluginManifest } from './manifest.ts'

/**
 * When a plugin handles a request. `access`: before limits count it. Operators' plugins come last there. `processing`: limits, and
 * everything that reads or changes messages. `content`: it may respond in place of the upstream.
 */
export const PLUGIN_STAGES = ['access', 'processing', 'content'] as const

/** A plugin of this build. Gateways never load `declared`, because it needs the schemas. So the facts that they need at start are here. */
export type PluginEntry = {
  /** `options.ts`. Only nodes and the command line load it. Omitted: it has no options, and an upstream selects it for its protocol. */
  readonly declared?: () => Promise<object>
  /** `plugin.ts`. Only workers load it. */
  readonly code: () => Promise<object>
  /** `service.ts`. Workers and the supervisor load it. */
  readonly service?: () => Promise<object>
  readonly manifest?: PluginManifest
  /** The subcommands of `raftway NAME`. */
  readonly commands?: () => Promise<readonly Command[]>
  /** Default: `access`. */
  readonly stage?: (typeof PLUGIN_STAGES)[number]
  /** Whether the plugin may refuse requests: never, or only with some options. Omitted: with any options. */
  readonly refuses?: false | ((options: unknown) => boolean)
  /**
   * `authenticator`: it identifies callers. `authentication`: it runs the authenticators of a route. `limiter`: it counts requests, and
   * waits for the body if another plugin has the phase `beforeLimits`.
   */
  readonly role?: 'authenticator' | 'authentication' | 'limiter'
  /** It also applies the limits of Consumers and Plans, so it runs on every route with authentication. The option that lists its own. */
  readonly ownLimits?: string
  /** In Defaults, it also applies to requests that match no route. */
  readonly appliesWithoutRoute?: true
}
