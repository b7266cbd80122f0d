import { sumTraffic, type MeasuredTraffic } from '#shared/protocols/rollout-protocol.ts'
import type { GatewayReport } from '#shared/protocols/watch-protocol.ts'
import { configKey } from '../base/definition-text.ts'
import type { Canary } from './canary.ts'
import type { WorkerDetails } from './change-queue.ts'
import type { MeasuredStep, RolloutEnd } from '../base/metrics/recent-traffic.ts'

/** How long a canary keeps the change while no node can tell it to withdraw it. @limit Rollouts */
const CANARY_ALONE_MS_MAX = 15_000
/** After a new connection, the end of the rollout may still be on its way. */
const CATCH_UP_MS = 1_000
const MEASURE_MS_MIN = 200
const MEASURE_MS_MAX = 1_000
const FAULT_CHARS_MAX = 1_000

/** What a rollout needs from all workers of a gateway. */
export type MeasuredWorkers = {
  /** How often a worker has crashed or hung. */
  readonly restarts: number
  readonly details: WorkerDetails
  /** Starts the step if it is new. Null if a worker does not respond in time. */
  measure(step: MeasuredStep): Promise<MeasuredTraffic | null>
  resume(end: RolloutEnd): void
}

type Dependencies = {
  readonly canary: Canary
  readonly workers: MeasuredWorkers
  /** `report` has changed. */
  readonly onReport: () => void
  /** `Canary.isSuspended` has changed. */
  readonly onSuspension: () => void
}

/** Measures this gateway's traffic during a rollout, on either side. Runs no timer at other times. */
export class RolloutReporter {
  /** Undefined without a rollout, and until the first measurement. */
  report: GatewayReport['rollout']
  readonly #dependencies: Dependencies
  #measuring: NodeJS.Timeout | undefined
  #suspending: NodeJS.Timeout | undefined
  #rollout: Canary['rollout'] = null
  #restartsBefore = 0
  #attempt = 0

  constructor(dependencies: Dependencies) {
    this.#dependencies = dependencies
  }

  /** Runs `proceed`, which sends a step to the workers. The traffic of the old and the new config stays apart. `end` applies if the step ends a rollout. */
  around(proceed: () => void, end: RolloutEnd = 'withdrawn'): void {
    const { canary, workers } = this.#dependencies
    const [before, { rollout }] = [this.#rollout, canary]
    this.#rollout = rollout
    if (rollout === before) return proceed()
    clearInterval(this.#measuring)
    if (rollout === null) {
      proceed()
      this.report = undefined
      return workers.resume(end)
    }
    const { name: id, spec } = rollout
    const currentStep = () => ({ id, step: spec.step, attempt: this.#attempt, apis: spec.apis })
    const isChosen = ({ instance }: { readonly instance: string }) => instance === canary.instance
    const isStable = !spec.canaries.some(isChosen)
    if (id !== before?.name || !before.spec.canaries.some(isChosen)) {
      this.#restartsBefore = workers.restarts
      // A gateway that replaces a canary has served the stable config for a part of the step.
      if (!isStable) this.#attempt++
    }
    // Starts the step. It never rejects.
    void workers.measure(currentStep())
    proceed()
    // All reports of a large fleet reach every node.
    const usualMs = Math.min(spec.bakeMs / 4, MEASURE_MS_MAX)
    const everyMs = Math.max(MEASURE_MS_MIN, usualMs, spec.gateways)
    const measure = async (): Promise<void> => {
      const step = currentStep()
      // A worker that hangs must not hold back the report of a fault.
      const measured =
        (await workers.measure(step)) ??
        (this.#fault() === null ? null : { now: sumTraffic([]), past: sumTraffic([]) })
      if (this.#rollout !== rollout || step.attempt !== this.#attempt || measured === null) return
      // The requests of a suspended canary say nothing about the change.
      if (!canary.isSuspended)
        this.report = { id, step: step.step, isStable, fault: this.#fault(), ...measured }
      this.#dependencies.onReport()
    }
    this.#measuring = setInterval(() => void measure(), everyMs).unref()
  }

  /**
   * A canary without a node returns to the stable side, because its rollout may have been halted. When a node is back, both
   * sides measure the step from its start.
   */
  connectionChanged(isConnected: boolean): void {
    const { canary, onSuspension } = this.#dependencies
    clearTimeout(this.#suspending)
    if (isConnected ? !canary.isSuspended : canary.rollout === null) return
    const suspend = (): void => {
      canary.isSuspended = !isConnected
      this.report = undefined
      this.#attempt++
      onSuspension()
    }
    this.#suspending = setTimeout(suspend, isConnected ? CATCH_UP_MS : CANARY_ALONE_MS_MAX).unref()
  }

  close(): void {
    clearInterval(this.#measuring)
    clearTimeout(this.#suspending)
  }

  #fault(): string | null {
    const { canary, workers } = this.#dependencies
    const refused = workers.details.quarantined.find((each) => canary.has(each))
    const fault = refused ? `quarantined ${configKey(refused)}: ${refused.reason}` : canary.refusal
    if (fault !== null) return fault.slice(0, FAULT_CHARS_MAX)
    return workers.restarts > this.#restartsBefore ? 'lost a worker in a crash or a hang' : null
  }
}
