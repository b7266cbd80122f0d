/** Goal: an overloaded worker refuses requests, those of important clients last. */
import '../../kit/test-plugins.ts'
import { expect, test } from 'vitest'
import { watchLateness } from '#gateway/process/lateness.ts'
import { LoadShedder } from '#gateway/callers/limits/load-shedder.ts'
import { api, targets } from '../support/definitions.ts'
import { startImpatientWorker } from '../support/one-worker.ts'
import { sendRaw } from '../support/raw-client.ts'
import { startRawTarget } from '../support/target.ts'
import { until } from '../../kit/until.ts'
import { consumer, plan, withKey } from '../support/plugin-bench.ts'

/** The statuses of requests by path, while a worker sheds this share of its load. */
async function statuses(looksTooLate: number): Promise<Record<string, string>> {
  const shedding = new LoadShedder(50)
  for (let i = 0; i < looksTooLate; i++) shedding.recordLag(51)
  const target = await startRawTarget((socket) => {
    socket.write('HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok')
  })
  const upstream = targets(target.url)
  const worker = await startImpatientWorker(
    { shedding },
    api('open', '/open/', upstream),
    api('keyed', '/keyed/', upstream, { plugins: { 'test-key': {} } }),
    plan('gold', { priority: 1 }),
    plan('low', { priority: -1 }),
    consumer('gold', { ...withKey('gold'), plans: ['gold'] }),
    consumer('low', { ...withKey('low'), plans: ['low'] }),
  )
  const ask = async (path: string, key: string): Promise<string> => {
    const head = `GET ${path} HTTP/1.1\r\nHost: x\r\nX-Api-Key: ${key}\r\nConnection: close\r\n\r\n`
    return sendRaw(worker.port, head)
  }
  try {
    return {
      nobody: await ask('/open/', ''),
      gold: await ask('/keyed/', 'gold'),
      low: await ask('/keyed/', 'low'),
    }
  } finally {
    await worker.stop()
    await target.close()
  }
}

test('without overload all requests pass', async () => {
  for (const answer of Object.values(await statuses(0))) expect(answer).toMatch(/^HTTP\/1.1 200 /)
})

test('at 50 % no request with low priority passes, and every one with high priority', async () => {
  const { gold, low } = await statuses(5)
  expect(gold).toMatch(/^HTTP\/1.1 200 /)
  expect(low).toMatch(/^HTTP\/1.1 503 /)
  expect(low).toContain('Retry-After: 1\r\n')
  expect(low).toContain('"code":"OVERLOADED"')
})

test('at 100 % no request passes, even on routes without plugins', async () => {
  for (const answer of Object.values(await statuses(10))) expect(answer).toMatch(/^HTTP\/1.1 503 /)
})

test('a blocked event loop is detected', async () => {
  const startedAt = performance.now()
  const looks: number[] = []
  const stop = watchLateness(
    () => performance.now(),
    (lateMs) => looks.push(lateMs),
  )
  await until('a first look', () => looks.length > 0)
  const untilMs = performance.now() + 150
  while (performance.now() < untilMs);
  await until('a late look', () => looks.some((lateMs) => lateMs > 100))
  stop()
  expect(Math.max(...looks)).toBeLessThan(performance.now() - startedAt)
})
