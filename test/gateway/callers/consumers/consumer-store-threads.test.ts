// @module-tag slow
/**
 * Goal: worker threads find the Consumers of their step while the supervisor writes later steps into the same memory.
 * Method: real threads, each at its own pace, and a store that changes all the time and reuses its memory.
 */
import { Worker } from 'node:worker_threads'
import { expect, test } from 'vitest'
import { ConsumerStore } from '#gateway/callers/consumers/consumer-store.ts'
import { Random } from '#shared/base/random.ts'
import { consumerText } from './consumer-texts.ts'
import type { ReaderResponse, ReaderStep } from './store-reader.ts'

const CONSUMERS = 200
const STEPS = 600
const THREADS = 3

test('threads read the Consumers of their own step while later steps are written', async () => {
  const consumerStore = new ConsumerStore()
  const random = new Random(7)
  const revisions: number[] = Array.from({ length: CONSUMERS }, () => -1)
  const wrong: string[] = []
  const threads = Array.from({ length: THREADS }, () => {
    const file = new URL('./store-reader.ts', import.meta.url)
    const thread = new Worker(file, { workerData: { memory: consumerStore.memory } })
    return { thread, at: 0, isBusy: false }
  })
  const { promise, resolve, reject } = Promise.withResolvers<void>()
  let step = 0

  function change(): void {
    step += 1
    for (let times = 0; times < 20; times++) {
      const at = random.below(CONSUMERS)
      const standing = consumerStore.standing(`c${at}`)
      if (standing !== 0) {
        consumerStore.dismiss(standing)
        consumerStore.retire(standing, step)
      }
      const isGone = random.below(5) === 0
      revisions[at] = isGone ? -1 : step
      if (isGone) continue
      // A new length each time, so that memory is split at different places.
      const keys = [`c${at} ${step}`, ...Array.from({ length: random.below(4) }, (_, i) => `${i}`)]
      consumerStore.publish(consumerStore.put(consumerText(`c${at}`, { keys }, step)), step)
    }
  }

  function give(which: (typeof threads)[number]): void {
    if (which.isBusy || step === which.at) return
    which.isBusy = true
    const message: ReaderStep = { step, slots: consumerStore.slots, revisions: [...revisions] }
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread has no origin
    which.thread.postMessage(message)
  }

  for (const which of threads) {
    which.thread.on('error', reject)
    which.thread.on('message', (answer: ReaderResponse) => {
      which.isBusy = false
      which.at = answer.step
      if (answer.wrong !== null) wrong.push(`step ${answer.step}: ${answer.wrong}`)
      consumerStore.release(Math.min(...threads.map(({ at }) => at)))
      give(which)
      if (step === STEPS && threads.every(({ at }) => at === STEPS)) resolve()
    })
  }
  function resume(): void {
    change()
    for (const which of threads) give(which)
    if (step < STEPS) setImmediate(resume)
  }
  resume()
  await promise
  await Promise.all(threads.map(({ thread }) => thread.terminate()))
  expect(wrong).toEqual([])
})
