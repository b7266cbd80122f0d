// Goal: workers get a node's counts and quotas complete or not at all. Method: a port where another server responds
// first, then a node.
// @module-tag slow
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { ControlAccess } from '#gateway/control/control-access.ts'
import { CountReporter } from '#gateway/control/count-reporter.ts'
import { readCountsResponse, readUsageResponse } from '#gateway/control/node-responses.ts'
import { packColumns, unpackTotals } from '#gateway/callers/quotas/usage-columns.ts'
import { KeptList } from '#shared/process/kept-list.ts'
import { UsageReporter, type UsageReceiver } from '#gateway/callers/quotas/usage-reporter.ts'
import { SILENT } from '#shared/base/logger.ts'
import type { UsageReport } from '#shared/protocols/usage-protocol.ts'
import { startTarget, type TestTarget } from '../support/target.ts'
import { until } from '../../kit/until.ts'
import { temporaryFolder } from '../../kit/folders.ts'

const TOTAL = { consumer: 'ada', quota: 'calls', startMs: 5, used: -2 }
const COUNTED = [-1, 2 ** 31 - 1, 0, 10, 1_000, 0, 3]

test.each([
  null,
  'hello',
  [],
  {},
  { totals: {} },
  { totals: [null] },
  { totals: [TOTAL, { ...TOTAL, used: '3' }] },
  { totals: [{ ...TOTAL, startMs: null }] },
  { totals: [{ ...TOTAL, quota: undefined }] },
])('%j is not a valid usage response', (answer) => {
  expect(readUsageResponse(answer)).toBeNull()
})

test.each([
  null,
  {},
  { counts: [] },
  { seed: [1], counts: [] },
  { seed: [1, 2 ** 31], counts: [] },
  { seed: [1, 2], counts: {} },
  { seed: [1, 2], counts: [COUNTED.slice(1)] },
  { seed: [1, 2], counts: [COUNTED.with(2, 3)] },
  { seed: [1, 2], counts: [COUNTED.with(4, 0)] },
  { seed: [1, 2], counts: [COUNTED, COUNTED.with(6, 0.5)] },
])('%j is not a valid counts response', (answer) => {
  expect(readCountsResponse(answer)).toBeNull()
})

let dir: string
let access: ControlAccess
let node: TestTarget
/** The responses in order. The last one repeats. */
let answers: string[]

beforeEach(async () => {
  dir = temporaryFolder()
  access = new ControlAccess({ name: 'gw', dataDir: dir, token: null, ca: null, logger: SILENT })
  node = await startTarget((_request, response) => {
    response.end(answers.length > 1 ? answers.shift() : answers[0])
  })
})

afterEach(async () => {
  access.close()
  await node.close()
})

test('usage is sent until a node responds, and only a valid response counts', async () => {
  answers = ['<html>', '{"totals":[{}]}', JSON.stringify({ totals: [TOTAL] })]
  const file = new KeptList<UsageReport>(join(dir, 'usage.pending'), 'usage', SILENT)
  const reporter = new UsageReporter({ name: 'gw', access: () => access, file, logger: SILENT })
  const learnt: unknown[] = []
  reporter.follow(node.url)
  const worker: UsageReceiver = {
    applyUsage: (totals, through) => learnt.push([unpackTotals(totals), through]),
  }
  reporter.add(worker, 7, packColumns([{ ...TOTAL, used: 1, periodMs: 1_000 }]))
  await until('it is answered', () => learnt[0] ?? null)
  expect(learnt).toEqual([[[TOTAL], 7]])
  expect(node.requests).toHaveLength(3)
  await reporter.close(10)
})

test('counts of other gateways are accepted only from a node', async () => {
  const good = { seed: [1, 2], counts: [COUNTED] }
  answers = ['{"seed":[1,2],"counts":[[1]]}', 'null', JSON.stringify(good)]
  const learnt: unknown[] = []
  const reporter = new CountReporter({
    name: 'gw',
    access: () => access,
    onResponse: (answer) => learnt.push(answer),
    logger: SILENT,
  })
  reporter.follow(node.url)
  reporter.add([])
  await until('it is answered', () => learnt[0] ?? null)
  expect(learnt[0]).toEqual(good)
  reporter.close()
})

test('the hash seed of shared limits is requested until the cluster has one', async () => {
  const [none, some] = [
    { seed: null, counts: [] },
    { seed: [1, 2], counts: [] },
  ]
  answers = [JSON.stringify(none), JSON.stringify(none), JSON.stringify(some)]
  const learnt: unknown[] = []
  const reporter = new CountReporter({
    name: 'gw',
    access: () => access,
    onResponse: ({ seed }) => learnt.push(seed),
    logger: SILENT,
  })
  reporter.follow(node.url)
  await until('it has it', () => (learnt.length === 3 ? true : null))
  expect(learnt).toEqual([null, null, [1, 2]])
  reporter.close()
})
