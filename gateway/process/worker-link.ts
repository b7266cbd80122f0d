import { configKey, nameOfText, type DefinitionName } from '../base/definition-text.ts'
import type { WorkerChange } from '../config/served-config.ts'
import type { UsageColumn } from '../callers/quotas/usage-columns.ts'
import type {
  AppliedConfig,
  WorkerStart,
  SupervisorCalls,
  WorkerCalls,
  WorkerDetails,
} from './worker-protocol.ts'
import { inNewThread, inThisThread, type RunningWorker } from './worker-start.ts'
import { type Remote, connectThread } from '../base/rpc.ts'

/** The pool's handlers for a worker. */
export type LinkHandler = Omit<SupervisorCalls, 'applied'> & {
  /** `isNewStep` is false if only the details of the applied step have changed. */
  readonly onApplied: (details: WorkerDetails, isNewStep: boolean) => void
  /** The thread has ended, for any reason. No call follows. */
  readonly onGone: (reason: string) => void
}

/** A config change whose texts may be UTF-8 lines in shared memory. */
export type WholePart = Omit<WorkerChange, 'puts'> & {
  readonly puts: WorkerChange['puts'] | Uint8Array
}

/**
 * The supervisor's side of a worker. Only one change is sent at a time, and changes that arrive meanwhile are merged. So a slow
 * worker gets one larger change instead of an endless queue.
 */
export class WorkerLink {
  readonly index: number
  /** Calls fail when the thread ends. */
  readonly calls: Remote<WorkerCalls>
  /** Whether the worker accepts connections. */
  isListening = false
  readonly #worker: RunningWorker
  /** The last confirmed config. Null before the first one. */
  #applied: AppliedConfig | null = null
  #firstStep = Infinity
  #isBusy = false
  #waiting: {
    to: AppliedConfig
    puts: Map<string, string>
    deletes: Map<string, DefinitionName>
    consumers: WorkerChange['consumers']
  } | null = null

  constructor(start: WorkerStart, { onApplied, onGone, ...handler }: LinkHandler) {
    this.index = start.index
    this.#worker = (start.settings.workers === 1 ? inThisThread : inNewThread)(start, (reason) => {
      this.calls.$close()
      onGone(reason)
    })
    const applied: SupervisorCalls['applied'] = (step, details) => {
      if (step !== null) this.#confirmed(step)
      onApplied(details, step !== null)
    }
    this.calls = connectThread(this.#worker.channel, { ...handler, applied })
  }

  get applied(): AppliedConfig | null {
    return this.#applied
  }

  /** The oldest step that the worker may still serve. Infinity before its first config. */
  get oldestStep(): number {
    return this.#applied?.step ?? this.#firstStep
  }

  /** Sends the complete config to a new worker, in parts. */
  sendConfig(parts: readonly WholePart[], to: AppliedConfig): void {
    this.#firstStep = Math.min(this.#firstStep, to.step)
    parts.forEach((part, at) => {
      const isPartial = at < parts.length - 1
      this.send('change', { to, isPartial, ...part })
    })
    this.#isBusy = true
  }

  /** Sends the changes of one step now, or after the worker has confirmed the previous one. */
  sendChange(change: WorkerChange, to: AppliedConfig): void {
    if (!this.#isBusy) {
      this.#isBusy = true
      this.#firstStep = Math.min(this.#firstStep, to.step)
      this.send('change', { to, isPartial: false, ...change })
      return
    }
    this.#waiting ??= { to, puts: new Map(), deletes: new Map(), consumers: null }
    const { puts, deletes } = this.#waiting
    this.#waiting.to = to
    this.#waiting.consumers = change.consumers ?? this.#waiting.consumers
    for (const name of change.deletes) {
      puts.delete(configKey(name))
      deletes.set(configKey(name), name)
    }
    for (const text of change.puts) {
      const name = nameOfText(text)
      if (name === null) continue
      deletes.delete(configKey(name))
      puts.set(configKey(name), text)
    }
  }

  /** Calls the worker without waiting for a result. Does nothing if the thread has ended. */
  send<Name extends keyof WorkerCalls>(name: Name, ...args: Parameters<WorkerCalls[Name]>): void {
    if (!this.calls.$closed) void this.calls.$callRaw({ method: name, args, event: true })
  }

  /** Sends the cluster's totals for the reported usage. */
  applyUsage(totals: readonly UsageColumn[], through: number): void {
    this.send('applyUsage', totals, through)
  }

  async terminate(): Promise<void> {
    await this.#worker.terminate()
  }

  #confirmed(step: AppliedConfig): void {
    this.#applied = step
    this.#isBusy = false
    const waiting = this.#waiting
    if (waiting === null) return
    this.#waiting = null
    const { to, puts, deletes, consumers } = waiting
    this.sendChange({ puts: [...puts.values()], deletes: [...deletes.values()], consumers }, to)
  }
}
