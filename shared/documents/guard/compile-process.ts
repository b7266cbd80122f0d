// The process in which documents are compiled. A thread does the work, and this one measures its time and memory. A thread of the node
// would not do: its limit covers only the heap, one large allocation aborts the whole process, and native code cannot be interrupted.
import { Worker } from 'node:worker_threads'
import { DOCUMENTS_MIB_MAX, DOCUMENTS_MS_MAX, DOCUMENTS_STEP_MS_MAX, MIB } from './bounds.ts'
import type { CompileRequest, CompileResult, FromCompiler, Limit } from './protocol.ts'

const POLL_MS = 10
/** Below the limit of the process, so that garbage is collected before it counts. */
const HEAP_MIB_MAX = 0.75 * DOCUMENTS_MIB_MAX
/** A process that has grown by this much is replaced, so that no definition is refused for the memory of another. */
const KEPT_MIB_MAX = DOCUMENTS_MIB_MAX / 4
/** Code that blocks uses no processor time. So this share of the elapsed time counts in any case. */
const ELAPSED_SHARE_MIN = 1 / 10

type Moment = { readonly elapsedMs: number; readonly cpuMs: number }

const [main = '', ...argv] = process.argv.slice(2)
const pauses = new Int32Array(new SharedArrayBuffer(4))
const thread = new Worker(new URL(main), {
  argv,
  workerData: pauses,
  name: 'raftway documents',
  resourceLimits: { maxOldGenerationSizeMb: HEAP_MIB_MAX },
})
let idleBytes = 0
let poll: NodeJS.Timeout | undefined

thread.on('message', (message: 'ready' | CompileResult) => {
  if (message !== 'ready') return finish(message)
  idleBytes = process.memoryUsage.rss()
  send({ state: 'ready' })
})
thread.on('error', (error) => {
  if (Object(error).code !== 'ERR_WORKER_OUT_OF_MEMORY') throw error
  finish({ type: 'exceeded', limit: 'memory' })
})
process.on('message', start)
// `process.exit` would wait for the thread.
process.on('disconnect', () => process.kill(process.pid, 'SIGKILL'))

function start(request: CompileRequest): void {
  const began = now()
  const stepMsMax = DOCUMENTS_STEP_MS_MAX * Math.max(1, request.text.length / MIB)
  let step = { pauses: Atomics.load(pauses, 0), began }
  const findExceeded = (): Limit | null => {
    if (measureGrowthMib() > DOCUMENTS_MIB_MAX) return 'memory'
    if (Atomics.load(pauses, 0) !== step.pauses)
      step = { pauses: Atomics.load(pauses, 0), began: now() }
    if (measureMsSince(step.began) > stepMsMax) return 'step'
    return measureMsSince(began) > DOCUMENTS_MS_MAX ? 'time' : null
  }
  poll = setInterval(() => {
    const limit = findExceeded()
    if (limit !== null) finish({ type: 'exceeded', limit })
  }, POLL_MS)
  thread.postMessage(request, [])
}

function finish(result: CompileResult): void {
  if (poll === undefined) return
  clearInterval(poll)
  poll = undefined
  send({ result, isSpent: result.type === 'exceeded' || measureGrowthMib() > KEPT_MIB_MAX })
}

function send(message: FromCompiler): void {
  // It fails only if the parent has gone.
  process.send?.(message, () => {})
}

function now(): Moment {
  const { user, system } = process.cpuUsage()
  return { elapsedMs: performance.now(), cpuMs: (user + system) / 1_000 }
}

/** The processor time of the process includes V8's helper threads, so it may exceed the elapsed time. */
function measureMsSince(began: Moment): number {
  const current = now()
  const elapsedMs = current.elapsedMs - began.elapsedMs
  return Math.min(elapsedMs, Math.max(current.cpuMs - began.cpuMs, elapsedMs * ELAPSED_SHARE_MIN))
}

function measureGrowthMib(): number {
  return (process.memoryUsage.rss() - idleBytes) / MIB
}
