import { definitionKey } from '../../../shared/changes.ts'
import type { Definition, Kind } from '../../../shared/definitions/kinds.ts'
import { RaftwayError } from '../../../shared/errors.ts'
import type { HistoryChange, HistoryRecord } from '../../ports.ts'
import { byKindAndName } from '../../state-machine/overlay.ts'
import type { Disk, DiskSnapshot } from '../disk.ts'
import { historyHead, historyPart, type HistoryHead, type HistoryPart } from './history-values.ts'
import { historyLocationOf, historyRange, suffixOf } from '../keys.ts'
import { unseal } from '../seal.ts'

/** Where to read history: revisions compacted < revision ≤ newest, in one generation of the state. */
export type HistoryLocation = {
  readonly disk: Disk
  /** All reads use this snapshot, even if history is compacted or replaced in the meantime. */
  readonly snapshot: DiskSnapshot
  readonly generation: number
  readonly compactedRevision: number
  readonly revision: number
}

export type HistoryFilter = {
  readonly kind?: Kind
  readonly name?: string
  /** Only revisions below this one. */
  readonly before?: number
  readonly limit: number
}

/**
 * Revisions after < revision ≤ upTo, ascending, at most `limit`. Rejects with REVISION_COMPACTED, or with
 * STORAGE_CORRUPT if one is missing.
 */
export async function readHistory(
  place: HistoryLocation,
  range: { readonly after: number; readonly upTo: number; readonly limit: number },
): Promise<HistoryRecord[]> {
  if (range.after < place.compactedRevision) throw compacted(range.after, place)
  const records: HistoryRecord[] = []
  const high = Math.min(range.upTo, place.revision)
  if (range.limit < 1 || high <= range.after) return records
  for await (const record of ascending(place, range.after + 1, high)) {
    if (record.revision !== range.after + 1 + records.length)
      throw gap(range.after + 1 + records.length, place)
    if (records.push(record) >= range.limit) return records
  }
  if (records.length < high - range.after) throw gap(range.after + 1 + records.length, place)
  return records
}

/** At most `limit` revisions, newest first. Optionally only those that changed a kind or a definition. */
export async function readHistoryOf(
  place: HistoryLocation,
  filter: HistoryFilter,
): Promise<HistoryRecord[]> {
  const { kind, name, limit } = filter
  const newest = Math.min(place.revision, (filter.before ?? Infinity) - 1)
  if (limit < 1) return []
  const records: HistoryRecord[] = []
  for await (const record of descending(place, newest)) {
    // A cluster that was restored from a backup starts with a revision without changes. So revisions without changes
    // match if there is no filter.
    const isWanted =
      (kind === undefined && name === undefined) ||
      record.changes.some(
        (change) => (kind ?? change.kind) === change.kind && (name ?? change.name) === change.name,
      )
    if (isWanted && records.push(record) >= limit) break
  }
  return records
}

/**
 * Reconstructs the config at a revision by undoing the history from `current`, which must be the complete config at its
 * revision. The cost depends on the changes since then. Rejects with REVISION_COMPACTED or REVISION_NOT_FOUND.
 */
export async function readConfigAt(
  place: HistoryLocation,
  revision: number,
  current: { readonly revision: number; readonly definitions: readonly Definition[] },
): Promise<Definition[]> {
  if (revision < place.compactedRevision) throw compacted(revision, place)
  if (revision > current.revision) {
    const detail = `revision ${revision} does not exist yet; the config is at ${current.revision}`
    throw new RaftwayError('REVISION_NOT_FOUND', detail, {
      extra: { currentRevision: current.revision },
    })
  }
  const config = new Map<string, Definition>()
  for (const definition of current.definitions) {
    config.set(definitionKey(definition.kind, definition.name), definition)
  }
  let expected = current.revision
  for await (const record of descending(place, current.revision, revision + 1)) {
    if (record.revision !== expected) throw gap(expected, place)
    expected--
    for (const { kind, name, before } of record.changes.toReversed()) {
      if (before === null) config.delete(definitionKey(kind, name))
      else config.set(definitionKey(kind, name), before)
    }
  }
  if (expected !== revision) throw gap(expected, place)
  return [...config.values()].sort(byKindAndName)
}

/** The times of the oldest available revisions, ascending, at most `limit`, up to `upTo`. */
export async function readOldest(
  place: HistoryLocation,
  { upTo, limit }: { readonly upTo: number; readonly limit: number },
): Promise<{ readonly revision: number; readonly atMs: number }[]> {
  const oldest: { readonly revision: number; readonly atMs: number }[] = []
  if (upTo <= place.compactedRevision) return oldest
  const { disk, generation, snapshot } = place
  for await (const page of disk.pages(
    historyRange(generation, place.compactedRevision + 1, upTo + 1),
    { snapshot },
  )) {
    for (const [key, sealed] of page) {
      if (historyLocationOf(key).at > 0) continue
      const { revision, atMs } = historyHead(unsealed(key, sealed, disk.path))
      if (oldest.push({ revision, atMs }) >= limit) return oldest
    }
  }
  return oldest
}

async function* ascending(
  place: HistoryLocation,
  low: number,
  high: number,
): AsyncGenerator<HistoryRecord> {
  let head: HistoryHead | null = null
  let changes: HistoryChange[] = []
  for await (const { revision, part } of parts(place, low, high, false)) {
    if (part.head !== null) {
      head = part.head
      changes = []
    }
    for (const change of part.changes) changes.push(change)
    if (head?.revision !== revision) throw gap(revision, place)
    if (changes.length === head.count) yield recordOf(head, changes)
  }
}

/** In reverse order, the last changes of a revision come first, and its head comes last. */
async function* descending(
  place: HistoryLocation,
  high: number,
  low = place.compactedRevision + 1,
): AsyncGenerator<HistoryRecord> {
  let later: (readonly HistoryChange[])[] = []
  if (high < low) return
  for await (const { revision, part } of parts(place, low, high, true)) {
    later.push(part.changes)
    if (part.head === null) continue
    const changes = later.toReversed().flat()
    if (part.head.revision !== revision || part.head.count !== changes.length)
      throw gap(revision, place)
    yield recordOf(part.head, changes)
    later = []
  }
}

async function* parts(
  { disk, snapshot, generation }: HistoryLocation,
  low: number,
  high: number,
  reverse: boolean,
): AsyncGenerator<{ readonly revision: number; readonly part: HistoryPart }> {
  for await (const page of disk.pages(historyRange(generation, low, high + 1), {
    snapshot,
    reverse,
  })) {
    for (const [key, sealed] of page) {
      const { revision, at } = historyLocationOf(key)
      yield { revision, part: historyPart(at, unsealed(key, sealed, disk.path).toString()) }
    }
  }
}

function unsealed(key: Buffer, sealed: Buffer, path: string): Buffer {
  const { revision } = historyLocationOf(key)
  return unseal(suffixOf(key), sealed, `revision ${revision} of the history in ${path}`)
}

function recordOf(head: HistoryHead, changes: readonly HistoryChange[]): HistoryRecord {
  const { revision, atMs, author, origin, message } = head
  const who = origin === undefined ? { author } : { author, origin }
  return { revision, atMs, ...who, message, changes }
}

function compacted(revision: number, { compactedRevision }: HistoryLocation): RaftwayError {
  const detail = `history up to revision ${compactedRevision} is no longer kept, revision ${revision} was requested`
  return new RaftwayError('REVISION_COMPACTED', detail, { extra: { compactedRevision } })
}

function gap(revision: number, { disk }: HistoryLocation): RaftwayError {
  return new RaftwayError(
    'STORAGE_CORRUPT',
    `revision ${revision} is incomplete in the history in ${disk.path}`,
  )
}
