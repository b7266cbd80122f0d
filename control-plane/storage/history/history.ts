import { definitionKey, isSelfService } from '#shared/definitions/changes.ts'
import type { Definition, Kind } from '#shared/definitions/kinds.ts'
import { RaftwayError } from '#shared/base/errors.ts'
import type { HistoryChange, HistoryRecord } from '../../ports.ts'
import type { Disk, DiskSnapshot } from '../disk.ts'
import {
  historyHead,
  historyPart,
  isShortLived,
  type HistoryHead,
  type HistoryPart,
} from './history-values.ts'
import { parseHistoryLocation, historyRange, keySuffix } from '../keys.ts'
import type { HistoryCut } from './retention.ts'
import { isWhole, unseal } from '../seal.ts'
import { byKindAndName } from '../../state-machine/snapshot-view.ts'

/**
 * Where to read history, in one generation of the state. Self-service revisions do not displace the others, so there are two ranges:
 *
 *   deleted ─┤ only those of operators ─┤ every revision ─┤
 *     forgottenRevision         compactedRevision      revision
 */
export type HistoryLocation = {
  readonly disk: Disk
  /** All reads use this snapshot, even if history is compacted or replaced in the meantime. */
  readonly snapshot: DiskSnapshot
  readonly generation: number
  readonly forgottenRevision: number
  readonly compactedRevision: number
  readonly revision: number
}

/** The `forgottenRevision` of a mark, which omits it if it equals `compactedRevision`. */
export function resolveForgottenRevision(mark: {
  readonly compactedRevision: number
  readonly forgottenRevision?: number | undefined
}): number {
  return mark.forgottenRevision ?? mark.compactedRevision
}

export type HistoryFilter = {
  readonly kind?: Kind
  readonly name?: string
  /** Only revisions below this one. */
  readonly before?: number
  readonly skipsSelfService?: boolean
  /** Only revisions with a `mark`, back to this time in milliseconds since 1970. */
  readonly markedSinceMs?: number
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
  if (range.after < place.compactedRevision) throw compacted(range.after, place.compactedRevision)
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
export async function readDefinitionHistory(
  place: HistoryLocation,
  filter: HistoryFilter,
): Promise<HistoryRecord[]> {
  const { kind, name, limit, markedSinceMs } = filter
  const newest = Math.min(place.revision, (filter.before ?? Infinity) - 1)
  if (limit < 1) return []
  const records: HistoryRecord[] = []
  const all =
    markedSinceMs === undefined ? descending(place, newest) : marked(place, newest, markedSinceMs)
  for await (const record of all) {
    if (filter.skipsSelfService === true && isSelfService(record)) continue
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
 * Compacted self-service revisions are not undone. They changed only the Consumers of callers, which rollbacks leave alone.
 */
export async function readConfigAt(
  place: HistoryLocation,
  revision: number,
  current: { readonly revision: number; readonly definitions: readonly Definition[] },
): Promise<Definition[]> {
  if (revision < place.forgottenRevision) throw compacted(revision, place.forgottenRevision)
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
    if (record.revision !== expected && expected > place.compactedRevision)
      throw gap(expected, place)
    expected = record.revision - 1
    for (const { kind, name, before } of record.changes.toReversed()) {
      if (before === null) config.delete(definitionKey(kind, name))
      else config.set(definitionKey(kind, name), before)
    }
  }
  if (expected > Math.max(revision, place.compactedRevision)) throw gap(expected, place)
  if (revision < place.compactedRevision) {
    // Otherwise the difference to the previous revision would include later self-service changes.
    for await (const { changes } of descending(place, revision, revision)) {
      for (const { kind, name, after } of changes) {
        if (after === null) config.delete(definitionKey(kind, name))
        else config.set(definitionKey(kind, name), after)
      }
    }
  }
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
      if (parseHistoryLocation(key).at > 0) continue
      const { revision, atMs } = historyHead(unsealed(key, sealed, disk.path))
      if (oldest.push({ revision, atMs }) >= limit) return oldest
    }
  }
  return oldest
}

/** The newest revision of an operator that has `later` such revisions after it. `forgottenRevision` if there is none. */
export async function readOperatorRevision(
  place: Omit<HistoryLocation, 'compactedRevision'>,
  later: number,
): Promise<number> {
  const { disk, generation, snapshot, forgottenRevision, revision } = place
  if (revision - later <= forgottenRevision) return forgottenRevision
  const range = historyRange(generation, forgottenRevision + 1, revision + 1)
  let found = 0
  for await (const page of disk.pages(range, { snapshot, reverse: true })) {
    for (const [key, sealed] of page) {
      if (isShortLivedValue(key, sealed, disk.path)) continue
      const location = parseHistoryLocation(key)
      if (location.at === 0 && found++ === later) return location.revision
    }
  }
  return forgottenRevision
}

/**
 * What must be deleted so that the rest fits into `bytesMax`. The newest revisions fill the first half. The second half is only for those
 * of operators, so a flood of sign-ups cannot displace them all.
 */
export async function readSurplus(
  place: Omit<HistoryLocation, 'compactedRevision'>,
  bytesMax: number,
): Promise<HistoryCut> {
  const { disk, generation, snapshot, forgottenRevision } = place
  const range = historyRange(generation, forgottenRevision + 1, place.revision + 1)
  let [upTo, bytes] = [0, 0]
  for await (const page of disk.pages(range, { snapshot, reverse: true })) {
    for (const [key, sealed] of page) {
      const { revision } = parseHistoryLocation(key)
      if (upTo === 0 && bytes + sealed.length > bytesMax / 2) upTo = revision
      if (upTo === 0 || !isShortLivedValue(key, sealed, disk.path)) bytes += sealed.length
      if (bytes > bytesMax) return { upTo, forgetUpTo: revision }
    }
  }
  return { upTo, forgetUpTo: 0 }
}

/** Whether a stored value is a revision that `isShortLived`. False if it is damaged: its readers report that. */
export function isShortLivedValue(key: Buffer, sealed: Buffer, path: string): boolean {
  if (parseHistoryLocation(key).at > 0 || !isWhole(keySuffix(key), sealed)) return false
  return isShortLived(historyHead(unsealed(key, sealed, path)))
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
    if (changes.length === head.count) yield toRecord(head, changes)
  }
}

/** In reverse order, the last changes of a revision come first, and its head comes last. */
async function* descending(
  place: HistoryLocation,
  high: number,
  low = place.forgottenRevision + 1,
): AsyncGenerator<HistoryRecord> {
  let later: (readonly HistoryChange[])[] = []
  if (high < low) return
  for await (const { revision, part } of parts(place, low, high, true)) {
    later.push(part.changes)
    if (part.head === null) continue
    const changes = later.toReversed().flat()
    if (part.head.revision !== revision || part.head.count !== changes.length)
      throw gap(revision, place)
    yield toRecord(part.head, changes)
    later = []
  }
}

/** The revisions with a `mark`, newest first. Of the others, only the head is decoded. */
async function* marked(
  place: HistoryLocation,
  high: number,
  sinceMs: number,
): AsyncGenerator<HistoryRecord> {
  const { disk, generation, snapshot, forgottenRevision } = place
  if (high <= forgottenRevision) return
  const range = historyRange(generation, forgottenRevision + 1, high + 1)
  for await (const page of disk.pages(range, { snapshot, reverse: true })) {
    for (const [key, sealed] of page) {
      if (parseHistoryLocation(key).at > 0) continue
      const { revision, atMs, mark } = historyHead(unsealed(key, sealed, disk.path))
      if (atMs < sinceMs) return
      if (mark !== undefined) yield* ascending(place, revision, revision)
    }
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
      const { revision, at } = parseHistoryLocation(key)
      yield { revision, part: historyPart(at, unsealed(key, sealed, disk.path).toString()) }
    }
  }
}

function unsealed(key: Buffer, sealed: Buffer, path: string): Buffer {
  const { revision } = parseHistoryLocation(key)
  return unseal(keySuffix(key), sealed, `revision ${revision} of the history in ${path}`)
}

function toRecord(head: HistoryHead, changes: readonly HistoryChange[]): HistoryRecord {
  const { revision, atMs, author, origin, message, mark } = head
  const who = origin === undefined ? { author } : { author, origin }
  return { revision, atMs, ...who, message, ...(mark && { mark }), changes }
}

function compacted(revision: number, compactedRevision: number): RaftwayError {
  const detail = `history up to revision ${compactedRevision} is no longer kept, revision ${revision} was requested`
  return new RaftwayError('REVISION_COMPACTED', detail, { extra: { compactedRevision } })
}

function gap(revision: number, { disk }: HistoryLocation): RaftwayError {
  return new RaftwayError(
    'STORAGE_CORRUPT',
    `revision ${revision} is incomplete in the history in ${disk.path}`,
  )
}
