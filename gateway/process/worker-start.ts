import { getCompileCacheDir } from 'node:module'
import { dirname } from 'node:path'
import { MessageChannel, type MessagePort, Worker } from 'node:worker_threads'
import { describeError } from '#shared/base/errors.ts'
import { containStrayErrors } from '../request/phases/plugin-scope.ts'
import { entryFile, withModules } from '#shared/registry/entry-file.ts'
import type { WorkerStart } from './worker-protocol.ts'

/**
 * Size of a thread's young generation, in MiB. V8 grows to it only under load. At a quarter of this size, hundreds of requests in
 * flight survive two collections, and an HTTP/2 request costs a sixth more (test/bench/proxy.ts).
 */
const WORKER_YOUNG_MIB_MAX = 24

/** A worker, wherever it runs. */
export type RunningWorker = {
  readonly channel: Worker | MessagePort
  terminate(): Promise<unknown>
}

/** Starts a worker in its own thread. `onGone` is called once, when it has ended for any reason. */
export function inNewThread(start: WorkerStart, onGone: (reason: string) => void): RunningWorker {
  const cache = getCompileCacheDir()
  const { main, argv } = withModules(entryFile('./worker-thread.ts', import.meta.url))
  const thread = new Worker(main, {
    argv,
    workerData: start,
    name: 'raftway worker',
    resourceLimits: { maxYoungGenerationSizeMb: WORKER_YOUNG_MIB_MAX },
    // A thread uses the compile cache only if its environment specifies the parent directory.
    env: cache === undefined ? process.env : { ...process.env, NODE_COMPILE_CACHE: dirname(cache) },
  })
  let failure = 'it ended'
  thread.on('error', (error) => (failure = describeError(error)))
  thread.on('exit', () => onGone(failure))
  return { channel: thread, terminate: () => thread.terminate() }
}

/**
 * Starts a worker in this thread, which saves the memory and the start of a second V8 isolate. It still receives copies
 * through a port, so plugins behave as with several workers. A crash of this worker ends the process.
 */
export function inThisThread(start: WorkerStart, onGone: (reason: string) => void): RunningWorker {
  const { port1: channel, port2 } = new MessageChannel()
  const copy = structuredClone(start)
  const stopContaining = containStrayErrors()
  let failure = 'it ended'
  const started = import('./worker.ts')
    .then(({ startWorker }) => startWorker(copy, port2))
    .catch((error: unknown) => {
      failure = describeError(error)
      channel.close()
    })
  channel.once('close', () => {
    stopContaining()
    onGone(failure)
  })
  return {
    channel,
    async terminate() {
      const stop = await started
      stop?.()
      // The supervisor still receives the messages that were sent before.
      port2.close()
    },
  }
}
