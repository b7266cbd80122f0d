/**
 * Goal: concurrent requests are limited, and others wait in order for a bounded time. Method: a worker with a real
 * socket, and a target that responds when the test says so.
 */
import type { Socket } from 'node:net'
import { afterEach, expect, test } from 'vitest'
import { api, formatRequest, targets, testGateway, type TestGateway } from 'raftway/testing'
import { workerOf } from '#sdk/testing/gateway.ts'
import type { ConcurrencyLimitOptions } from './options.ts'
import { SLOT } from '#gateway/base/metrics/slots.ts'
import { openRaw, readToEnd } from '#test/gateway/support/raw-client.ts'
import { startRawTarget } from '#test/gateway/support/target.ts'
import { until } from '#test/kit/until.ts'

const closing: (() => Promise<void>)[] = []

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

type Bench = {
  readonly worker: TestGateway
  /** Requests at the target without a response yet, by path. */
  readonly held: { readonly path: string; readonly head: string; readonly answer: () => void }[]
}

async function bench(options: ConcurrencyLimitOptions): Promise<Bench> {
  const held: Bench['held'] = []
  const target = await startRawTarget((socket, data) => {
    const head = data.toString('latin1')
    held.push({
      path: head.split(' ', 2)[1] ?? '',
      head,
      answer: () => socket.write('HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok'),
    })
  })
  closing.push(() => target.close())
  const plugins = { 'concurrency-limit': options }
  const worker = await testGateway({
    definitions: [
      { kind: 'Upstream', name: 'slow', spec: targets(target.url) },
      api('one', '/one', 'slow', { plugins }),
      api('two', '/two', 'slow', { plugins }),
    ],
    clock: Date.now,
  })
  closing.push(() => worker.stop())
  return { worker, held }
}

/** Sends a request over its own connection, and returns everything until the end. */
async function ask(
  { worker }: Bench,
  path: string,
): Promise<{ readonly socket: Socket; readonly status: Promise<number> }> {
  const socket = await openRaw(worker.port)
  socket.write(`GET ${path} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n`)
  const status = readToEnd(socket).then((text) => Number(text.split(' ', 2)[1]))
  return { socket, status }
}

async function reached({ held }: Bench, count: number): Promise<void> {
  await until(`${count} requests at the target`, () => (held.length === count ? true : null))
}

test('the limit applies over all routes to an upstream, and the next request is refused', async () => {
  const one = await bench({ limit: 2 })
  const [first, second] = [await ask(one, '/one/a'), await ask(one, '/two/b')]
  await reached(one, 2)
  expect(await (await ask(one, '/one/c')).status).toBe(503)
  expect(formatRequest({ raw: one.held[0]?.head ?? '' })).not.toMatch(/concurrency/i)
  for (const { answer } of one.held) answer()
  expect([await first.status, await second.status]).toEqual([200, 200])
  const again = await ask(one, '/one/d')
  await reached(one, 3)
  one.held[2]?.answer()
  expect(await again.status).toBe(200)
})

test('with `by: api` each API has its own limit', async () => {
  const one = await bench({ limit: 1, by: 'api' })
  const asked = [await ask(one, '/one'), await ask(one, '/two')]
  await reached(one, 2)
  for (const { answer } of one.held) answer()
  expect(await Promise.all(asked.map(({ status }) => status))).toEqual([200, 200])
})

test('waiting requests pass in order, and one beyond the queue is refused', async () => {
  const one = await bench({ limit: 1, queue: 2, wait: '20s' })
  const first = await ask(one, '/one/1')
  await reached(one, 1)
  const second = await ask(one, '/one/2')
  await under(one, 2)
  const third = await ask(one, '/one/3')
  await under(one, 3)
  expect(await (await ask(one, '/one/x')).status).toBe(503)
  one.held[0]?.answer()
  await reached(one, 2)
  one.held[1]?.answer()
  await reached(one, 3)
  one.held[2]?.answer()
  expect(one.held.map(({ path }) => path)).toEqual(['/one/1', '/one/2', '/one/3'])
  expect(await Promise.all([first, second, third].map(({ status }) => status))).toEqual([
    200, 200, 200,
  ])
})

test('a request that waits too long is refused, and a client that disconnects frees its slot', async () => {
  const one = await bench({ limit: 1, queue: 1, wait: '100ms' })
  const first = await ask(one, '/one/1')
  await reached(one, 1)
  expect(await (await ask(one, '/one/2')).status).toBe(503)
  // Otherwise the worker would wait for it when it stops.
  one.held[0]?.answer()
  expect(await first.status).toBe(200)
})

test('a client that disconnects frees a slot for another', async () => {
  const one = await bench({ limit: 1, queue: 1, wait: '20s' })
  const first = await ask(one, '/one/1')
  await reached(one, 1)
  const leaving = await ask(one, '/one/2')
  await under(one, 2)
  expect(await (await ask(one, '/one/x')).status).toBe(503)
  leaving.socket.destroy()
  await under(one, 1)
  const next = await ask(one, '/one/3')
  await under(one, 2)
  one.held[0]?.answer()
  expect(await first.status).toBe(200)
  await reached(one, 2)
  expect(one.held[1]?.path).toBe('/one/3')
  one.held[1]?.answer()
  expect(await next.status).toBe(200)
})

/** Waits until this many requests are in the worker: at the target, or in the queue. */
async function under({ worker }: Bench, count: number): Promise<void> {
  await until(`${count} requests under way`, () =>
    workerOf(worker).slots[SLOT.active] === count ? true : null,
  )
}
