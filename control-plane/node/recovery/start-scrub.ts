import { randomInt } from 'node:crypto'
import { join } from 'node:path'
import { RaftwayError } from '#shared/base/errors.ts'
import type { Logger } from '#shared/base/logger.ts'
import { noteLostEntries } from './lost-entries.ts'
import type { ClusterStatus, ControlPlane } from '../../ports.ts'
import type { NodeStore } from '../../storage/node-store.ts'
import { Scrub, type ScrubCheck } from '../../storage/scrub.ts'
import { damagedTable } from '../../storage/table-check.ts'
import { SYSTEM_CLOCK } from '../../base/system-clock.ts'

export type ScrubbingContext = {
  readonly options: {
    readonly dataDir: string
    readonly scrubBytesPerSecond: number
    readonly scrubRestMs: number
    readonly healCorrupt: boolean
  }
  readonly store: NodeStore
  readonly plane: ControlPlane
  readonly logger: Logger
  /** The node must stop. Its next start replaces its data. */
  readonly onFatal: (error: RaftwayError) => void
}

/**
 * Starts periodically reading a node's data on disk to detect damage. Returns null if scrubbing is off. A damaged log is rewritten
 * from memory. With a damaged table, the node stops, and its next start replaces the data from the other members. If the others have
 * no quorum without this node, it continues from memory and logs an error.
 */
export function beginScrub(context: ScrubbingContext): Scrub | null {
  const { scrubBytesPerSecond: bytesPerSecond, scrubRestMs } = context.options
  if (bytesPerSecond === 0) return null
  // A random interval, so that nodes that were started together do not find damage and stop together.
  const restMs = Math.ceil((scrubRestMs * randomInt(75, 126)) / 100)
  const { logger } = context
  return new Scrub({
    checks: buildChecks(context),
    bytesPerSecond,
    restMs,
    clock: SYSTEM_CLOCK,
    logger,
  })
}

function buildChecks(context: ScrubbingContext): readonly ScrubCheck[] {
  const { store } = context
  const database = join(context.options.dataDir, 'db')
  return [
    {
      // Everything in the log is also in memory, or is part of the applied state.
      what: 'log segment',
      find: (pace) => store.damagedSegment(pace),
      heal: () => store.renewLog(),
    },
    {
      what: 'table',
      find: (pace) => damagedTable(database, pace, SYSTEM_CLOCK),
      heal: (detail) => replaceNode(context, detail),
    },
  ]
}

async function replaceNode(context: ScrubbingContext, detail: string): Promise<void> {
  const { options, store, plane, logger, onFatal } = context
  if (!options.healCorrupt || !othersHaveQuorum(plane.status())) {
    const why = options.healCorrupt
      ? 'without this node, the other voters do not form a majority'
      : '--heal-corrupt is off'
    logger.error(
      { audit: true, detail, why },
      'this node keeps running from memory with DAMAGED data: save a snapshot, and replace its disk',
    )
    return
  }
  const error = new RaftwayError('STORAGE_CORRUPT', `${detail}; found while the node ran`)
  onFatal(await noteLostEntries(store.notes, error))
}

/** Whether the other voters that respond are a majority of all voters. */
function othersHaveQuorum({ members, node }: ClusterStatus): boolean {
  const voters = members.filter(({ role }) => role === 'voter')
  const others = voters.filter(({ name, healthy }) => name !== node && healthy)
  return others.length * 2 > voters.length
}
