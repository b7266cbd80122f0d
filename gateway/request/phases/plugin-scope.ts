import { AsyncLocalStorage } from 'node:async_hooks'

/** The plugin and the request that the running code belongs to. */
export type PluginScope = {
  /** Logs and counts an exception. */
  readonly report: (error: unknown) => void
  /** Ends the request with an error, unless it has ended. */
  fail(): void
}

/** Timers, promises and I/O callbacks inherit the scope of the phase that scheduled them. */
export const PLUGIN_SCOPE = new AsyncLocalStorage<PluginScope>()

/**
 * Keeps this thread alive when a callback of a plugin throws, or when a plugin leaves a rejection unhandled. Only the plugin's
 * request fails. Any other uncaught exception is a bug in the gateway, and still ends the thread.
 */
export function containStrayErrors(): void {
  const onError = (error: unknown): void => {
    const scope = PLUGIN_SCOPE.getStore()
    if (scope === undefined) throw error
    scope.report(error)
    scope.fail()
  }
  process.on('uncaughtException', onError).on('unhandledRejection', onError)
}
