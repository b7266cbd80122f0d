// @module-tag processes
/**
 * Goal: clients keep the keys that only an old gateway knows. Method: real nodes and gateways, and a server that responds like an old
 * gateway.
 */
import { createServer, type IncomingMessage, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import { eventually } from '#test/kit/until.ts'
import { put } from '#test/kit/put.ts'
import { call, Fleet, type Json } from '#test/processes/processes.ts'

const GOOD = ['good-key-0123456789-a', 'good-key-0123456789-b', 'good-key-0123456789-c']

let fleet: Fleet
/** The requests that the old gateway received. */
let asked: { method: string; url: string; key: unknown }[]
let old: Server
let status: (request: IncomingMessage) => number

beforeEach(async () => {
  fleet = new Fleet()
  asked = []
  status = ({ url, headers }) =>
    GOOD.some((key) => headers['x-api-key'] === key || url?.includes(key) === true) ? 200 : 403
  old = createServer((request, response) => {
    const { method = '', url = '', headers } = request
    asked.push({ method, url, key: headers['x-api-key'] })
    response.statusCode = status(request)
    response.end('old')
  })
  await new Promise<void>((resolve) => old.listen(0, '127.0.0.1', resolve))
})

afterEach(async () => {
  await fleet.close()
  old.close()
  old.closeAllConnections()
})

async function setUp(gateways: number, until = '2999-01-01T00:00:00Z') {
  await fleet.form(1)
  const node = fleet.nodes[0]?.url ?? ''
  await put(node, 'plans/gold', {}, { labels: { team: 'shop' } })
  const { port } = old.address() as AddressInfo
  const adopt = { url: `http://127.0.0.1:${port}/v1/ping?a=b`, until, plans: ['gold'] }
  await put(
    node,
    'apis/shop',
    {
      routes: [{ path: '/' }],
      upstream: { targets: [{ url: await fleet.target('a') }] },
      plugins: { 'key-auth': { query: 'api_key', adopt } },
    },
    { labels: { team: 'shop' } },
  )
  const started = await Promise.all(Array.from({ length: gateways }, () => fleet.gateway()))
  await Promise.all(started.map((gateway) => gateway.ready()))
  return { node, gateways: started.map(({ traffic }) => traffic) }
}

const get = (traffic: string, key: string) => call(traffic, 'GET', undefined, { 'x-api-key': key })

async function consumers(node: string): Promise<readonly Json[]> {
  const { body } = await call(`${node}/v1/consumers`)
  return body['items'] as Json[]
}

test('the old gateway is queried once, and then every gateway knows the key', async () => {
  const { node, gateways } = await setUp(2)
  const [one = '', two = ''] = gateways
  const [first = '', second = ''] = GOOD
  const together = await Promise.all(Array.from({ length: 5 }, () => get(one, first)))
  expect(together.map((response) => response.status)).toEqual([200, 200, 200, 200, 200])
  expect(asked).toEqual([{ method: 'GET', url: '/v1/ping?a=b', key: first }])
  const [adopted] = await consumers(node)
  expect(adopted).toMatchObject({
    name: `adopted-${hashApiKey(first).slice(0, 32)}`,
    labels: { team: 'shop' },
    spec: {
      plans: ['gold'],
      credentials: {
        keys: [{ name: 'adopted', hash: hashApiKey(first), lastFour: first.slice(-4) }],
      },
    },
  })
  await eventually('the other gateway knows it', async () =>
    (await get(two, first)).status === 200 ? true : null,
  )
  expect(asked.length).toBeLessThanOrEqual(2)

  // The same new key, used at both gateways concurrently, creates one Consumer.
  asked = []
  const both = await Promise.all([one, two].map((traffic) => call(`${traffic}/?api_key=${second}`)))
  expect(both.map((response) => response.status)).toEqual([200, 200])
  expect(new Set(asked.map(({ url }) => url))).toEqual(new Set([`/v1/ping?a=b&api_key=${second}`]))
  expect(await consumers(node)).toHaveLength(2)
})

test('a rejection is cached, and an inconclusive response is not a rejection', async () => {
  const { node, gateways } = await setUp(1)
  const [traffic = ''] = gateways
  const wrong = 'wrong-key-0123456789'
  for (const _ of [1, 2]) expect((await get(traffic, wrong)).status).toBe(401)
  expect(asked).toHaveLength(1)

  const answers = status
  for (const code of [500, 429, 404, 302]) {
    status = () => code
    const doubtful = await get(traffic, GOOD[0] ?? '')
    expect([code, doubtful.status, doubtful.headers['retry-after']]).toEqual([code, 503, '1'])
  }
  status = answers
  expect((await get(traffic, GOOD[0] ?? '')).status).toBe(200)

  // Without a node, the old gateway's response is cached until the key can be stored.
  asked = []
  await fleet.nodes[0]?.kill('SIGKILL')
  for (const _ of [1, 2]) expect((await get(traffic, GOOD[1] ?? '')).status).toBe(503)
  expect((await get(traffic, GOOD[0] ?? '')).status).toBe(200)
  fleet.nodes[0]?.start()
  await eventually('the key is stored', async () =>
    (await get(traffic, GOOD[1] ?? '')).status === 200 ? true : null,
  )
  expect(asked).toHaveLength(1)

  // The old gateway may accept other spellings of a key. They get no Consumer of their own.
  status = () => 200
  expect((await get(traffic, 'Mixed-Key-0123456789-d')).status).toBe(200)
  for (const key of [GOOD[0]?.toUpperCase(), `${GOOD[0]},x`, 'mixed-KEY-0123456789-d']) {
    expect([key, (await get(traffic, key ?? '')).status]).toEqual([key, 401])
  }

  // A key that was revoked here stays revoked, whatever the old gateway responds.
  const name = `adopted-${hashApiKey(GOOD[0] ?? '').slice(0, 32)}`
  expect((await call(`${node}/v1/consumers/${name}/keys/adopted`, 'DELETE')).status).toBe(200)
  await eventually('it is refused', async () =>
    (await get(traffic, GOOD[0] ?? '')).status === 401 ? true : null,
  )
})

test('after the adoption period, the old gateway is not queried', async () => {
  const { node, gateways } = await setUp(1, '2020-01-01T00:00:00Z')
  expect((await get(gateways[0] ?? '', GOOD[0] ?? '')).status).toBe(401)
  expect(asked).toEqual([])
  const adoption = { api: 'shop', url: 'http://other.example/', hash: hashApiKey('a') }
  const forged = await call(`${node}/v1/gateways/gw1/adoptions`, 'POST', adoption)
  expect([forged.status, forged.body['code']]).toEqual([403, 'FORBIDDEN'])
  expect(await consumers(node)).toEqual([])
})
