import { randomInt } from 'node:crypto'
import type { MessagePort } from 'node:worker_threads'
import { defineService } from 'raftway/plugin'
import type { Definition } from 'raftway/routing'
import { PageLocks } from 'raftway/util'
import { CacheFiles, clearFiles, createFileStorage } from './store/cache-files.ts'
import {
  type CacheMemory,
  LOCK,
  READING,
  READING_WORDS,
  makeCacheMemory,
} from './store/cache-memory.ts'
import { CacheLookup } from './lookup/cache-lookup.ts'
import { WorkerCache } from './store/worker-cache.ts'
import { releaseClaims } from './store/fetch-claims.ts'

/** The store that all workers share, and the fetches of one worker. */
export const service = defineService({
  async inSupervisor({ dataDir, options, sendToWorker }) {
    await clearFiles(dataDir)
    const seed = [randomInt(2 ** 32), randomInt(2 ** 32)] as const
    const files = createFileStorage(dataDir, Number(options['cache-disk-mib']) * 2 ** 20)
    const shared = makeCacheMemory(Number(options['cache-memory-mib']) * 2 ** 20, seed, files)
    const join = (worker: number, key: string, port: MessagePort): void => {
      if (!sendToWorker(worker, key, port)) port.close()
    }
    return { shared, calls: { join }, onWorkerExit: (worker) => releaseCache(shared, worker) }
  },
  inWorker({ current, sharedClockMs }, { call, config, shared, worker }) {
    const cache = new WorkerCache(
      shared,
      worker,
      (...args) => void call('join', ...args),
      sharedClockMs,
    )
    const lookup = new CacheLookup(cache, current)
    // The kind exists only if the extension `cache` does.
    config.watch(['Purge' as Definition['kind']], ({ puts }) => cache.purges.adopt(puts))
    config.watch(
      [],
      ({ deletes }) => {
        for (const { name } of deletes) cache.deletedAtMs.set(name, sharedClockMs())
      },
      { deletesOf: ['Api'] },
    )
    return {
      cache,
      lookup,
      onMessage: (key: string, port: MessagePort) => lookup.onJoin(key, port),
      close: () => lookup.cancelAll(),
    }
  },
})

/** Releases what a dead worker held. The supervisor calls this before it starts a new one. */
export function releaseCache(memory: CacheMemory, worker: number): void {
  const control = new Int32Array(memory.control)
  new PageLocks(control, worker + 1).free(LOCK, worker + 1)
  Atomics.store(control, READING + READING_WORDS * worker, 0)
  releaseClaims(memory, worker)
  const { files } = memory
  if (files !== null) new CacheFiles(memory, files, { worker, nowMs: () => 0 }).forgetWorker(worker)
}
