import type { RunningGateway } from '#gateway/main.ts'
import type { Terminal } from '#shared/registry/command.ts'
import { describeError } from '#shared/base/errors.ts'
import type { Logger } from '#shared/base/logger.ts'
import { makeDirectory } from '#shared/process/own-directory.ts'
import { VERSION } from '#shared/base/version.ts'
import { listenForReloads, type ReloadResult, type ReloadSocket } from './reload-socket.ts'
import { notifySystemd } from './run-until-stopped.ts'
import { startSuccessor, type Predecessor, type Successor } from './successor.ts'

type ReloaderParts = {
  readonly handover: RunningGateway['handover']
  readonly announceStop: RunningGateway['announceStop']
  /** Why this gateway can never be reloaded, with the remedy. */
  readonly refusal?: string | undefined
  readonly dataDir: string
  readonly env: Terminal['env']
  readonly logger: Logger
}

/** Replaces the process of a gateway when `raftway gateway reload` asks for it, as nginx upgrades its executable. */
export class Reloader {
  readonly #parts: ReloaderParts
  readonly #replaced = Promise.withResolvers<void>()
  readonly #stopping = new AbortController()
  #socket: ReloadSocket | null = null
  /** Steps that change files in the data directory run in order. Never rejects. */
  #tail: Promise<unknown> = Promise.resolve()

  constructor(parts: ReloaderParts) {
    this.#parts = parts
  }

  /** Resolves when a new process serves. This one must then stop. */
  get replaced(): Promise<void> {
    return this.#replaced.promise
  }

  /** Accepts reloads, and lets the previous process stop if there is one. Never rejects. */
  async open(predecessor: Predecessor | null): Promise<void> {
    await this.#listen()
    await predecessor?.report(null)
    void predecessor?.ended.then((pid) =>
      this.#enqueue(async () => {
        if (!this.#stopping.signal.aborted) await this.#parts.handover.collect(pid)
      }),
    )
  }

  /** Ends a reload in progress, and accepts no more. Never rejects. */
  async close(): Promise<void> {
    this.#stopping.abort()
    await this.#tail
    if (this.#parts.handover.isComplete) this.#socket?.close()
    else await this.#socket?.remove()
  }

  #enqueue<T>(step: () => Promise<T>): Promise<T> {
    const result = this.#tail.then(step)
    this.#tail = result
    return result
  }

  async #listen(): Promise<void> {
    const { dataDir, logger } = this.#parts
    this.#socket?.close()
    this.#socket = null
    try {
      await makeDirectory(dataDir, 0o700)
      this.#socket = await listenForReloads(dataDir, {
        reload: () => this.#enqueue(() => this.#reload()),
        drain: () =>
          this.#parts.announceStop().then(() => ({ ok: true, pid: process.pid, version: VERSION })),
      })
    } catch (error) {
      const text = 'this gateway cannot be reloaded, because it has no socket in its data directory'
      logger.info({ dataDir, reason: describeError(error) }, text)
    }
  }

  async #reload(): Promise<ReloadResult> {
    const { env, handover, logger } = this.#parts
    const refusal = this.#findRefusal()
    if (refusal !== null) return { ok: false, reason: refusal }
    logger.info({}, 'reloading')
    try {
      const successor = await startSuccessor(await handover.begin(), this.#stopping.signal)
      const { pid, version } = successor
      await notifySystemd(`--pid=${pid}`, env, logger)
      handover.complete()
      this.#watch(successor)
      logger.info({ successor: pid, version }, 'a new process has taken over')
      this.#replaced.resolve()
      return { ok: true, pid, version }
    } catch (error) {
      const reason = describeError(error)
      logger.error({ reason }, 'the reload failed; still serving')
      await handover.cancel()
      // The new process may have replaced the socket.
      await this.#listen()
      const effect = 'The old process keeps serving, and its log has the details'
      return { ok: false, reason: `the new process did not start: ${reason}. ${effect}` }
    }
  }

  #findRefusal(): string | null {
    if (this.#parts.handover.isComplete) return 'another reload has just replaced it. Try again'
    if (this.#stopping.signal.aborted) return 'it is stopping. Start it again'
    if (process.pid !== 1) return this.#parts.refusal ?? null
    return 'it is the first process of a container, which would end with it. Replace the container'
  }

  /** systemd cannot see the exit of this process's child. So this process fails in its place, and the service is restarted. */
  #watch({ child, pid }: Successor): void {
    const { env, logger } = this.#parts
    child.once('exit', (code, signal) => {
      if (code === 0) return
      logger.error({ successor: pid, code, signal }, 'the new process has failed')
      if (env['NOTIFY_SOCKET'] === undefined) return
      // It never rejects.
      void notifySystemd(`--pid=${process.pid}`, env, logger).then(() => process.exit(1))
    })
  }
}
