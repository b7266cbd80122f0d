import { randomInt } from 'node:crypto'
import { describeError, RaftwayError } from '#shared/base/errors.ts'
import { makeCounterMemory, type CounterMemory } from '../callers/limits/counter-memory.ts'
import { releaseWorker } from '../callers/limits/counters.ts'
import type { TargetGuard } from '#shared/net/target-guard.ts'
import { urlSender } from '../request/forward/url-request.ts'
import type { PluginService } from '../request/phases/plugin.ts'
import {
  type SupervisorHost,
  type SupervisorPart,
  closed,
  serviceFailure,
} from '../request/phases/service.ts'

/** Returns the host for the service of a plugin. It may replace the functions that `SupervisorServices` provides. */
type HostOf = (
  plugin: string,
  provided: Pick<SupervisorHost, 'counters' | 'send' | 'whenApplied'>,
) => SupervisorHost

/** The parts of plugins' services that run in the supervisor. */
export class SupervisorServices {
  readonly #workers: number
  readonly #parts = new Map<string, { part: SupervisorPart; warn: SupervisorHost['warn'] }>()
  readonly #counters: CounterMemory[] = []
  readonly #waiting = new Set<() => void>()
  readonly #closed = new AbortController()
  #revision = 0

  constructor(workers: number) {
    this.#workers = workers
  }

  /** The data that each worker receives at startup, by plugin name. */
  get shared(): Readonly<Record<string, unknown>> {
    return Object.fromEntries([...this.#parts].map(([plugin, { part }]) => [plugin, part.shared]))
  }

  /** Starts the services in order. Throws PLUGIN_UNUSABLE if one of them throws. */
  async start(
    definitions: ReadonlyMap<string, PluginService>,
    guard: TargetGuard,
    hostOf: HostOf,
  ): Promise<void> {
    const send = urlSender(guard, this.#closed.signal)
    for (const [plugin, definition] of definitions) {
      const host = hostOf(plugin, {
        send,
        counters: (size) => this.#allocate(size),
        whenApplied: (revision, timeoutMs) => this.#whenApplied(revision, timeoutMs),
      })
      try {
        const part = (await definition.inSupervisor?.(host)) ?? {}
        // Workers get a clone. If that fails there, the error cannot name the plugin.
        structuredClone(part.shared)
        this.#parts.set(plugin, { part, warn: host.warn })
      } catch (error) {
        const detail = `the service of the plugin "${plugin}" cannot start: ${describeError(error)}`
        throw new RaftwayError('PLUGIN_UNUSABLE', detail, { cause: error })
      }
    }
  }

  /** Runs a worker's call. Rejects if the function is missing or throws. */
  async call(plugin: string, name: string, ...args: readonly unknown[]): Promise<unknown> {
    const run = this.#parts.get(plugin)?.part.calls?.[name]
    if (run === undefined) throw new Error(`the service of "${plugin}" has no call "${name}"`)
    return run(...(args as never[]))
  }

  /** All workers serve this revision. */
  onApplied(revision: number): void {
    this.#revision = revision
    for (const check of this.#waiting) check()
  }

  onWorkerExit(worker: number): void {
    for (const memory of this.#counters) releaseWorker(memory, worker, this.#workers + 1)
    // Never rejects.
    void this.#notify((part) => part.onWorkerExit?.(worker))
  }

  /** Never rejects. */
  onReload(): Promise<void> {
    return this.#notify((part) => closed(part.onReload?.()))
  }

  /** Never rejects. */
  async close(): Promise<void> {
    await this.#notify((part) => closed(part.close?.()))
    this.#closed.abort()
  }

  async #notify(event: (part: SupervisorPart) => Promise<void> | void): Promise<void> {
    const all = [...this.#parts].map(async ([plugin, { part, warn }]) => {
      try {
        await event(part)
      } catch (error) {
        warn(serviceFailure(plugin, error), 'a plugin threw an error')
      }
    })
    await Promise.all(all)
  }

  #allocate(size: number): CounterMemory {
    const seed = [randomInt(2 ** 32), randomInt(2 ** 32)] as const
    const memory = makeCounterMemory(size, this.#workers + 1, seed)
    this.#counters.push(memory)
    return memory
  }

  async #whenApplied(revision: number, timeoutMs: number): Promise<boolean> {
    const { promise, resolve } = Promise.withResolvers<boolean>()
    const check = (): void => void (this.#revision >= revision && resolve(true))
    const timer = setTimeout(resolve, timeoutMs, false)
    this.#waiting.add(check)
    check()
    const isApplied = await promise
    clearTimeout(timer)
    this.#waiting.delete(check)
    return isApplied
  }
}
