// @module-tag slow
/**
 * Goal: private responses are never shared, whatever directives a target sends and whichever requests are concurrent. Method: a
 * gateway with two workers. The target marks each response with its intended caller. Random callers request a few URLs, many of them
 * concurrently, with purges in between.
 */
import { expect, test } from 'vitest'
import { api, consumer, targets, withKey } from 'raftway/testing'
import { Random } from '#shared/base/random.ts'
import { cacheBench } from './support.ts'

const SEED = 20_260_101
const ROUNDS = 20
const AT_ONCE = 25

const DIRECTIVES = [
  'max-age=60',
  'max-age=0',
  'no-cache',
  'private',
  'private, max-age=60',
  'max-age=60, must-revalidate',
  'max-age=60, no-cache="x-for"',
  'max-age=1, stale-while-revalidate=60',
  'no-store',
  'public, max-age=60',
  's-maxage=60',
]

type Caller = { readonly name: string; readonly fields: Readonly<Record<string, string>> }

const ALICE: Caller = { name: 'alice', fields: { 'X-Api-Key': 'K1' } }
const BOB: Caller = { name: 'bob', fields: { 'X-Api-Key': 'K2' } }
const CALLERS: readonly Caller[] = [
  ALICE,
  BOB,
  { name: 'alice+cookie', fields: { 'X-Api-Key': 'K1', Cookie: 'sid=alice+cookie' } },
  { name: 'bob+token', fields: { 'X-Api-Key': 'K2', Authorization: 'bob+token' } },
]

test('each caller gets only its own responses or public ones', async () => {
  const random = new Random(SEED)
  const bench = await cacheBench(
    {},
    { plugins: { 'key-auth': {}, cache: { staleIfError: '1m' } } },
    consumer('alice', withKey('K1')),
    consumer('bob', withKey('K2')),
  )
  bench.answer = ({ headers, url = '' }, response) => {
    const { authorization, cookie } = headers
    const name = cookie?.split('=')[1] ?? authorization ?? String(headers['x-consumer-name'])
    const directives = DIRECTIVES[Number(url.split('/')[1])] ?? ''
    const tag = `"${name}"`
    if (headers['if-none-match'] === tag) {
      response.writeHead(304, { ETag: tag, 'Cache-Control': directives, 'Set-Cookie': name }).end()
      return
    }
    const status = random.below(10) === 0 ? 503 : 200
    response.writeHead(status, { ETag: tag, 'Cache-Control': directives, 'X-For': name }).end(name)
  }
  let hits = 0
  const wrong: string[] = []
  for (let round = 0; round < ROUNDS; round++) {
    const asked = Array.from({ length: AT_ONCE }, async () => {
      const caller = CALLERS[random.below(CALLERS.length)]
      if (caller === undefined) throw new Error('there are callers')
      const kind = random.below(DIRECTIVES.length)
      const { body, headers } = await bench.get(`/${kind}/${random.below(2)}`, caller.fields)
      const isForAll = /public|s-maxage/.test(DIRECTIVES[kind] ?? '')
      if (headers['cache-status'] === 'raftway; hit') hits += 1
      // A cookie is for one client, whatever the response says.
      const cookie = headers['set-cookie']?.[0] ?? caller.name
      const isRight = cookie === caller.name && (isForAll || body === caller.name)
      if (!isRight) wrong.push(`round ${round}: ${caller.name} got ${body}: ${DIRECTIVES[kind]}`)
    })
    await Promise.all(asked)
    if (round % 10 !== 9) continue
    const purges = [{ at: round }]
    const list = { kind: 'Purge', name: 'recent', spec: { forgotten: 0, purges } }
    await bench.node.reported(await bench.node.putUnchecked(list))
  }
  expect(wrong).toEqual([])
  expect(hits).toBeGreaterThan(ROUNDS)
})

test('an internal API passes the caller of the first API to its target, and caches per caller', async () => {
  const bench = await cacheBench(
    {},
    {},
    consumer('alice', withKey('K1')),
    consumer('bob', withKey('K2')),
  )
  const spec = { internal: true, plugins: { cache: {} } }
  const outer = api('shop', '/', { api: 'inner' }, { plugins: { 'key-auth': {} } })
  await bench.put(outer, api('inner', '/', targets(bench.targetUrl), spec))
  bench.answer = ({ headers }, response) => {
    response.writeHead(200, { 'Cache-Control': 'max-age=60' }).end(headers['x-consumer-name'])
  }
  const names: string[] = []
  for (const { fields } of [ALICE, BOB, ALICE, BOB])
    names.push((await bench.get('/a', fields)).body)
  expect(names).toEqual(['alice', 'bob', 'alice', 'bob'])
  expect(bench.reached).toHaveLength(2)
})

test('a response of an internal API that checks keys itself is for one caller', async () => {
  const bench = await cacheBench(
    {},
    {},
    consumer('alice', withKey('K1')),
    consumer('bob', withKey('K2')),
  )
  const spec = { internal: true, plugins: { 'key-auth': {} } }
  const outer = api('shop', '/', { api: 'inner' }, { plugins: { cache: { defaultTtl: '1m' } } })
  await bench.put(outer, api('inner', '/', targets(bench.targetUrl), spec))
  bench.answer = ({ headers }, response) => void response.end(headers['x-consumer-name'])
  expect((await bench.get('/a')).status).toBe(401)
  expect((await bench.get('/a', ALICE.fields)).body).toBe('alice')
  expect((await bench.get('/a', BOB.fields)).body).toBe('bob')
  expect((await bench.get('/a')).status).toBe(401)
})
