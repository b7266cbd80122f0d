import { ChangeQueue, type Change, type WorkerDetails } from '../config/change-queue.ts'
import type { UsageColumn } from '../callers/quotas/usage-columns.ts'
import type { WorkerStart, SupervisorCalls, WorkerCalls } from './worker-protocol.ts'
import { inNewThread, inThisThread, type RunningWorker } from './worker-start.ts'
import { type Remote, connectThread } from '../base/rpc.ts'

/** A worker hangs if it misses this many polls in a row. Polls are counted instead of time, so a suspended machine loses no worker. */
const MISSED_POLLS_MAX = 3
/** The same while it starts or applies a config. */
const MISSED_POLLS_APPLYING_MAX = 12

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
  readonly changes = new ChangeQueue((change) => this.#sendChange(change))
  /** In milliseconds since 1970. */
  readonly startedAtMs = Date.now()
  /** Whether the worker accepts connections. */
  isListening = false
  /** Why the supervisor is ending the worker, unless the gateway stops. */
  endedFor: 'hang' | 'port' | null = null
  readonly #worker: RunningWorker
  #ping: Promise<boolean> | null = null
  #missedPolls = 0
  /** The worker has received the change that it has yet to confirm. Otherwise it may have hung before. */
  #hasChange = false

  constructor(start: WorkerStart, { onApplied, onGone, ...handler }: LinkHandler) {
    this.index = start.index
    this.#worker = (start.settings.workers === 1 ? inThisThread : inNewThread)(start, (reason) => {
      this.calls.$close()
      onGone(this.endedFor === 'hang' ? 'it did not respond' : reason)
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

  get isApplying(): boolean {
    return !this.isListening || (this.changes.isBusy && this.#hasChange)
  }

  get isLate(): boolean {
    return this.endedFor !== null || this.#missedPolls >= MISSED_POLLS_MAX
  }

  /** Whether the thread hangs and does not end, as in a blocking system call. Its sockets still get connections. */
  get isStuck(): boolean {
    return this.endedFor === 'hang' && this.#missedPolls >= MISSED_POLLS_MAX
  }

  /** Resolves when the worker responds, and rejects if it ends. At most one call is in flight. */
  ping(): Promise<boolean> {
    return (this.#ping ??= this.calls.ping().then(() => {
      this.#ping = null
      this.#missedPolls = 0
      return true
    }))
  }

  /** Call it regularly. Ends a worker that hangs, and then returns true once. */
  poll(): boolean {
    if (this.#ping !== null) this.#missedPolls += 1
    this.ping().catch(() => {})
    const missedMax = this.isApplying ? MISSED_POLLS_APPLYING_MAX : MISSED_POLLS_MAX
    if (this.#missedPolls < missedMax || this.endedFor !== null) return false
    this.endedFor = 'hang'
    this.#missedPolls = 0
    // It never rejects.
    void this.terminate()
    return true
  }

  #sendChange(change: Change): void {
    this.#hasChange = false
    this.ping().then(
      () => (this.#hasChange = true),
      () => {},
    )
    this.send('change', change)
  }

  /** Sends the cluster's totals for the reported usage. */
  applyUsage(totals: readonly UsageColumn[], through: number): void {
    this.send('applyUsage', totals, through)
  }

  async terminate(): Promise<void> {
    await this.#worker.terminate()
  }
}
