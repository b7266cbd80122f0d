// @module-tag slow
/**
 * Goal: retries, timeouts and breakers work exactly as configured. Method: one worker and real targets
 * that fail on command, with every received request counted.
 */
import type { IncomingMessage, ServerResponse } from 'node:http'
import { afterEach, describe, expect, test } from 'vitest'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { SLOT } from '#gateway/base/metrics/slots.ts'
import { reportUpstreams } from '#gateway/upstream/report.ts'
import { until } from '../kit/until.ts'
import { api, targets } from './support/definitions.ts'
import { startOneWorker, type OneWorker } from './support/one-worker.ts'
import { startTarget, type TestTarget } from './support/target.ts'

const closing: (() => Promise<void>)[] = []

afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close()
})

type Answer = (request: IncomingMessage, response: ServerResponse) => void

async function target(answer: Answer): Promise<TestTarget> {
  const started = await startTarget(answer)
  closing.push(() => started.close())
  return started
}

const says =
  (status: number, text = ''): Answer =>
  (_request, response) => {
    response.statusCode = status
    response.end(text)
  }

const never: Answer = (request) => void request.resume()

async function worker(...definitions: readonly DefinitionInput[]): Promise<OneWorker> {
  const started = await startOneWorker(...definitions)
  closing.push(() => started.stop())
  return started
}

async function codeOf(answer: Response): Promise<string> {
  const body = (await answer.json()) as { error: { code: string } }
  return body.error.code
}

describe('retries', () => {
  test('a response with a listed status is retried on another target', async () => {
    const [ill, well] = [await target(says(503, 'ill')), await target(says(200, 'well'))]
    const retries = { attempts: 1, statuses: [502, 503] }
    const gateway = await worker(api('x', '/', { ...targets(ill.url, well.url), retries }))
    for (let i = 0; i < 4; i++) expect(await (await fetch(gateway.url)).text()).toBe('well')
    expect(gateway.slots[SLOT.retries]).toBe(2)
    // Not for a method that is not idempotent.
    const posts = [1, 2].map(() => fetch(gateway.url, { method: 'POST' }))
    const statuses = (await Promise.all(posts)).map(({ status }) => status)
    expect(statuses.toSorted((a, b) => a - b)).toEqual([200, 503])
  })

  test('the client gets the last response when no attempt is left', async () => {
    const [a, b] = [await target(says(503, 'a')), await target(says(503, 'b'))]
    const retries = { attempts: 1, statuses: [503] }
    const gateway = await worker(api('x', '/', { ...targets(a.url, b.url), retries }))
    const answer = await fetch(gateway.url)
    expect(answer.status).toBe(503)
    expect(['a', 'b']).toContain(await answer.text())
    expect(a.requests.length + b.requests.length).toBe(2)
  })

  test('a slow attempt is replaced by another, within the timeout of the request', async () => {
    const [slow, well] = [await target(never), await target(says(200, 'well'))]
    const retries = { attempts: 1, perTryTimeout: '300ms' }
    const gateway = await worker(api('x', '/', { ...targets(slow.url, well.url), retries }))
    for (let i = 0; i < 2; i++) expect(await (await fetch(gateway.url)).text()).toBe('well')
    expect(slow.requests).toHaveLength(1)
    const alone = { ...targets(slow.url), retries: { attempts: 10, perTryTimeout: '200ms' } }
    gateway.adopt(api('x', '/', { ...alone, timeouts: { request: '720ms' } }))
    const began = performance.now()
    const answer = await fetch(gateway.url)
    expect(answer.status).toBe(504)
    expect(await codeOf(answer)).toBe('UPSTREAM_TIMEOUT')
    expect(performance.now() - began).toBeGreaterThanOrEqual(710)
    expect(slow.requests.length).toBeGreaterThan(2)
    expect(slow.requests.length).toBeLessThan(6)
  })

  test('the timeout of an attempt does not apply once its body is being sent: no retry is possible', async () => {
    const slow = await target((request, response) => {
      request.resume()
      request.on('end', () => setTimeout(() => response.end('took it'), 150))
    })
    const retries = { attempts: 2, perTryTimeout: '50ms' }
    const gateway = await worker(api('x', '/', { ...targets(slow.url), retries }))
    const answer = await fetch(gateway.url, { method: 'PUT', body: 'x' })
    expect(await answer.text()).toBe('took it')
    expect(slow.requests).toHaveLength(1)
  })

  test('a body is never sent twice', async () => {
    const bodies: string[] = []
    const broken = await target((request) => {
      request.once('data', (chunk: Buffer) => {
        bodies.push(chunk.toString())
        request.socket.destroy()
      })
    })
    const well = await target((request, response) => {
      request.on('data', (chunk: Buffer) => bodies.push(chunk.toString()))
      request.on('end', () => response.end('well'))
    })
    const retries = { attempts: 3, statuses: [500, 502, 503, 504], perTryTimeout: '5s' }
    const upstream = { targets: [{ url: broken.url, weight: 1_000 }, { url: well.url }], retries }
    const gateway = await worker(api('x', '/', upstream))
    const answer = await fetch(gateway.url, { method: 'PUT', body: 'once' })
    expect(answer.status).toBe(502)
    expect(bodies).toEqual(['once'])
    expect(gateway.slots[SLOT.retries]).toBe(0)
  })

  test('each retry has a delay before it', async () => {
    const ill = await target(says(503))
    const retries = { attempts: 3, statuses: [503], backoff: { base: '40ms', max: '40ms' } }
    const gateway = await worker(api('x', '/', { ...targets(ill.url), retries }))
    const began = performance.now()
    for (let i = 0; i < 5; i++) expect((await fetch(gateway.url)).status).toBe(503)
    // Fifteen delays of 20 ms each on average: far more than without.
    expect(performance.now() - began).toBeGreaterThan(100)
    expect(ill.requests).toHaveLength(20)
  })

  test('a client that disconnects ends the delay, and nothing more is sent', async () => {
    const ill = await target(says(503))
    const retries = { attempts: 1, statuses: [503], backoff: { base: '1m', max: '1m' } }
    const gateway = await worker(api('x', '/', { ...targets(ill.url), retries }))
    const gone = new AbortController()
    const asked = fetch(gateway.url, { signal: gone.signal }).catch(() => 'gone')
    await until('the first attempt', () => gateway.slots[SLOT.retries] === 1)
    gone.abort()
    expect(await asked).toBe('gone')
    await until('the request to end', () => gateway.slots[SLOT.statusClass] === 1)
    expect(ill.requests).toHaveLength(1)
  })

  test('a budget limits them', async () => {
    const ill = await target(says(503))
    const retries = { attempts: 3, statuses: [503], budget: { percent: 20, perSecond: 0 } }
    const gateway = await worker(api('x', '/', { ...targets(ill.url), retries }))
    for (let i = 0; i < 50; i++) await fetch(gateway.url)
    expect(ill.requests.length).toBeGreaterThanOrEqual(59)
    expect(ill.requests.length).toBeLessThanOrEqual(60)
  })
})

describe('time limits of a route', () => {
  test('replace those of its upstream', async () => {
    const slow = await target(never)
    const upstream = { ...targets(slow.url), timeouts: { firstByte: '1m' } }
    const gateway = await worker(
      api('x', '/', upstream, {
        routes: [
          { path: '/first', timeouts: { firstByte: '50ms' } },
          { path: '/whole', timeouts: { request: '50ms' } },
        ],
      }),
    )
    for (const path of ['/first', '/whole']) {
      const answer = await fetch(gateway.url + path)
      expect(answer.status).toBe(504)
      expect(await codeOf(answer)).toBe('UPSTREAM_TIMEOUT')
    }
  })

  test('a limit for the request does not apply to the response body', async () => {
    const slow = await target((_request, response) => {
      response.write('begun ')
      setTimeout(() => response.end('and done'), 1_500)
    })
    const gateway = await worker(
      api('x', '/', { ...targets(slow.url), timeouts: { request: '1s' } }),
    )
    expect(await (await fetch(gateway.url)).text()).toBe('begun and done')
  })
})

describe('a breaker', () => {
  const OPENS = { requestsMin: 3, openTime: '300ms' }

  test('refuses with 503 and Retry-After, lets a probe through, and closes', async () => {
    let status = 500
    const behind = await target((request, response) => says(status)(request, response))
    const gateway = await worker(api('x', '/', { ...targets(behind.url), breaker: OPENS }))
    for (let i = 0; i < 3; i++) expect((await fetch(gateway.url)).status).toBe(500)
    const refused = await fetch(gateway.url)
    expect(refused.status).toBe(503)
    expect(await codeOf(refused)).toBe('UPSTREAM_OPEN')
    expect(refused.headers.get('retry-after')).toBe('1')
    expect(behind.requests).toHaveLength(3)
    const report = () => reportUpstreams(gateway.upstreams.all(), performance.now())[0]
    expect(report()?.breaker).toBe('open')
    // An unrelated config change does not close the breaker.
    const changed = { ...targets(behind.url), breaker: OPENS, timeouts: { idle: '5s' } }
    gateway.adopt(api('x', '/', changed))
    expect((await fetch(gateway.url)).status).toBe(503)
    await until('it to be half open', () => report()?.breaker === 'half-open')
    status = 200
    expect((await fetch(gateway.url)).status).toBe(200)
    expect(report()?.breaker).toBe('closed')
    expect((await fetch(gateway.url)).status).toBe(200)
  })

  test('learns the result of a probe when its response begins, however long that lasts', async () => {
    let isEndless = false
    const behind = await target((_request, response) => {
      response.statusCode = isEndless ? 200 : 500
      if (isEndless) response.write('begun')
      else response.end()
    })
    const gateway = await worker(api('x', '/', { ...targets(behind.url), breaker: OPENS }))
    for (let i = 0; i < 3; i++) expect((await fetch(gateway.url)).status).toBe(500)
    const report = () => reportUpstreams(gateway.upstreams.all(), performance.now())[0]
    await until('it to be half open', () => report()?.breaker === 'half-open')
    isEndless = true
    const gone = new AbortController()
    const probe = await fetch(gateway.url, { signal: gone.signal })
    expect(probe.status).toBe(200)
    expect(report()?.breaker).toBe('closed')
    gone.abort()
  })

  test('counts requests, not attempts: a successful retry is a success', async () => {
    const [ill, well] = [await target(says(503)), await target(says(200))]
    const retries = { attempts: 1, statuses: [503] }
    const upstream = { ...targets(ill.url, well.url), retries, breaker: OPENS }
    const gateway = await worker(api('x', '/', upstream))
    for (let i = 0; i < 20; i++) expect((await fetch(gateway.url)).status).toBe(200)
  })

  test('gives Retry-After in whole seconds', async () => {
    const behind = await target(says(500))
    const breaker = { requestsMin: 1, openTime: '30s' }
    const gateway = await worker(api('x', '/', { ...targets(behind.url), breaker }))
    await fetch(gateway.url)
    expect((await fetch(gateway.url)).headers.get('retry-after')).toBe('30')
  })
})
