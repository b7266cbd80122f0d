import { basename } from 'node:path'
import type { OutputChunk } from 'rolldown'

/**
 * Returns chunk names for the modules that a worker starts with, by module id. Each plugin imports other parts of them, which splits them
 * into dozens of chunks, and each chunk slows down the start. But `setup.ts` of a plugin loads only in a worker, which has them all. So
 * chunks are merged if only such importers distinguish them.
 *
 * The public entries count as one importer, so that they load no more of the core than they import.
 */
export function mergeWorkerChunks(
  chunks: readonly OutputChunk[],
  isPublic: (chunk: OutputChunk) => boolean,
): ReadonlyMap<string, string> {
  const byName = new Map(chunks.map((chunk) => [chunk.fileName, chunk]))
  const loadedBy = ({ fileName }: OutputChunk): ReadonlySet<string> => {
    const found = new Set([fileName])
    for (const name of found) for (const next of byName.get(name)?.imports ?? []) found.add(next)
    return found
  }
  const isRoot = (chunk: OutputChunk): boolean => chunk.isEntry || chunk.isDynamicEntry
  const isSetup = ({ facadeModuleId }: OutputChunk): boolean =>
    basename(facadeModuleId ?? '') === 'setup.ts'
  const roots = chunks.filter((chunk) => isRoot(chunk) && !isSetup(chunk) && !isPublic(chunk))
  const byEntries = new Set(chunks.filter(isPublic).flatMap((chunk) => [...loadedBy(chunk)]))
  const loads = [...roots.map(loadedBy), byEntries]
  const inWorker = loads[roots.findIndex(isWorker)]
  if (inWorker === undefined) throw new Error('the bundle has no chunk for workers')
  const groups = Map.groupBy(
    chunks.filter((chunk) => inWorker.has(chunk.fileName) && !isRoot(chunk)),
    ({ fileName }) => loads.map((names) => Number(names.has(fileName))).join(''),
  )
  return new Map(
    [...groups.values()].flatMap((group, at) =>
      group.flatMap(({ moduleIds }) => moduleIds.map((id) => [id, `common-${at}`] as const)),
    ),
  )
}

function isWorker({ facadeModuleId }: OutputChunk): boolean {
  return /gateway.process.worker\.ts$/.test(facadeModuleId ?? '')
}
