import type { Ancestor } from '#shared/protocols/watch-format.ts'
import { definitionKey } from '#shared/definitions/changes.ts'
import { ConfigHash } from '#shared/definitions/config-hash.ts'
import type { StoredDefinition } from '../base/stored-definition.ts'
import type {
  AppliedBatch,
  AppliedRecord,
  ClusterAccess,
  CountName,
  FleetEventState,
  HistoryRecord,
  IdempotencyRecord,
  KeptCount,
  NodeAddress,
  RestoredState,
  UsageSource,
} from '../ports.ts'
import { NO_CONF_STATE } from '../raft/entry.ts'
import type { ConfState, NodeId } from '../raft/messages.ts'
import { unreachable } from '#shared/base/assert.ts'
import { loadDefinitions } from './definition-records.ts'
import type { Disk, DiskSnapshot, Write } from './disk.ts'
import { resolveForgottenRevision, readOperatorRevision } from './history/history.ts'
import { historyTexts } from './history/history-values.ts'
import {
  APPLIED_SUFFIX,
  historySuffix,
  idempotencySuffix,
  keyedSuffix,
  memberSuffix,
  parseKeyNumber,
  SECTION,
  sectionRange,
  stateKey,
  systemSuffix,
} from './keys.ts'
import { recordPages } from './record-pages.ts'
import { sealJson, sealText, unsealJson } from './seal.ts'

/** The position of a state. Every batch that changes the state also writes it. */
export type AppliedMark = {
  readonly appliedIndex: number
  readonly appliedTerm: number
  readonly confState: ConfState
  readonly revision: number
  readonly hash: string
  readonly compactedRevision: number
  /** Below `compactedRevision`, if the revisions of operators in between are kept: see `HistoryLocation`. */
  readonly forgottenRevision?: number | undefined
  /** Highest feature level that the log has used; absent: the lowest. */
  readonly featureLevel?: number | undefined
}

const ACCESS_SUFFIX = systemSuffix('access')
const ANCESTORS_SUFFIX = systemSuffix('ancestors')
const FLEET_SUFFIX = systemSuffix('fleet')
const REMOVED_SUFFIX = systemSuffix('removed-members')
// Neither is a prefix of the other.
const USAGE_COUNT = 'usage-count/'
const USAGE_SOURCE = 'usage-source/'

/** Unique: the name of a Consumer contains no NUL, and a shared count has the same holder and quota. */
function usageCountSuffix({ holder, quota }: CountName): Buffer {
  return systemSuffix(`${USAGE_COUNT}${holder}\0${quota}`)
}

function usageSourceSuffix(source: string): Buffer {
  return systemSuffix(`${USAGE_SOURCE}${source}`)
}

/** The mark of an empty state. */
export const EMPTY_MARK: AppliedMark = {
  appliedIndex: 0,
  appliedTerm: 0,
  confState: NO_CONF_STATE,
  revision: 0,
  hash: new ConfigHash().toHex(),
  compactedRevision: 0,
}

/** The fields of a mark that a batch changes. */
export type AppliedPosition = Pick<AppliedMark, 'appliedIndex' | 'appliedTerm' | 'confState'> &
  Partial<AppliedMark>

/** The changes of the mark after applying a batch. */
export function reachedBy(batch: AppliedBatch): AppliedPosition {
  const { appliedIndex, appliedTerm, confState, records } = batch
  const last = records.findLast((record) => record.type === 'revision')
  const config = last === undefined ? {} : { revision: last.history.revision, hash: last.hash }
  const used = records.findLast((record) => record.type === 'feature-level')
  const level = used === undefined ? {} : { featureLevel: used.level }
  return { appliedIndex, appliedTerm, confState, ...config, ...level }
}

/** The mark after the history is compacted up to `upTo`, and forgotten up to `forgetUpTo`. Neither limit ever decreases. */
export function withCompaction(mark: AppliedMark, upTo: number, forgetUpTo: number): AppliedMark {
  const { forgottenRevision: _before, ...rest } = mark
  const compactedRevision = Math.max(mark.compactedRevision, Math.min(upTo, mark.revision))
  const forgottenRevision = Math.max(resolveForgottenRevision(mark), forgetUpTo)
  const kept = forgottenRevision < compactedRevision ? { forgottenRevision } : {}
  return { ...rest, compactedRevision, ...kept }
}

export function putState(generation: number, suffix: Buffer, value: unknown): Write {
  return { type: 'put', key: stateKey(generation, suffix), value: sealJson(suffix, value) }
}

export function deleteState(generation: number, suffix: Buffer): Write {
  return { type: 'del', key: stateKey(generation, suffix) }
}

/** Stores the ids of removed members. */
export function putRemoved(generation: number, ids: readonly NodeId[]): Write {
  return putState(generation, REMOVED_SUFFIX, ids)
}

/** Stores the clusters from which this one was restored or recovered. */
export function putAncestors(generation: number, ancestors: readonly Ancestor[]): Write {
  return putState(generation, ANCESTORS_SUFFIX, ancestors)
}

/** Deletes the state of the delivery of fleet events. */
export function forgetFleet(generation: number): Write {
  return deleteState(generation, FLEET_SUFFIX)
}

export function putMark(generation: number, mark: AppliedMark): Write {
  return putState(generation, APPLIED_SUFFIX, mark)
}

/** Changed definitions by `definitionKey`, in their latest state; null if deleted. */
export type ChangedDefinitions = Map<string, StoredDefinition | null>

/**
 * The writes for one applied record. Collects changed definitions in `changed` instead, so that several changes of one
 * definition cause one write. `definitionWrites` writes them.
 */
export function recordWrites(
  generation: number,
  record: AppliedRecord,
  changed: ChangedDefinitions,
): Iterable<Write> {
  switch (record.type) {
    case 'revision':
      return revisionWrites(generation, record.history, changed)
    case 'member':
      return [putState(generation, memberSuffix(record.address.id), record.address)]
    case 'member-removed':
      return [
        deleteState(generation, memberSuffix(record.id)),
        putRemoved(generation, record.removed),
      ]
    case 'idempotency':
      return [putState(generation, idempotencySuffix(record.index), record.result)]
    case 'idempotency-forgotten':
      return [deleteState(generation, idempotencySuffix(record.index))]
    case 'access':
      return [putState(generation, ACCESS_SUFFIX, record.access)]
    case 'fleet':
      return [
        record.memory === null
          ? forgetFleet(generation)
          : putState(generation, FLEET_SUFFIX, record.memory),
      ]
    case 'usage-count':
      return [putState(generation, usageCountSuffix(record.count), record.count)]
    case 'usage-count-forgotten':
      return [deleteState(generation, usageCountSuffix(record.count))]
    case 'usage-source':
      return [putState(generation, usageSourceSuffix(record.source.source), record.source)]
    case 'usage-source-forgotten':
      return [deleteState(generation, usageSourceSuffix(record.source))]
    // The level is part of the mark, which every batch writes.
    case 'feature-level':
      return []
    default:
      return unreachable(record)
  }
}

/** The writes for changed definitions. */
export function* definitionWrites(
  generation: number,
  changed: ChangedDefinitions,
): Generator<Write> {
  for (const [key, definition] of changed) {
    const suffix = keyedSuffix(key)
    yield definition === null
      ? deleteState(generation, suffix)
      : putText(generation, suffix, definition.text)
  }
}

function* revisionWrites(
  generation: number,
  history: HistoryRecord<StoredDefinition>,
  changed: ChangedDefinitions,
): Generator<Write> {
  const { revision, changes } = history
  for (const { at, text } of historyTexts(history))
    yield putText(generation, historySuffix(revision, at), text)
  for (const { kind, name, after } of changes) changed.set(definitionKey(kind, name), after)
}

function putText(generation: number, suffix: Buffer, text: string): Write {
  return { type: 'put', key: stateKey(generation, suffix), value: sealText(suffix, text) }
}

/** The mark of a generation, or of an empty state if there is none. Rejects with STORAGE_CORRUPT. */
export async function loadMark(
  disk: Disk,
  generation: number,
  snapshot?: DiskSnapshot,
): Promise<AppliedMark> {
  const sealed = await disk.get(stateKey(generation, APPLIED_SUFFIX), snapshot)
  if (sealed === null) return EMPTY_MARK
  return unsealJson(APPLIED_SUFFIX, sealed, `the applied index in ${disk.path}`) as AppliedMark
}

/**
 * Reads a whole state. Rejects with STORAGE_CORRUPT if a record is damaged, or if the definitions do not match the
 * config hash, which also detects missing ones.
 */
export async function loadState(disk: Disk, generation: number): Promise<RestoredState> {
  const mark = await loadMark(disk, generation)
  const { definitions, consumers } = await loadDefinitions(disk, generation, mark)
  const idempotency: (IdempotencyRecord & { readonly index: number })[] = []
  for await (const page of recordPages(disk, sectionRange(generation, SECTION.idempotency))) {
    for (const { suffix, payload } of page) {
      const record = JSON.parse(payload.toString()) as IdempotencyRecord
      idempotency.push({ ...record, index: parseKeyNumber(suffix) })
    }
  }
  const members: NodeAddress[] = []
  for await (const page of recordPages(disk, sectionRange(generation, SECTION.members))) {
    for (const { payload } of page) members.push(JSON.parse(payload.toString()) as NodeAddress)
  }
  const access = (await loadSystem(disk, generation, ACCESS_SUFFIX)) as ClusterAccess | null
  const fleet = (await loadSystem(disk, generation, FLEET_SUFFIX)) as FleetEventState | null
  const removed = (await loadSystem(disk, generation, REMOVED_SUFFIX)) as NodeId[] | null
  const ancestors = (await loadSystem(disk, generation, ANCESTORS_SUFFIX)) as Ancestor[] | null
  const usage = await loadUsage(disk, generation)
  const membership = { members, removed: removed ?? [] }
  const position = { ...mark, ...(await loadOperatorRevision(disk, generation, mark)) }
  return {
    ...position,
    ...membership,
    access,
    fleet,
    ...(ancestors && { ancestors }),
    idempotency,
    definitions,
    consumers,
    ...usage,
  }
}

/** It is derived from the history, so a release that does not know it cannot leave an outdated value. */
async function loadOperatorRevision(
  disk: Disk,
  generation: number,
  mark: AppliedMark,
): Promise<Pick<RestoredState, 'operatorRevision'>> {
  const { revision } = mark
  const snapshot = disk.snapshot()
  try {
    const place = {
      disk,
      snapshot,
      generation,
      revision,
      forgottenRevision: resolveForgottenRevision(mark),
    }
    const operatorRevision = await readOperatorRevision(place, 0)
    return operatorRevision === revision ? {} : { operatorRevision }
  } finally {
    await snapshot.close()
  }
}

async function loadUsage(
  disk: Disk,
  generation: number,
): Promise<Pick<RestoredState, 'usageCounts' | 'usageSources'>> {
  const usageCounts: KeptCount[] = []
  const usageSources: UsageSource[] = []
  for await (const page of recordPages(disk, sectionRange(generation, SECTION.system))) {
    for (const { suffix, payload } of page) {
      const name = suffix.toString('utf8', 1)
      // Their checksums prove that this program wrote them.
      if (name.startsWith(USAGE_COUNT)) {
        usageCounts.push(JSON.parse(payload.toString()) as KeptCount)
      }
      if (name.startsWith(USAGE_SOURCE)) {
        usageSources.push(JSON.parse(payload.toString()) as UsageSource)
      }
    }
  }
  return { usageCounts, usageSources }
}

/** An internal record by its key; null if there is none. */
async function loadSystem(disk: Disk, generation: number, suffix: Buffer): Promise<unknown> {
  const sealed = await disk.get(stateKey(generation, suffix))
  const what = `the record ${suffix.toString('utf8', 1)} in ${disk.path}`
  return sealed === null ? null : unsealJson(suffix, sealed, what)
}
