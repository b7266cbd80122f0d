// A worker thread that keeps looking up all Consumers of its step while the test changes the store.
import '#bin/modules.ts'
import { parentPort, workerData } from 'node:worker_threads'
import { Consumers } from '#gateway/callers/consumers/consumers.ts'
import type { ConsumerMemory } from '#gateway/callers/consumers/consumer-memory.ts'
import type { ConsumerSlots } from '#gateway/callers/consumers/consumer-index.ts'
import { getOrCreate } from '#shared/base/get-or-create.ts'
import { hashOf } from './consumer-texts.ts'

/** One step. If `revisions[7]` is 12, Consumer `c7` has the key `c7 12`. -1: it does not exist. */
export type ReaderStep = {
  readonly step: number
  readonly slots: ConsumerSlots
  readonly revisions: readonly number[]
}
/** The error at a step, or null. */
export type ReaderResponse = { readonly step: number; readonly wrong: string | null }

const consumers = new Consumers((workerData as { memory: ConsumerMemory }).memory)

const hashes = new Map<string, string>()

/** Cached, so that the thread spends its time in the shared memory. */
function keyHash(at: number, revision: number): string {
  return getOrCreate(hashes, `c${at} ${revision}`, hashOf)
}

function wrongAt({ revisions }: ReaderStep): string | null {
  for (const [at, revision] of revisions.entries()) {
    const name = consumers.byName(`c${at}`)?.name ?? null
    if (name !== (revision < 0 ? null : `c${at}`)) return `c${at} is ${name}, not at ${revision}`
    const key = consumers.byKey(keyHash(at, revision))?.identity.consumer?.name ?? null
    if (key !== name) return `the key of c${at} at ${revision} is that of ${key}`
    if (consumers.byKey(keyHash(at, revision - 1)) !== null) return `c${at} has an old key`
  }
  return null
}

parentPort?.on('message', (step: ReaderStep) => {
  consumers.adopt(step.step, step.slots)
  let wrong: string | null = null
  // Long enough for the writer to be in the middle of later steps.
  for (let times = 0; times < 3 && wrong === null; times++) wrong = wrongAt(step)
  const answer: ReaderResponse = { step: step.step, wrong }
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread has no origin
  parentPort?.postMessage(answer)
})
