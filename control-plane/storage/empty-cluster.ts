import { decodeCommand } from '../state-machine/command.ts'
import type { NodeStore } from './node-store.ts'

/**
 * Whether the store holds a cluster that has never had another member or a definition, as after the installation of a
 * package. Call it before anything is applied.
 */
export function isEmptyClusterOfOne({ restored, nodeId, log }: NodeStore): boolean {
  const { members, removed = [], revision, appliedIndex } = restored
  if (members.length !== 1 || members[0]?.id !== nodeId) return false
  if (revision > 0 || removed.length > 0) return false
  // After a crash, acknowledged changes may be in the log only.
  const unapplied = log.entries(appliedIndex + 1, log.lastIndex() + 1, Infinity)
  if (typeof unapplied === 'string') return false
  return unapplied.every(
    ({ type, data }) =>
      type === 'normal' && (data.length === 0 || decodeCommand(data).type !== 'write'),
  )
}
