import type { OutgoingSnapshot } from '../../ports.ts'
import type { SnapshotMeta } from '../../raft/messages.ts'
import type { Disk, DiskSnapshot } from '../disk.ts'
import {
  APPLIED_SUFFIX,
  historyRange,
  parseKind,
  SECTION,
  sectionRange,
  keySuffix,
  type KeyRange,
} from '../keys.ts'
import {
  resolveForgottenRevision,
  isShortLivedValue,
  readOperatorRevision,
  readSurplus,
} from '../history/history.ts'
import { NO_CUT, type Retention } from '../history/retention.ts'
import { isWhole, sealJson } from '../seal.ts'
import { encodeSnapshot, type SnapshotRecord } from './snapshot-stream.ts'
import { loadMark, withCompaction, type AppliedMark } from '../state-records.ts'
import { RaftwayError } from '#shared/base/errors.ts'

/** A snapshot with the data for a backup's header. */
export type OpenedSnapshot = OutgoingSnapshot & {
  /** The mark that the receiver will have. */
  readonly mark: AppliedMark
  definitionsByKind(): Promise<Readonly<Record<string, number>>>
}

/**
 * Opens a snapshot of a generation at the applied index on disk. Later writes do not affect it. Contains all
 * definitions, members and idempotency records, and the newest `historyRevisions` revisions, and as many of operators,
 * as far as they fit into `historyBytesMax`.
 */
export async function openSnapshot(
  disk: Disk,
  generation: number,
  retention: Retention,
  historyBytesMax = Infinity,
): Promise<OpenedSnapshot> {
  const view = disk.snapshot()
  try {
    const mark = await boundedMark({ disk, generation, view }, retention, historyBytesMax)
    const { appliedIndex, appliedTerm, confState } = mark
    const meta: SnapshotMeta = { index: appliedIndex, term: appliedTerm, confState }
    return {
      meta,
      mark,
      definitionsByKind: () => countByKind({ disk, generation, view }),
      chunks: () =>
        encodeSnapshot(
          meta,
          records({ disk, generation, view }, mark),
          retention.snapshotChunkBytes,
        ),
      close: () => view.close(),
    }
  } catch (error) {
    await view.close()
    throw error
  }
}

type Source = { readonly disk: Disk; readonly generation: number; readonly view: DiskSnapshot }

/** The receiver's history starts with that of the snapshot. */
async function boundedMark(
  { disk, generation, view: snapshot }: Source,
  { historyRevisions }: Retention,
  bytesMax: number,
): Promise<AppliedMark> {
  const mark = await loadMark(disk, generation, snapshot)
  const { revision } = mark
  const place = {
    disk,
    snapshot,
    generation,
    revision,
    forgottenRevision: resolveForgottenRevision(mark),
  }
  const forgetUpTo = await readOperatorRevision(place, historyRevisions)
  const surplus = bytesMax === Infinity ? NO_CUT : await readSurplus(place, bytesMax)
  const upTo = Math.max(revision - historyRevisions, surplus.upTo)
  return withCompaction(mark, upTo, Math.max(forgetUpTo, surplus.forgetUpTo))
}

async function countByKind({ disk, generation, view }: Source): Promise<Record<string, number>> {
  const counts: Record<string, number> = {}
  const range = sectionRange(generation, SECTION.definitions)
  for await (const page of disk.pages(range, { snapshot: view })) {
    for (const [key] of page) {
      const kind = parseKind(keySuffix(key))
      counts[kind] = (counts[kind] ?? 0) + 1
    }
  }
  return counts
}

async function* records(
  source: Source,
  mark: AppliedMark,
): AsyncGenerator<readonly SnapshotRecord[]> {
  const { generation } = source
  yield [{ name: APPLIED_SUFFIX, value: sealJson(APPLIED_SUFFIX, mark) }]
  yield* walk(source, sectionRange(generation, SECTION.definitions))
  yield* walk(
    source,
    historyRange(generation, resolveForgottenRevision(mark) + 1, mark.compactedRevision + 1),
    (key, value) => isShortLivedValue(key, value, source.disk.path),
  )
  yield* walk(source, historyRange(generation, mark.compactedRevision + 1, mark.revision + 1))
  yield* walk(source, sectionRange(generation, SECTION.idempotency))
  yield* walk(source, sectionRange(generation, SECTION.members))
  yield* walk(source, sectionRange(generation, SECTION.system))
}

async function* walk(
  { disk, view }: Source,
  range: KeyRange,
  isSkipped: (key: Buffer, value: Buffer) => boolean = () => false,
): AsyncGenerator<readonly SnapshotRecord[]> {
  for await (const page of disk.pages(range, { snapshot: view })) {
    yield page
      .filter(([key, value]) => !isSkipped(key, value))
      .map(([key, value]) => {
        const name = keySuffix(key)
        // Never send damaged records: the receiver would reject the stream again and again.
        if (!isWhole(name, value)) {
          throw new RaftwayError(
            'STORAGE_CORRUPT',
            `${name.toString('latin1')} in ${disk.path} is damaged`,
          )
        }
        return { name, value }
      })
  }
}
