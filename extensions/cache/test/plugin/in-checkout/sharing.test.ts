// @module-tag slow
/**
 * Goal: identical requests reach the target once, whichever worker gets them, and no client waits longer than it would alone. Method:
 * whole gateways with one worker and with two, and many concurrent connections.
 */
import type { ServerResponse } from 'node:http'
import { once } from 'node:events'
import { describe, expect, test } from 'vitest'
import { cacheBench } from './support.ts'
import { readAll } from '../support.ts'
import { until } from '#test/kit/until.ts'

const CLIENTS = 50
const PUBLIC = { 'Cache-Control': 'public, max-age=60' }

describe.each([1, 2])('with %d workers', (workers) => {
  test('identical concurrent requests reach the target once, and all get its response', async () => {
    const bench = await cacheBench({ workers })
    bench.answer = (_request, response) => {
      setTimeout(() => response.writeHead(200, PUBLIC).end('hello'), 50)
    }
    const all = await Promise.all(Array.from({ length: CLIENTS }, () => bench.get('/a')))
    expect(all.map(({ body }) => body)).toEqual(Array(CLIENTS).fill('hello'))
    expect(bench.reached).toHaveLength(1)
    expect((await bench.get('/a')).headers['cache-status']).toBe('raftway; hit')
    expect(bench.reached).toHaveLength(1)
  })

  test('waiting clients receive the chunks as they arrive', async () => {
    const bench = await cacheBench({ workers })
    let target: ServerResponse | null = null
    bench.answer = (_request, response) => {
      target = response
      response.writeHead(200, PUBLIC).write('one ')
    }
    const responses = await Promise.all(Array.from({ length: 10 }, () => bench.open('/a')))
    const first = await Promise.all(
      responses.map(async (response) => String((await once(response, 'data'))[0])),
    )
    expect(first).toEqual(Array(10).fill('one '))
    const late = await bench.open('/a')
    void target!.end('two')
    const rest = await Promise.all([...responses, late].map(readAll))
    expect(rest.map(({ body }) => body)).toEqual([...Array<string>(10).fill('two'), 'one two'])
    expect(bench.reached).toHaveLength(1)
  })

  test('if a response is private, the other clients send their own requests immediately and concurrently', async () => {
    const bench = await cacheBench({ workers })
    const waiting: ServerResponse[] = []
    bench.answer = (_request, response) => void waiting.push(response)
    const all = Array.from({ length: CLIENTS }, () => bench.get('/a'))
    const privately = { 'Surrogate-Control': 'private' }
    const [first] = await until('the first request', () => waiting.length > 0 && waiting.splice(0))
    first!.writeHead(200, privately).end('0')
    await until('all the others at the same time', () => waiting.length === CLIENTS - 1)
    waiting.forEach((response, at) => response.writeHead(200, privately).end(String(at + 1)))
    const received = await Promise.all(all)
    const bodies = received.map(({ body }) => Number(body))
    expect(bodies.toSorted((a, b) => a - b)).toEqual([...Array(CLIENTS).keys()])
    for (const { headers } of received) {
      expect(headers['cache-status']).toBe('raftway; fwd=miss')
      expect(headers).not.toHaveProperty('surrogate-control')
    }
  })

  test('a request with credentials waits for no other while nothing is known about the URL', async () => {
    const bench = await cacheBench({ workers })
    for (const name of ['cookie', 'authorization', 'x-auth-token']) {
      const held: ServerResponse[] = []
      bench.answer = ({ headers }, response) =>
        void (headers[name] === 'ann'
          ? held.push(response)
          : response.writeHead(200, PUBLIC).end('bob'))
      const ann = bench.get(`/${name}`, { [name]: 'ann' })
      await until(() => held.length > 0)
      // A request that has given up waiting does not store its response.
      const { headers } = await bench.get(`/${name}`, { [name]: 'bob' })
      expect(headers['cache-status']).toBe('raftway; fwd=miss; stored')
      held[0]?.end()
      await ann
    }
  })

  test('a long poll without credentials holds up the next one only briefly, and keeps its error', async () => {
    const bench = await cacheBench({ workers })
    const held: ServerResponse[] = []
    bench.answer = (_request, response) => void held.push(response)
    const both = [bench.get('/poll'), bench.get('/poll')]
    await until('both polls', () => held.length === 2)
    held[0]?.socket?.end('broken\r\n\r\n')
    held[1]?.end()
    expect(new Set((await Promise.all(both)).map(({ status }) => status))).toEqual(
      new Set([200, 502]),
    )
  })

  test('when the first of many clients disconnects, the others still get the response', async () => {
    const bench = await cacheBench({ workers })
    let target: ServerResponse | null = null
    bench.answer = (_request, response) => {
      target = response
      response.writeHead(200, PUBLIC).write('one ')
    }
    const first = await bench.open('/a')
    const others = await Promise.all(Array.from({ length: 10 }, () => bench.open('/a')))
    first.destroy()
    await once(first, 'close')
    void target!.end('two')
    const bodies = (await Promise.all(others.map(readAll))).map(({ body }) => body)
    expect(bodies).toEqual(Array(10).fill('one two'))
    expect(bench.reached).toHaveLength(1)
  })
})
