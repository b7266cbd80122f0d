import { RaftwayError } from '#shared/base/errors.ts'
import { withPrecondition } from '#shared/process/precondition.ts'
import type { ControlPlane } from '../ports.ts'

/**
 * Runs work that only the leader may do. Once this node no longer leads in the term in which the work began, each further
 * HTTP request of the work fails with NOT_LEADER before it connects. Its writes fail anyway.
 */
export function runAsLeader<T>(plane: Pick<ControlPlane, 'isLeader' | 'status'>, work: () => T): T {
  const { term } = plane.status()
  return withPrecondition(() => {
    if (plane.isLeader && plane.status().term === term) return
    throw new RaftwayError('NOT_LEADER', 'this node has lost the leadership since the task began')
  }, work)
}
