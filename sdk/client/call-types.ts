/** What every call accepts besides its `params`, `query`, `headers` and `body`. */
export type CallOptions = {
  /** Makes the call reject with the signal's reason. A write may still be applied. */
  readonly signal?: AbortSignal | undefined
  /** How long a node may work on the call, on top of the usual 30 seconds. Default: `timeoutMs` of the query. */
  readonly waitMs?: number | undefined
}

/**
 * The options of your own plugins, by name. Add to it, and definitions accept them.
 *
 * @example
 * declare module 'raftway/client' {
 *   interface CustomPlugins {
 *     tenant: { header: string } | false
 *   }
 * }
 */
export interface CustomPlugins {}
