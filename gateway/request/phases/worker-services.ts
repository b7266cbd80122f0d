import type { Config } from '#shared/definitions/config-watch.ts'
import { sharedScope } from './plugin-scope.ts'
import type { PluginService, PluginServices } from './plugin.ts'
import { type WorkerEvents, closed, serviceFailure } from './service.ts'

/** The supervisor, as a worker's services see it. */
export type SupervisorLink = {
  readonly worker: number
  readonly config: Config
  /** `shared` of each service, by the name of its plugin. */
  readonly shared: Readonly<Record<string, unknown>>
  readonly call: (plugin: string, name: string, ...args: readonly unknown[]) => Promise<unknown>
}

type RunningPart = {
  readonly part: WorkerEvents | undefined
  /** Runs code of the service. An exception is reported, also one in a callback. */
  readonly run: <T>(code: () => T) => T | undefined
  readonly report: (error: unknown) => void
}

/** The parts of plugins' services that run in one worker. */
export class WorkerServices {
  /** The services that plugins are compiled with. */
  readonly services: PluginServices
  readonly #byPlugin = new Map<string, RunningPart>()

  constructor(
    definitions: ReadonlyMap<string, PluginService>,
    common: Omit<PluginServices, 'service'>,
    { worker, config, shared, call }: SupervisorLink,
  ) {
    const parts = new Map<unknown, unknown>()
    this.services = {
      ...common,
      service: (definition) => {
        if (!parts.has(definition)) throw new Error('the service of this plugin has not started')
        return parts.get(definition) as never // Each definition has the part that it has created.
      },
    }
    for (const [plugin, definition] of definitions) {
      const report = (error: unknown): void => {
        common.workerMetrics.count('pluginFailures')
        common.warn(serviceFailure(plugin, error), 'a plugin threw an error')
      }
      const scope = sharedScope(report)
      const run: RunningPart['run'] = (code) => {
        try {
          return scope.runInAsyncScope(code)
        } catch (error) {
          report(error)
          return undefined
        }
      }
      const watch: Config['watch'] = (kinds, listener, options) =>
        config.watch(kinds, (change) => run(() => listener(change)), options)
      const link = {
        worker,
        config: { watch },
        shared: shared[plugin],
        call: call.bind(null, plugin),
      }
      const part = run(() => definition.inWorker(this.services, link))
      if (part !== undefined) parts.set(definition, part)
      this.#byPlugin.set(plugin, { part, run, report })
    }
  }

  onMessage(plugin: string, ...args: readonly unknown[]): void {
    const running = this.#byPlugin.get(plugin)
    running?.run(() => running.part?.onMessage?.(...(args as never[])))
  }

  /** Never rejects. */
  async close(): Promise<void> {
    const all = this.#byPlugin
      .values()
      .map(({ part, run, report }) => closed(run(() => part?.close?.())).catch(report))
    await Promise.all(all)
  }
}
