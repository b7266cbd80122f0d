import { setTimeout as sleep } from 'node:timers/promises'
import { ROLLOUTS, type RolloutStatus } from '#shared/api/rollouts.ts'
import type { Terminal } from '#shared/registry/command.ts'
import { EXIT, toExitCode } from '#shared/registry/exit-codes.ts'
import type { ControlClient } from './client/control-client.ts'
import { ApiProblem, CommandFailure } from './command/failures.ts'
import { printable } from './command/output.ts'

const POLL_MS = 250
/** How long the nodes may be unavailable before the command stops following a rollout. */
const UNAVAILABLE_MS_MAX = 60_000

type Context = { readonly client: ControlClient; readonly terminal: Terminal }

/** Prints the progress of a rollout, and returns its status when it has ended. Throws if no node responds for a minute. */
export async function followRollout(
  { client, terminal }: Context,
  id: string,
): Promise<RolloutStatus> {
  let [step, reason, heardAtMs] = [0, 'starting', performance.now()]
  const follow = async (): Promise<RolloutStatus> => {
    for (; ; await sleep(POLL_MS)) {
      const status = await client.call(ROLLOUTS.getRollout, { params: { id } }).catch((error) => {
        if (!(error instanceof ApiProblem) || toExitCode(error) !== EXIT.unavailable) throw error
        if (performance.now() - heardAtMs < UNAVAILABLE_MS_MAX) return null
        const text = `${error.message}\nThe rollout continues. See: raftway rollout status ${id}`
        throw new CommandFailure(EXIT.unavailable, text)
      })
      if (status === null) continue
      if (status.step > step) terminal.log(`rollout ${id}: ${stepText(status)}`)
      ;[step, reason, heardAtMs] = [status.step, status.reason ?? '', performance.now()]
      if (status.state !== 'running') return status
    }
  }
  const ended = await terminal.progress.during(() => printable(reason), follow)
  terminal.log(endText(ended))
  return ended
}

function stepText({ step, steps, canaries, gateways }: RolloutStatus): string {
  return `step ${step} of ${steps.length}, on ${canaries.length} of ${gateways} gateways`
}

/** Describes how a rollout has ended. */
export function endText({ id, state, reason, revision }: RolloutStatus): string {
  const result = state === 'promoted' ? 'all gateways get the change' : 'the change is withdrawn'
  return printable(`rollout ${id} is ${state}: ${reason}; ${result} in revision ${revision}`)
}
