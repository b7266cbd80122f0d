import { createHash, hash, type Hash } from 'node:crypto'
import { runToEnd } from '#shared/base/steps.ts'
import type { WriteRequest } from '../ports.ts'
import { operationText } from '../state-machine/command.ts'

/** Text that is hashed in one step. */
const HASHED_CHARS = 64 * 1024

/** SHA-256 of a request in hexadecimal. Two requests with the same fingerprint are the same write. */
export function computeFingerprint(request: WriteRequest): string {
  return runToEnd(fingerprintInSteps(request))
}

/** Like `computeFingerprint`, but yields after each definition. */
export function* fingerprintInSteps(request: WriteRequest): Generator<undefined, string> {
  const { action, ifConfigRevision, message, rollout } = request
  // Most requests are short, and one call hashes them faster.
  let sum: Hash | null = null
  let text = '{"action":'
  for (const piece of actionTexts(action)) {
    text += piece
    yield
    if (text.length < HASHED_CHARS) continue
    sum = (sum ?? createHash('sha256')).update(text)
    text = ''
  }
  text += `,${JSON.stringify({ ifConfigRevision, message, rollout }).slice(1)}`
  return sum === null ? hash('sha256', text, 'hex') : sum.update(text).digest('hex')
}

/**
 * The JSON of an action, in pieces. JSON omits the function of an edit. Definitions are canonical, and the other members
 * always come in the same order.
 */
function* actionTexts(action: WriteRequest['action']): Generator<string> {
  if (action.type === 'operations' && action.asked !== undefined) {
    yield JSON.stringify(action.asked)
  } else if (action.type === 'operations') {
    yield '{"type":"operations","operations":['
    for (const [at, each] of action.operations.entries())
      yield (at === 0 ? '' : ',') + operationText(each)
    yield ']}'
  } else if (action.type === 'replace') {
    yield '{"type":"replace","definitions":['
    for (const [at, each] of action.definitions.entries())
      yield (at === 0 ? '' : ',') + JSON.stringify(each)
    yield ']}'
  } else {
    // What a rollback keeps may have changed when it is repeated.
    yield JSON.stringify({ ...action, kept: undefined })
  }
}
