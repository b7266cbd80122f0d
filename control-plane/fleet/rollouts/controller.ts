import { toDefinitionInput } from '#shared/definitions/kinds.ts'
import { describeError, isRaftwayError } from '#shared/base/errors.ts'
import type { Logger } from '#shared/base/logger.ts'
import { reconnectSpreadMs } from '#shared/protocols/watch-format.ts'
import type { Clock } from '../../base/clock.ts'
import type { ControlPlane, GatewayStatus, WriteRequest } from '../../ports.ts'
import { authorFault } from '../../base/rollout-author.ts'
import { rolloutMessage, runningRollout } from '../../base/running-rollout.ts'
import {
  isFleetComplete,
  nextStep,
  replaceCanaries,
  decideProgress,
  type RolloutDefinition,
} from './progress.ts'

const POLL_MS = 250
/** How long a canary may be disconnected before its rollout halts. @limit Rollouts */
const CANARY_ABSENT_MS_MAX = 10_000
/** How long a new leader waits for the gateways of a rollout, which may be recovering from an outage of the nodes. @limit Rollouts */
const FLEET_RETURN_MS_MAX = 120_000

export type RolloutControllerOptions = {
  readonly plane: Pick<ControlPlane, 'isLeader' | 'state' | 'node'>
  readonly gateways: { statuses(): readonly GatewayStatus[] }
  readonly groups: {
    settled(): Promise<void>
    readonly index: { groupsOf(key: string): readonly string[] }
  }
  readonly clock: Pick<Clock, 'every' | 'now'>
  readonly logger: Logger
}

/**
 * Advances, promotes and halts rollouts, on the leader. It needs only the replicated state and the latest reports of the gateways, so
 * a new leader continues where the last one stopped.
 */
export class RolloutController {
  readonly #options: RolloutControllerOptions
  readonly close: () => void
  /** By rollout: the consecutive checks that missed a canary. Unlike time, they do not pass while this node is frozen. */
  readonly #absences = new Map<string, number>()
  /** The rollouts whose gateways have all been connected since this node became the leader. */
  readonly #complete = new Set<string>()
  /** Consecutive checks as the leader. */
  #polls = 0
  #isWriting = false

  constructor(options: RolloutControllerOptions) {
    this.#options = options
    this.close = options.clock.every(POLL_MS, () => {
      this.#polls = options.plane.isLeader ? this.#polls + 1 : 0
      if (this.#polls === 0 || options.plane.state.view('StagedChange').count === 0) {
        this.#absences.clear()
        this.#complete.clear()
      } else if (!this.#isWriting) void this.#evaluate() // It handles its own errors.
    })
  }

  async #evaluate(): Promise<void> {
    const { plane, gateways, logger } = this.#options
    this.#isWriting = true
    for (const rollout of plane.state.view('Rollout')) {
      if (rollout.kind !== 'Rollout' || rollout.spec.state !== 'running') continue
      await this.#steer(rollout, gateways.statuses()).catch((error: unknown) =>
        logger.debug({ rollout: rollout.name, error: describeError(error) }, 'a step is retried'),
      )
    }
    this.#isWriting = false
  }

  async #steer(rollout: RolloutDefinition, statuses: readonly GatewayStatus[]): Promise<void> {
    const { name: id } = rollout
    const { plane, clock } = this.#options
    const access = {
      get: plane.state.get.bind(plane.state),
      listOf: () => plane.state.view('Revocation'),
    }
    const fault = authorFault(rollout, access, clock.now())
    if (fault !== null) return this.#end(rollout, 'halted', fault)
    const { type, reason } = decideProgress(rollout, statuses)
    if (type !== 'absent' && isFleetComplete(rollout.spec, statuses)) this.#complete.add(id)
    const isReturning = !this.#complete.has(id) && this.#polls * POLL_MS < FLEET_RETURN_MS_MAX
    if (isReturning && type !== 'halt' && type !== 'replace') return
    const polls = type === 'absent' ? (this.#absences.get(id) ?? 0) + 1 : 0
    this.#absences.set(id, polls)
    const patienceMs = CANARY_ABSENT_MS_MAX + reconnectSpreadMs(rollout.spec.gateways)
    if (type === 'halt' || polls * POLL_MS > patienceMs) return this.#end(rollout, 'halted', reason)
    if (type !== 'advance' && type !== 'replace') return
    const spec = (type === 'advance' ? nextStep : replaceCanaries)(rollout, statuses)
    if (spec === null) return this.#promote(rollout, reason)
    // After a restart of the whole cluster, the gateways may not have connected yet.
    const isUntested = type === 'advance' && spec.gateways === 0 && spec.groups.length > 0
    if (isUntested && this.#polls * POLL_MS < patienceMs) return
    const { step, canaries, gateways } = spec
    const message = rolloutMessage(id, `step ${step}`, `${canaries.length} of ${gateways} gateways`)
    await this.#write(rollout, message, {
      type: 'edit',
      kind: 'Rollout',
      name: id,
      asked: { step },
      change(found) {
        // A new leader may not have applied the last step when it made this decision.
        const current = runningRollout(id, found)
        return toDefinitionInput(
          current.revision === rollout.revision ? { ...current, spec } : current,
        )
      },
    })
  }

  async #promote(rollout: RolloutDefinition, reason: string): Promise<void> {
    try {
      await this.#end(rollout, 'promoted', reason)
    } catch (error) {
      if (!isRaftwayError(error, 'INVALID_DEFINITION', 'FORBIDDEN', 'DEFINITION_NOT_FOUND'))
        throw error
      const { path, message } = error.issues[0] ?? { path: '', message: error.message }
      await this.#end(rollout, 'halted', `the change is no longer valid: ${path} ${message}`)
    }
  }

  async #end(
    rollout: RolloutDefinition,
    state: 'promoted' | 'halted',
    reason: string,
  ): Promise<void> {
    const { name: id, spec } = rollout
    const message = rolloutMessage(id, state, state === 'halted' ? reason : spec.message)
    await this.#write(rollout, message, { type: 'end-rollout', id, state, reason })
    const level = state === 'halted' ? 'warn' : 'info'
    this.#options.logger[level]({ rollout: id, reason }, `a rollout is ${state}`)
  }

  async #write(
    { spec }: RolloutDefinition,
    message: string,
    action: WriteRequest['action'],
  ): Promise<void> {
    await this.#options.plane.node.write({
      key: null,
      author: spec.author,
      message,
      action,
      ifConfigRevision: null,
      dryRun: false,
    })
  }
}
