import { performance } from 'node:perf_hooks'
import { MessageChannel, type MessagePort } from 'node:worker_threads'
import type { CacheMemory } from './cache-memory.ts'
import { CacheFiles } from './cache-files.ts'
import { CacheStore } from './cache-store.ts'
import { FetchClaims } from './fetch-claims.ts'
import { OutdatedUrls } from './outdated-urls.ts'
import { PurgeLog } from './purge-log.ts'

/** Takes part in the fetch of a key. The port is closed when the fetch or the other worker has ended. */
type Join = (key: string, port: MessagePort) => void

/** Asks the supervisor to bring a port to another worker. It closes the port if there is no such worker. */
type Tell = (message: {
  readonly type: 'join-fetch'
  readonly worker: number
  readonly key: string
  readonly port: MessagePort
}) => void

/** What one worker uses of the cache that all share. */
export class WorkerCache {
  /** Index of the worker. */
  readonly worker: number
  /** Milliseconds on a clock that is the same for all workers, and never jumps. */
  readonly nowMs: () => number
  readonly store: CacheStore
  /** Null: large bodies are not stored. */
  readonly files: CacheFiles | null
  readonly claims: FetchClaims
  readonly outdated: OutdatedUrls
  readonly purges = new PurgeLog()
  /** Hears when another worker waits for a fetch of this one. Null: nothing is fetched yet. */
  onJoin: Join | null = null
  /** Ends the fetches that no client waits for. */
  onClose: () => void = () => {}
  readonly #tell: Tell

  constructor(memory: CacheMemory, worker: number, tell: Tell, nowMs = sharedClock()) {
    this.worker = worker
    this.nowMs = nowMs
    const files =
      memory.files === null ? null : new CacheFiles(memory, memory.files, { worker, nowMs })
    this.files = files
    this.store = new CacheStore(memory, worker, (file) => files?.drop(file))
    this.claims = new FetchClaims(memory, worker)
    this.outdated = new OutdatedUrls(memory)
    this.#tell = tell
  }

  /** Takes part in a fetch of another worker. */
  join(worker: number, key: string): MessagePort {
    const { port1, port2 } = new MessageChannel()
    this.#tell({ type: 'join-fetch', worker, key, port: port2 })
    return port1
  }

  /** Another worker wants to take part in a fetch of this one. */
  joined(key: string, port: MessagePort): void {
    if (this.onJoin === null) port.close()
    else this.onJoin(key, port)
  }
}

/** The clock of the cache in a thread. `performance.now` begins anew in each. */
function sharedClock(): () => number {
  const offsetMs = Number(process.hrtime.bigint()) / 1e6 - performance.now()
  return () => performance.now() + offsetMs
}
