import type { ShownRecord } from './traffic-query.ts'

/** Merges lists of single records, newest first. */
export function mergeRecords(
  lists: readonly (readonly ShownRecord[])[],
  limit: number,
): readonly ShownRecord[] {
  return lists.flat().toSorted(newestFirst).slice(0, limit)
}

/** Records of the same moment are in the order of their ids, so that pages never overlap. */
function newestFirst(a: ShownRecord, b: ShownRecord): number {
  const later = Number(b.time) - Number(a.time)
  if (later !== 0) return later
  return String(a.requestId ?? '') < String(b.requestId ?? '') ? 1 : -1
}
