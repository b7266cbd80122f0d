import { AsyncLocalStorage, AsyncResource } from 'node:async_hooks'
import { interceptStrayErrors } from '#shared/process/stray-errors.ts'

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
 * Returns a scope that belongs to no request: an exception in a callback is only reported. Entering it takes 40 ns, and entering a
 * new scope 550 ns, which costs a route with an API key and limits over a tenth of its throughput (test/bench/access.ts).
 */
export function sharedScope(report: PluginScope['report']): AsyncResource {
  return PLUGIN_SCOPE.run({ report, fail() {} }, () => new AsyncResource('plugin'))
}

/**
 * Keeps this thread alive when a callback of a plugin throws, or when a plugin leaves a rejection unhandled. Only the plugin's
 * request fails. Any other uncaught exception is a bug in the gateway, and still ends the thread. Returns a function that undoes this.
 */
export function containStrayErrors(): () => void {
  return interceptStrayErrors((error) => {
    const scope = PLUGIN_SCOPE.getStore()
    scope?.report(error)
    scope?.fail()
    return scope !== undefined
  })
}
