import { getCompileCacheDir } from 'node:module'
import { dirname } from 'node:path'
import { MessageChannel, type MessagePort, Worker } from 'node:worker_threads'
import type { WorkerStart } from './worker-protocol.ts'

/**
 * Size of a worker's young generation, in MiB. V8 grows to it only under load. At a quarter of this size, hundreds of requests in
 * flight survive two collections, and an HTTP/2 request costs a sixth more (test/bench/proxy.ts).
 */
const WORKER_YOUNG_MIB_MAX = 24

/** Data of a new thread. It loads its code, then waits on this port for its `WorkerStart`. */
export type WorkerThreadData = { readonly startPort: MessagePort }

type Waiting = { readonly thread: Worker; readonly startPort: MessagePort }

// The compiled package contains no TypeScript.
const WORKER_FILE = import.meta.url.endsWith('.ts') ? './worker.ts' : './worker.js'

let prepared: Waiting | null = null

/**
 * Starts the first worker thread early, so that it loads its code while this thread still loads its own. That makes a
 * gateway ready 0.1 s sooner. The process may exit without using the thread.
 */
export function prepareWorkerThread(): void {
  const waiting = newThread()
  prepared = waiting
  waiting.thread.unref()
  // An error is reported when the next thread starts.
  waiting.thread.on('error', () => {})
  waiting.thread.on('exit', () => {
    if (prepared === waiting) prepared = null
  })
}

/** Starts `worker.ts` in the prepared thread or in a new one. */
export function startWorkerThread(start: WorkerStart): Worker {
  const { thread, startPort } = prepared ?? newThread()
  prepared = null
  thread.ref()
  startPort.postMessage(start, [])
  return thread
}

function newThread(): Waiting {
  const cache = getCompileCacheDir()
  const { port1: startPort, port2 } = new MessageChannel()
  const workerData: WorkerThreadData = { startPort: port2 }
  const thread = new Worker(new URL(WORKER_FILE, import.meta.url), {
    workerData,
    transferList: [port2],
    name: 'raftway worker',
    resourceLimits: { maxYoungGenerationSizeMb: WORKER_YOUNG_MIB_MAX },
    // A thread uses the compile cache only if its environment specifies the parent directory.
    env: cache === undefined ? process.env : { ...process.env, NODE_COMPILE_CACHE: dirname(cache) },
  })
  return { thread, startPort }
}
