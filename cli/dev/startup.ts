import { execFile } from 'node:child_process'
import { readdir, readFile } from 'node:fs/promises'
import { setTimeout as pause } from 'node:timers/promises'
import { promisify } from 'node:util'
import { EXIT } from '#shared/registry/exit-codes.ts'
import { ApiProblem, CommandFailure } from '../command/failures.ts'
import type { DevChild } from './child.ts'

/** The limits of one step. Time spent waiting for a processor counts towards none of them, so a busy machine only slows the start. */
const LIMITS = {
  sampleMs: 500,
  /** Time in which no process had anything to do. */
  idleMsMax: 60_000,
  /** Processor time of one process. This catches an endless loop: a start needs a few seconds. */
  processorMsMax: 120_000,
}
const POLL_MS = 50
/** The unit of times in /proc: see proc_pid_stat(5). */
const TICK_MS = 10

type Activity = { readonly isRunnable: boolean; readonly processorMs: number }

/** Runs the steps of a start, and waits for each as long as the processes make progress. */
export class Startup {
  readonly #children: readonly DevChild[]
  readonly #stop: AbortSignal
  readonly #limits: typeof LIMITS
  #startedMs = performance.now()
  #goal = 'the processes have started'

  constructor(children: readonly DevChild[], stop: AbortSignal, limits = LIMITS) {
    this.#children = children
    this.#stop = stop
    this.#limits = limits
  }

  /** Begins another start. */
  reset(): void {
    this.#startedMs = performance.now()
  }

  /** Time since the start, for people. */
  get elapsed(): string {
    return `${Math.round((performance.now() - this.#startedMs) / 1_000)} s`
  }

  /** What the current step waits for. */
  get goal(): string {
    return this.#goal
  }

  /**
   * Repeats `attempt` while it returns null or the cluster is unavailable. Throws a CommandFailure if a process ends or is stuck,
   * or if the start is stopped.
   */
  async until<T>(goal: string, attempt: () => Promise<T | null>): Promise<T> {
    this.#goal = goal
    const step = new AbortController()
    try {
      return await Promise.race([repeat(attempt, step.signal), this.#monitor(step.signal)])
    } finally {
      step.abort()
    }
  }

  async #monitor(signal: AbortSignal): Promise<never> {
    const { sampleMs, idleMsMax, processorMsMax } = this.#limits
    let idleMs = 0
    while (idleMs < idleMsMax) {
      await pause(sampleMs, null, { signal })
      if (this.#stop.aborted) throw new CommandFailure(EXIT.ok, 'stopped during startup')
      let isIdle = true
      for (const child of this.#children) {
        if (!child.isRunning) throw await childFailure(child, await child.ended)
        // The process may just have ended, or the system may have neither /proc nor ps.
        const activity = await readActivity(child.pid).catch(() => null)
        if (activity === null) continue
        if (activity.processorMs > processorMsMax)
          throw await childFailure(child, `used over ${processorMsMax / 1_000} s of processor time`)
        if (activity.isRunnable) isIdle = false
      }
      if (isIdle) idleMs += sampleMs
    }
    const logs = this.#children.map(({ logFile }) => `\n  ${logFile}`).join('')
    const text = `no progress for ${idleMsMax / 1_000} s while waiting until ${this.#goal}. Check the logs:${logs}`
    throw new CommandFailure(EXIT.unavailable, text)
  }
}

async function repeat<T>(attempt: () => Promise<T | null>, signal: AbortSignal): Promise<T> {
  for (;;) {
    try {
      const result = await attempt()
      if (result !== null) return result
    } catch (error) {
      // On a busy machine, calls time out and leaders change. Status 0 means no response.
      if (!(error instanceof ApiProblem && [0, 503, 504].includes(error.status))) throw error
    }
    await pause(POLL_MS, null, { signal })
  }
}

async function childFailure(child: DevChild, what: string): Promise<CommandFailure> {
  const text = `${child.name} ${what} during startup; its log (${child.logFile}) ends with:\n${await child.logTail()}`
  return new CommandFailure(EXIT.error, text)
}

/** A process is runnable if one of its threads is running or waiting for a processor. */
async function readActivity(pid: number): Promise<Activity> {
  if (process.platform !== 'linux') {
    const args = ['-o', 'state=', '-o', 'time=', '-p', String(pid)]
    const { stdout } = await promisify(execFile)('ps', args)
    const [state = '', time = ''] = stdout.trim().split(/\s+/)
    const seconds = time.split(':').reduce((sum, part) => 60 * sum + Number(part), 0)
    return { isRunnable: state.startsWith('R'), processorMs: 1_000 * seconds }
  }
  const ids = await readdir(`/proc/${pid}/task`)
  const threads = await Promise.all(ids.map((id) => readStat(`/proc/${pid}/task/${id}/stat`)))
  const [user, system] = (await readStat(`/proc/${pid}/stat`)).slice(11)
  return {
    isRunnable: threads.some(([state]) => state === 'R'),
    processorMs: TICK_MS * (Number(user) + Number(system)),
  }
}

/** Returns the fields after `PID (NAME)`. NAME may contain spaces and brackets. */
async function readStat(file: string): Promise<readonly string[]> {
  const text = await readFile(file, 'utf8')
  return text.slice(text.lastIndexOf(')') + 2).split(' ')
}
