import { readdir, rename } from 'node:fs/promises'
import { join } from 'node:path'
import { describeError, isRaftwayError, RaftwayError } from '#shared/base/errors.ts'
import type { Logger } from '#shared/base/logger.ts'
import { readMemberCard, type MemberCard } from '../../cluster/member-card.ts'
import { assertNothingLost } from './lost-entries.ts'
import type { FreeSpace } from '../../ports.ts'
import type { Retention } from '../../storage/history/retention.ts'
import type { NodeStore } from '../../storage/node-store.ts'
import { openStoreIn } from '../../storage/open-store.ts'

/** An open store, and the node's former member card if its data was lost. */
export type OpenedStore = { readonly store: NodeStore; readonly lost: MemberCard | null }

/**
 * Opens the store of a data directory. Replaces a damaged store with a new one if the node can recover from other members. The damaged
 * store is moved aside and kept. The votes and acknowledgements of this node are then unknown, so it must not return as the same
 * member. Instead it asks the cluster to replace that member with a new one.
 *
 * A damaged store stays in place if no other member exists. Throws STORAGE_CORRUPT.
 */
export async function openOrReplace(options: {
  readonly dataDir: string
  /** Whether a damaged store may be replaced. */
  readonly mayHeal: boolean
  readonly space: FreeSpace
  readonly logger: Logger
  readonly retention?: Partial<Retention> | undefined
}): Promise<OpenedStore> {
  const { dataDir, mayHeal, space, logger, retention } = options
  const open = () => openStoreIn(dataDir, logger, space, retention)
  const card = await readMemberCard(dataDir)
  const hasOthers = card !== null && card.members.some(({ id }) => id !== card.nodeId)
  let store: NodeStore
  try {
    store = await openWhole(open)
  } catch (error) {
    if (!isRaftwayError(error, 'STORAGE_CORRUPT')) throw error
    if (!mayHeal || !hasOthers) throw withoutWayOut(error, mayHeal)
    const aside = await moveAside(dataDir)
    logger.error(
      { reason: describeError(error), aside, member: card.name, nodeId: card.nodeId },
      'the data of this node is DAMAGED: it is set aside, and the cluster is asked to replace this member',
    )
    store = await open()
  }
  if (store.identity !== null || card === null || !mayHeal) return { store, lost: null }
  if (!hasOthers) {
    await store.close()
    const detail = `${dataDir} belonged to the only member of cluster ${card.clusterId}, and its database is gone`
    throw withoutWayOut(new RaftwayError('STORAGE_CORRUPT', detail), mayHeal)
  }
  logger.warn(
    { clusterId: card.clusterId, member: card.name, nodeId: card.nodeId },
    'this node was a member and has lost its data: requesting to replace that member',
  )
  return { store, lost: card }
}

/** Opens a store. Throws STORAGE_CORRUPT if it cannot be read, or is known to have lost entries. */
async function openWhole(open: () => Promise<NodeStore>): Promise<NodeStore> {
  const store = await open()
  try {
    await assertNothingLost(store.notes)
    return store
  } catch (error) {
    await store.close()
    throw error
  }
}

function withoutWayOut(error: RaftwayError, mayHeal: boolean): RaftwayError {
  const why = mayHeal
    ? 'This node knows no other member to recover from: restore a backup into a fresh data directory'
    : 'It is not healed because --heal-corrupt is off: empty the data directory, and let the node join again'
  return new RaftwayError('STORAGE_CORRUPT', `${error.message}. ${why}.`, {
    cause: error,
    extra: error.extra,
  })
}

/** Renames `db` to `db.corrupt-<n>`, with the next free number. */
async function moveAside(dataDir: string): Promise<string> {
  const names = await readdir(dataDir)
  const numbers = names.map((name) => Number(/^db\.corrupt-(\d+)$/.exec(name)?.[1] ?? 0))
  const aside = join(dataDir, `db.corrupt-${Math.max(0, ...numbers) + 1}`)
  await rename(join(dataDir, 'db'), aside)
  return aside
}
