import { PageLocks } from '../../../gateway/base/page-locks.ts'
import { CacheFiles } from './cache-files.ts'
import { LOCK, READING, READING_WORDS, type CacheMemory } from './cache-memory.ts'
import { releaseClaims } from './fetch-claims.ts'

/** Gives back what a dead worker held. The supervisor calls this before it starts a new one. */
export function releaseCache(memory: CacheMemory, worker: number): void {
  const control = new Int32Array(memory.control)
  new PageLocks(control, worker + 1).free(LOCK, worker + 1)
  Atomics.store(control, READING + READING_WORDS * worker, 0)
  releaseClaims(memory, worker)
  const { files } = memory
  if (files !== null) new CacheFiles(memory, files, { worker, nowMs: () => 0 }).forgetWorker(worker)
}
