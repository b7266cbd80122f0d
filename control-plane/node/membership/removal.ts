import { z } from 'zod'
import { RaftwayError } from '#shared/base/errors.ts'
import type { Identity } from '../../ports.ts'

const KEY = 'removed'

const removalSchema = z.object({ name: z.string(), clusterId: z.string(), atMs: z.number() })

/** Small values that survive a restart. */
type Notes = {
  get(key: string): Promise<unknown>
  put(key: string, value: unknown): Promise<void>
}

/** Records that the cluster has removed this node. Returns the error that stops the node: MEMBER_REMOVED. */
export async function noteRemoval(
  notes: Notes,
  node: { readonly name: string; readonly identity: Identity; readonly atMs: number },
): Promise<RaftwayError> {
  const removal = { name: node.name, clusterId: node.identity.clusterId, atMs: node.atMs }
  // If the write fails, the node learns of its removal again after the next start.
  await notes.put(KEY, removal).catch(() => {})
  return removed(removal)
}

/** Whether the cluster has removed the node of this data directory. */
export async function isRemoved(notes: Notes): Promise<boolean> {
  return removalSchema.safeParse(await notes.get(KEY)).success
}

/** Throws MEMBER_REMOVED if the cluster has removed the node of this data directory. */
export async function assertNotRemoved(notes: Notes): Promise<void> {
  const note = removalSchema.safeParse(await notes.get(KEY))
  if (note.success) throw removed(note.data)
}

function removed({ name, clusterId, atMs }: z.infer<typeof removalSchema>): RaftwayError {
  return new RaftwayError(
    'MEMBER_REMOVED',
    `${name} was removed from cluster ${clusterId} (known since ${new Date(atMs).toISOString()}): its data is no longer ` +
      'part of that cluster. To rejoin, start it with --rejoin or with an empty data directory; it then joins as a new member',
  )
}
