import { MessageChannel, type MessagePort } from 'node:worker_threads'
import type { CacheMemory } from './cache-memory.ts'
import { CacheFiles } from './cache-files.ts'
import { CacheStore } from './cache-store.ts'
import { FetchClaims } from './fetch-claims.ts'
import { OutdatedUrls } from './outdated-urls.ts'
import { PurgeLog } from './purge-log.ts'

/** Asks the supervisor to pass a port to another worker. It closes the port if there is no such worker. */
type SendPort = (worker: number, key: string, port: MessagePort) => void

/** One worker's handle on the shared cache. */
export class WorkerCache {
  /** Index of the worker. */
  readonly worker: number
  /** Milliseconds on a monotonic clock that all workers share. */
  readonly nowMs: () => number
  readonly store: CacheStore
  /** Null: large bodies are not stored. */
  readonly files: CacheFiles | null
  readonly claims: FetchClaims
  readonly outdated: OutdatedUrls
  readonly purges = new PurgeLog()
  readonly #sendPort: SendPort

  constructor(memory: CacheMemory, worker: number, sendPort: SendPort, nowMs: () => number) {
    this.worker = worker
    this.nowMs = nowMs
    const files =
      memory.files === null ? null : new CacheFiles(memory, memory.files, { worker, nowMs })
    this.files = files
    this.store = new CacheStore(memory, worker, (file) => files?.drop(file))
    this.claims = new FetchClaims(memory, worker)
    this.outdated = new OutdatedUrls(memory)
    this.#sendPort = sendPort
  }

  /** Joins another worker's fetch. */
  join(worker: number, key: string): MessagePort {
    const { port1, port2 } = new MessageChannel()
    this.#sendPort(worker, key, port2)
    return port1
  }
}
