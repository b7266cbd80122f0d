// @module-tag isolated
// @module-tag slow
import { Worker } from 'node:worker_threads'
import { expect, test } from 'vitest'
import { SETTLE_GROWTH_BYTES } from '#shared/process/settle-heap.ts'
import { until } from '../../kit/until.ts'

const LEFT_BEHIND = 300_000
const THREADS = 4

// A thread that creates some 10 MB of objects, drops them, and goes idle.
const RESTING = `
import { parentPort, workerData } from 'node:worker_threads'
import { getHeapStatistics } from 'node:v8'
const { settleHeap } = await import(workerData)
const used = () => getHeapStatistics().used_heap_size
const empty = used()
let objects = Array.from({ length: ${LEFT_BEHIND} }, (_, at) => ({ at, next: null }))
const full = used()
objects = null
settleHeap()
setInterval(() => parentPort.postMessage({ added: full - empty, left: used() - empty }), 100)
`

test('idle threads free their startup garbage, even if they are idle at the same time', async () => {
  const file = new URL('../../../shared/process/settle-heap.ts', import.meta.url).href
  const code = new URL(`data:text/javascript,${encodeURIComponent(RESTING)}`)
  const threads = Array.from({ length: THREADS }, () => new Worker(code, { workerData: file }))
  const failures: unknown[] = []
  const said = threads.map(() => ({ added: 0, left: Infinity }))
  threads.forEach((thread, at) => {
    thread.on('message', (message: (typeof said)[number]) => (said[at] = message))
    thread.on('error', (error) => failures.push(error))
  })
  try {
    await until('smaller heaps', () => said.every(({ added, left }) => left < added / 4))
    for (const { added } of said) expect(added).toBeGreaterThan(5_000_000)
    expect(failures).toEqual([])
  } finally {
    await Promise.all(threads.map((thread) => thread.terminate()))
  }
})

// A thread that collects after its start, then creates and drops as much again, and goes idle.
const WORKING_AGAIN = `
import { parentPort, workerData } from 'node:worker_threads'
import { getHeapStatistics } from 'node:v8'
const { settleHeap } = await import(workerData)
const resident = () => getHeapStatistics().total_physical_size
const make = () => Array.from({ length: ${LEFT_BEHIND} }, (_, at) => ({ at, next: null }))
settleHeap(0)
let rounds = 0
let full = 0
parentPort.on('message', () => {
  const objects = make()
  full = resident()
  rounds += Math.min(objects.length, 1)
})
setInterval(() => parentPort.postMessage({ rounds, full, now: resident() }), 100)
`

test('an idle thread also frees the garbage of later work', async () => {
  const file = new URL('../../../shared/process/settle-heap.ts', import.meta.url).href
  const code = new URL(`data:text/javascript,${encodeURIComponent(WORKING_AGAIN)}`)
  const thread = new Worker(code, { workerData: file })
  let said = { rounds: 0, full: 0, now: 0 }
  thread.on('message', (message: typeof said) => (said = message))
  try {
    for (const round of [1, 2, 3]) {
      thread.postMessage('work', [])
      const isSmaller = () => said.rounds === round && said.now < said.full - SETTLE_GROWTH_BYTES
      await until(`a smaller heap after round ${round}`, isSmaller)
      expect(said.full).toBeGreaterThan(SETTLE_GROWTH_BYTES)
    }
  } finally {
    await thread.terminate()
  }
})
