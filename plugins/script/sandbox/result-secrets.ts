import type { PlacedSecrets, Placeholders } from '../../../shared/process/placeholders.ts'
import type { ScriptOutput } from './changes.ts'
import type { ScriptCall } from './protocol.ts'
import { readOutput } from './read-output.ts'
import type { Outcome, ScriptBody, ScriptFault } from './sandbox.ts'

const NOTHING: ScriptOutput = {}

type Result = {
  readonly type: 'done'
  readonly output: string
  readonly body: ScriptBody
  readonly secrets: PlacedSecrets
}

/** Adds the values of the placeholders in a script's result. Only a request for a target may contain any. */
export function withSecrets(
  { output, body }: Extract<Outcome, { type: 'done' }>,
  { isForTarget }: Pick<ScriptCall, 'isForTarget'>,
  placeholders: Placeholders,
): Result | ScriptFault {
  const found = placeholders.findIn(typeof body === 'string' ? `${output} ${body}` : output)
  if (found.length === 0) return { type: 'done', output, body, secrets: [] }
  const { changes, reply, state } = readOutput(output) ?? NOTHING
  if (changes === undefined || reply !== undefined || !isForTarget) {
    const reason = 'the response contains a Secret, which clients must not receive'
    return { type: 'failed', reason, place: '' }
  }
  // These placeholders are not valid in the next call.
  const kept: unknown =
    state === undefined ? undefined : JSON.parse(placeholders.named(JSON.stringify(state)))
  const secrets = [...new Map(found)]
  return { type: 'done', output: JSON.stringify({ changes, state: kept }), body, secrets }
}
