// The main file of a worker's thread.
import { parentPort, workerData } from 'node:worker_threads'
import { assert } from '#shared/base/assert.ts'
import { containStrayErrors } from '../request/phases/plugin-scope.ts'
import type { WorkerStart } from './worker-protocol.ts'
import { startWorker } from './worker.ts'

assert(parentPort !== null, 'this file runs as a worker thread')
containStrayErrors()
await startWorker(workerData as WorkerStart, parentPort) // Only `inNewThread` starts this file.
