import { createHmac, hash } from 'node:crypto'
import { confirmedMessage, type Risk } from '#shared/definitions/risks.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import { mapInSteps } from '#shared/base/steps.ts'
import { isSelfService } from '#shared/definitions/changes.ts'
import { writerOf } from '#shared/definitions/kinds.ts'
import { withoutManaged } from '#shared/definitions/managed.ts'
import type { WriteCommand } from '../ports.ts'
import { isExempt, isUndo } from './exemptions.ts'
import { serializeContent } from './expand.ts'
import { runCheck, type AdmissionRule, type ProposedWrite } from './rule.ts'

const DIGEST_CHARS = 16

/**
 * Runs the phase `risks`, and returns the command with what the history records about it. Throws CONFIRMATION_NEEDED with all risks,
 * unless the request has their digest. `secret` is its key, so that nobody can guess a credential from a digest.
 */
export function* confirmRisks(
  rules: readonly AdmissionRule[],
  write: ProposedWrite,
  command: WriteCommand,
  secret: string,
): Generator<undefined, WriteCommand> {
  const { request } = write
  if (isUndo(request.action)) return { ...command, mark: 'undo' }
  if (isExempt(write) || isSelfService(request)) return command
  const risks: Risk[] = []
  for (const { risks: check } of rules) if (check) risks.push(...(yield* runCheck(check, write)))
  if (risks.length === 0) return command
  const confirm = yield* digestOf(write, risks, secret)
  if (request.confirm === confirm)
    return {
      ...command,
      mark: 'confirmed',
      message: confirmedMessage(command.message, { risks, confirm }),
    }
  const detail = `${risks.map(({ message }) => message).join(' ')} If that is intended, repeat the write with ?confirm=${confirm}`
  throw new RaftwayError('CONFIRMATION_NEEDED', detail, { extra: { risks, confirm } })
}

/**
 * Covers the changes in any order, and the risks without their wording. It changes when a deleted definition is created again, or a
 * change is withdrawn again, so a pipeline cannot keep it.
 */
function* digestOf(
  { changes, isEdited }: ProposedWrite,
  risks: readonly Risk[],
  secret: string,
): Generator<undefined, string> {
  const own = changes.filter(
    (change) => writerOf(change.kind) === null && (change.after === null || isEdited(change)),
  )
  const parts = yield* mapInSteps(own, ({ kind, name, before, after }) => {
    const content = after && serializeContent(withoutManaged(after.value))
    return hash('sha256', `${kind}/${name} ${before?.createdRevision} ${content}`)
  })
  const accepted = new Set(risks.map(({ code, revision }) => `${code} ${revision}`))
  const text = `raftway confirmation\0${[...parts, ...accepted].sort().join()}`
  return createHmac('sha256', secret).update(text).digest('hex').slice(0, DIGEST_CHARS)
}
