/**
 * Goal: a public response may have fields that are private to one client. They reach no other client, neither from the store nor while
 * it waits for the same response. Method: a target that puts its caller's name in a field, and two callers.
 */
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import type { ClientRequest, ServerResponse } from 'node:http'
import { expect, test } from 'vitest'
import { api, consumer, targets, withKey } from 'raftway/testing'
import { clockBench, readAll, type ClockBench, type Received, until } from './support.ts'

const ALICE = { 'X-Api-Key': 'K1' }
const BOB = { 'X-Api-Key': 'K2' }

async function benchOfTwo(): Promise<ClockBench> {
  const people = [consumer('alice', withKey('K1')), consumer('bob', withKey('K2'))]
  const bench = await clockBench({}, ...people)
  const upstream = { ...targets(bench.gateway.target.url), earlyHints: 'all' as const }
  bench.gateway.apply(api('shop', '/', upstream, { plugins: { 'key-auth': {}, cache: {} } }))
  return bench
}

/** Alice sends a request, and Bob waits for the same response, which `respond` sends. */
async function askTogether(
  bench: ClockBench,
  respond: (response: ServerResponse) => void,
): Promise<readonly Received[]> {
  // Different callers wait for each other only if the URL is known to be public.
  bench.answer = (_request, response) =>
    void response.writeHead(200, { 'Cache-Control': 'public, max-age=0', ETag: '"a"' }).end('all')
  await bench.get('/a', ALICE)
  const asked: ServerResponse[] = []
  bench.answer = ({ url }, response) => void (url === '/a' ? asked.push(response) : response.end())
  const alice = bench.get('/a', ALICE)
  const [response] = await until(() => asked.length > 0 && asked)
  const bob = bench.get('/a', BOB)
  // The gateway receives Bob's request before this one.
  await bench.get('/b', BOB)
  respond(response!)
  const both = await Promise.all([alice, bob])
  expect(both[1].headers['cache-status']).toMatch(/collapsed|fwd=stale/)
  return both
}

const userOf = ({ headers }: Received): unknown => headers['x-user']

test.each(['private', 'no-cache'])('%s="x-user" in a 304', async (directive) => {
  const bench = await benchOfTwo()
  bench.answer = ({ headers }, response) => {
    const isKnown = headers['if-none-match'] !== undefined
    const fields = {
      ETag: '"a"',
      'Cache-Control': `public, max-age=${isKnown ? 60 : 0}, ${directive}="x-user"`,
      'X-User': headers['x-consumer-name'],
    }
    response.writeHead(isKnown ? 304 : 200, fields).end(isKnown ? undefined : 'all')
  }
  const all = [
    await bench.get('/a', ALICE),
    await bench.get('/a', ALICE),
    await bench.get('/a', BOB),
  ]
  expect(all.map(userOf)).toEqual(['alice', 'alice', undefined])
  expect(all.map(({ body }) => body)).toEqual(['all', 'all', 'all'])
})

test.each(['private', 'no-cache'])('%s="x-user" for waiting clients', async (directive) => {
  const bench = await benchOfTwo()
  const fields = { 'Cache-Control': `public, max-age=0, ${directive}="x-user"`, ETag: '"a"' }
  const whole = await askTogether(bench, (response) => {
    response.writeHead(200, { ...fields, 'X-User': 'alice' }).end('all')
  })
  expect(whole.map(userOf)).toEqual(['alice', undefined])
  const validated = await askTogether(bench, (response) => {
    response.writeHead(304, { ...fields, 'X-User': 'alice' }).end()
  })
  expect(validated.map(userOf)).toEqual(['alice', undefined])
})

test('interim responses are for the client whose request was sent', async () => {
  const bench = await benchOfTwo()
  const informed: unknown[] = []
  // Node reports interim responses only on the request object.
  const onCreated = (message: unknown): void => {
    const { request } = message as { readonly request: ClientRequest }
    request.on('information', () => informed.push(request.getHeader('x-api-key')))
  }
  subscribe('http.client.request.created', onCreated)
  const both = await askTogether(bench, (response) => {
    response.writeEarlyHints({ link: '</of/alice.css>; rel=preload' })
    response.writeHead(200, { 'Cache-Control': 'public, max-age=60' }).end('all')
  })
  unsubscribe('http.client.request.created', onCreated)
  expect(informed).toEqual(['K1'])
  expect(both.map(({ body }) => body)).toEqual(['all', 'all'])
})

test('trailers are for the client whose request was sent', async () => {
  const bench = await benchOfTwo()
  const asked: ServerResponse[] = []
  bench.answer = ({ headers }, response) => {
    response.writeHead(200, { 'Cache-Control': 'public, max-age=60', Trailer: 'X-User' })
    response.write(headers['x-consumer-name'])
    asked.push(response)
  }
  const takes = { TE: 'trailers', Connection: 'TE' }
  const both = [
    await bench.open('/a', { ...ALICE, ...takes }),
    await bench.open('/a', { ...BOB, ...takes }),
  ]
  for (const response of asked) {
    response.addTrailers({ 'X-User': 'alice' })
    response.end()
  }
  const bodies = await Promise.all(both.map(readAll))
  expect(bodies.map(({ body }) => body)).toEqual(['alice', 'alice'])
  expect(both.map(({ trailers }) => trailers['x-user'])).toEqual(['alice', undefined])
})

test('Surrogate-Control of a 304 counts', async () => {
  const bench = await benchOfTwo()
  bench.answer = ({ headers }, response) => {
    const isKnown = headers['if-none-match'] !== undefined
    const fields = {
      ETag: '"a"',
      'Cache-Control': 'public, max-age=60',
      'Surrogate-Control': isKnown ? 'no-store' : 'public, max-age=0',
      'X-User': headers['x-consumer-name'],
    }
    response.writeHead(isKnown ? 304 : 200, fields).end(isKnown ? undefined : 'all')
  }
  const all = [
    await bench.get('/a', ALICE),
    await bench.get('/a', ALICE),
    await bench.get('/a', BOB),
  ]
  expect(all.map(userOf)).toEqual(['alice', 'alice', 'bob'])
})

test('a page that is public for guests does not make users with cookies wait for each other', async () => {
  const bench = await clockBench({ cache: {} })
  const held: ServerResponse[] = []
  bench.answer = ({ headers: { cookie } }, response) => {
    const control = cookie === undefined ? 'public, max-age=0' : 'private'
    if (cookie === 'ann') held.push(response)
    else response.writeHead(200, { 'Cache-Control': control, ETag: '"a"' }).end()
  }
  await bench.get('/a')
  await bench.get('/a', {}, 'DELETE')
  bench.gateway.nowMs += 1_000
  await bench.get('/a', { cookie: 'bob' })
  bench.gateway.nowMs += 11_000
  const both = [1, 2].map(() => bench.get('/a', { cookie: 'ann' }))
  await until(() => held.length === 2)
  for (const response of held) response.end()
  expect(await Promise.all(both)).toMatchObject([{ status: 200 }, { status: 200 }])
})
