import type { Definition } from '#shared/definitions/kinds.ts'
import { RaftwayError } from '#shared/base/errors.ts'

/** Returns the definition if it is a running rollout. Throws DEFINITION_NOT_FOUND or ROLLOUT_ENDED. */
export function runningRollout(id: string, found: Definition | undefined) {
  if (found?.kind !== 'Rollout')
    throw new RaftwayError('DEFINITION_NOT_FOUND', `There is no rollout ${id}.`)
  if (found.spec.state === 'running') return found
  throw new RaftwayError('ROLLOUT_ENDED', `Rollout ${id} is already ${found.spec.state}.`)
}

/** The error for a write that must wait for a rollout. `subject` is followed by "rollout ID". With `mustYield`, the leader halts the rollout instead. */
export function underRollout(
  id: string,
  subject: string,
  { mustYield = false } = {},
): RaftwayError {
  const detail = `${subject} rollout ${id}. Wait for its end, or ask its author to run: raftway rollout abort ${id}`
  return new RaftwayError('ROLLOUT_RUNNING', detail, {
    extra: { rollout: id, ...(mustYield && { mustYield }) },
  })
}

/** Describes an event of a rollout for the history. */
export function rolloutMessage(id: string, event: string, detail: string | null): string {
  return `rollout ${id}: ${event}${detail === null ? '' : `: ${detail}`}`
}

/** Whether definitions of the kind only record the state of rollouts. */
export function isRolloutKind(kind: string): boolean {
  return kind === 'Rollout' || kind === 'StagedChange'
}
