// The writes that no confirmation, size limit or write budget may hold up.
import { groupsOutside } from '#shared/base/groups.ts'
import { regainedCredentials } from '#shared/definitions/consumers/consumer-access.ts'
import { isLeftAlone } from '#shared/definitions/kinds.ts'
import { sizeChange } from '../base/stored-definition.ts'
import type { StoredChange, WriteRequest } from '../ports.ts'
import type { ProposedWrite } from './rule.ts'

/** What a revocation may add to a definition, such as an expiry or the successor of a key. */
const REVOCATION_BYTES_MAX = 1_024

/** Whether an action is a revert, a rollback, or the end of a rollout without a promotion. */
export function isUndo(action: WriteRequest['action']): boolean {
  if (action.type === 'end-rollout') return action.state !== 'promoted'
  return action.type === 'rollback' || (action.type === 'operations' && action.isRevert === true)
}

/**
 * Whether a write is a node's own, an undo by a token without a team, or the start or the end of a rollout. The changes of a rollout are
 * checked before its start.
 */
export function isExempt({ request: { origin, action, scope }, changes }: ProposedWrite): boolean {
  if (origin === undefined || action.type === 'end-rollout') return true
  if (isUndo(action)) return scope === undefined
  return changes.some(({ kind, before }) => kind === 'Rollout' && before === null)
}

/** Whether a change takes access away. Every change of a Token, a Revocation or a Team counts. */
export function isRevocation(change: StoredChange, nowMs: number): boolean {
  const { kind, before, after } = change
  if (isLeftAlone(kind)) return true
  if (after === null) return kind === 'Consumer' || kind === 'Secret'
  if (before === null || sizeChange(change) > REVOCATION_BYTES_MAX) return false
  const [old, now] = [before.value, after.value]
  // It takes away what the opposite change would grant.
  if (old.kind === 'Consumer' && now.kind === 'Consumer')
    return regainedCredentials(now.spec, old.spec, nowMs).length > 0
  const [had, has] = [old.sharedWith ?? [], now.sharedWith ?? []]
  return groupsOutside(had, has).length > 0 && groupsOutside(has, had).length === 0
}

/** Whether a write consists of revocations and deletions. Yields after each change. */
export function* onlyTakesAway({ changes, atMs }: ProposedWrite): Generator<undefined, boolean> {
  for (const change of changes) {
    if (change.after !== null && !isRevocation(change, atMs)) return false
    yield
  }
  return true
}
