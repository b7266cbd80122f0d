// The options of a write when Defaults require rollouts, and how it waits for its turn.
import { setTimeout as sleep } from 'node:timers/promises'
import { COMPARED_STATUSES, parseStatuses } from '#shared/records/outcome.ts'
import type { ArgumentsOf, OptionSpecs, Terminal } from '#shared/registry/command.ts'
import { ApiProblem, UsageError } from './command/failures.ts'
import { printable } from './command/output.ts'

/** How long a command waits for the rollouts of others. @limit Rollouts */
const TURN_WAIT_MS_MAX = 3_600_000
const RETRY_MS_MIN = 250
const RETRY_MS_MAX = 5_000

/** Options of every command that changes the config. */
export const STAGING_OPTIONS = {
  rollout: {
    type: 'string',
    choices: ['none'],
    // The variable is meant for `apply`.
    isFlagOnly: true,
    describe: 'skip the steps that Defaults require; only for admins',
  },
  expect: {
    type: 'string',
    describe: 'in a rollout: statuses that the change is meant to cause, such as 401,429',
  },
  detach: { type: 'boolean', describe: 'return as soon as a rollout has started' },
} as const satisfies OptionSpecs

export type StagingArguments = Partial<Omit<ArgumentsOf<typeof STAGING_OPTIONS>, 'rollout'>> & {
  readonly rollout?: string | undefined
}

/** The query parameters for these options. Throws UsageError. */
export function readStagingQuery({ rollout, expect }: StagingArguments) {
  if (expect !== undefined && parseStatuses(expect) === null)
    throw new UsageError(`--expect must list some of ${COMPARED_STATUSES.join()}`)
  return { ...(rollout === 'none' && { rollout }), ...(expect !== undefined && { expect }) }
}

/** Repeats a write while the nodes ask it to wait for another rollout, and calls `onWait` each time. Throws as `write` does. */
export async function writeInTurn<T>(
  { terminal, onWait }: { readonly terminal: Terminal; readonly onWait?: () => void },
  write: () => Promise<T>,
): Promise<T> {
  const endMs = performance.now() + TURN_WAIT_MS_MAX
  let awaited = ''
  for (let pauseMs = RETRY_MS_MIN; ; pauseMs = Math.min(1.5 * pauseMs, RETRY_MS_MAX)) {
    try {
      return await write()
    } catch (error) {
      const shouldWait = error instanceof ApiProblem && error.document['shouldWait'] === true
      if (!shouldWait || performance.now() > endMs) throw error
      const id = printable(String(error.document['rollout']))
      if (id !== awaited)
        terminal.log(`waiting for rollout ${id} to end; no part of this write is in effect yet`)
      awaited = id
    }
    onWait?.()
    await sleep(pauseMs)
  }
}
