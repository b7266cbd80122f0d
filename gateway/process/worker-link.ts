import { ChangeQueue, type WorkerDetails } from '../config/change-queue.ts'
import type { UsageColumn } from '../callers/quotas/usage-columns.ts'
import type { WorkerStart, SupervisorCalls, WorkerCalls } from './worker-protocol.ts'
import { inNewThread, inThisThread, type RunningWorker } from './worker-start.ts'
import { type Remote, connectThread } from '../base/rpc.ts'

/** The pool's handlers for a worker. */
export type LinkHandler = Omit<SupervisorCalls, 'applied'> & {
  /** `isNewStep` is false if only the details of the applied step have changed. */
  readonly onApplied: (details: WorkerDetails, isNewStep: boolean) => void
  /** The thread has ended, for any reason. No call follows. */
  readonly onGone: (reason: string) => void
}

/** The supervisor's side of a worker. */
export class WorkerLink {
  readonly index: number
  /** Calls fail when the thread ends. */
  readonly calls: Remote<WorkerCalls>
  readonly changes = new ChangeQueue((change) => this.send('change', change))
  /** Whether the worker accepts connections. */
  isListening = false
  readonly #worker: RunningWorker

  constructor(start: WorkerStart, { onApplied, onGone, ...handler }: LinkHandler) {
    this.index = start.index
    this.#worker = (start.settings.workers === 1 ? inThisThread : inNewThread)(start, (reason) => {
      this.calls.$close()
      onGone(reason)
    })
    const applied: SupervisorCalls['applied'] = (step, details) => {
      if (step !== null) this.changes.confirm(step)
      onApplied(details, step !== null)
    }
    this.calls = connectThread(this.#worker.channel, { ...handler, applied })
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
}
