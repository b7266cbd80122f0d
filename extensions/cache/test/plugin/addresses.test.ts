/**
 * Goal: addresses in a stored response are translated for each client, as in a response straight from the target. Method: a route
 * whose prefix differs from that of its target.
 */
import { expect, test } from 'vitest'
import { api, targets } from 'raftway/testing'
import { clockBench, type ClockBench } from './support.ts'

async function benchWithPrefix(): Promise<ClockBench> {
  const bench = await clockBench({})
  const routes = [{ path: '/shop/', rewrite: { prefix: '/' } }]
  const more = { routes, plugins: { cache: {} } }
  bench.gateway.apply(api('shop', '/shop/', targets(bench.gateway.target.url), more))
  return bench
}

test('Location of a stored response', async () => {
  const bench = await benchWithPrefix()
  bench.answer = (_, response) => {
    response.writeHead(301, { Location: '/new', 'Cache-Control': 'max-age=60' }).end()
  }
  const all = [await bench.get('/shop/a'), await bench.get('/shop/a')]
  expect(all.map(({ headers }) => headers.location)).toEqual(['/shop/new', '/shop/new'])
  expect(all[1]?.headers['cache-status']).toContain('hit')
})

test('a cookie that only the revalidation response sets', async () => {
  const bench = await benchWithPrefix()
  bench.answer = ({ headers }, response) => {
    const fields = { ETag: '"a"', 'Cache-Control': 'public, max-age=0' }
    if (headers['if-none-match'] === undefined) response.writeHead(200, fields).end('all')
    else response.writeHead(304, { ...fields, 'Set-Cookie': 'a=b; Path=/cart' }).end()
  }
  await bench.get('/shop/a')
  const { body, headers } = await bench.get('/shop/a')
  expect(body).toBe('all')
  expect(headers['set-cookie']).toEqual(['a=b; Path=/shop/cart'])
})
