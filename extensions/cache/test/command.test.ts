// @module-tag slow
import { afterAll, beforeAll, expect, test } from 'vitest'
import { z } from 'zod'
import { CommandBench } from '#test/cli/command-bench.ts'

let node: CommandBench
beforeAll(async () => {
  node = await CommandBench.open()
  const spec = {
    hosts: ['shop.example'],
    routes: [{ path: '/' }],
    upstream: { targets: [{ url: 'http://127.0.0.1:9000' }] },
  }
  await node.run('apply -f -', { stdin: JSON.stringify({ kind: 'Api', name: 'shop', spec }) })
})
afterAll(() => node.close())

const listSchema = z.object({
  items: z.array(
    z.object({ spec: z.object({ purges: z.array(z.record(z.string(), z.unknown())) }) }),
  ),
})

async function purges(): Promise<readonly Record<string, unknown>[]> {
  const { out } = await node.run('get purges -o json')
  const list = listSchema.parse(JSON.parse(out))
  return list.items.flatMap(({ spec }) =>
    spec.purges.map(({ api, prefix, tag }) => ({ api, prefix, tag })),
  )
}

test('cache purge tells the cluster what to drop', async () => {
  const first = await node.run('cache purge --api shop --tag product-7 --wait')
  expect(first.said).toMatch(/^cluster: .+\npurged at revision \d+\nno gateway is connected/)
  expect(first.exit).toBe(0)
  await node.run('cache purge --prefix /products/')
  await node.run('cache purge --all')
  expect(await purges()).toEqual([{ api: 'shop', tag: 'product-7' }, { prefix: '/products/' }, {}])
  const history = await node.run('history')
  expect(history.out).toContain('purge api shop, tag product-7')
  expect(history.out).toContain('purge all')
})

test.each([
  ['cache purge', 2, 'specify what to purge: --api, --prefix and --tag, or --all'],
  ['cache purge --all --api shop', 2, 'specify what to purge'],
  ['cache purge --api shp', 5, 'There is no Api named shp.'],
  ['cache purge --prefix products', 8, 'must begin with "/"'],
])('%s exits %i and says why', async (line, code, said) => {
  const ran = await node.run(line)
  expect(ran.said).toContain(said)
  expect(ran.exit).toBe(code)
})

test('replacing the config, exports and rollbacks leave purges alone', async () => {
  await node.run('cache purge --tag kept')
  const exported = await node.run('get all --all')
  expect(exported.out).toContain('kind: Api')
  expect(exported.out).not.toContain('kind: Purge')
  const whole = await fetch(`${node.url}/v1/config`)
  const config = await whole.text()
  expect(config).toContain('"kind":"Purge"')
  const headers = { 'content-type': 'application/json' }
  const replaced = await fetch(`${node.url}/v1/config`, { method: 'PUT', headers, body: config })
  expect(replaced.status).toBe(200)
  await node.run('revert --to 1')
  expect(await purges()).toContainEqual({ tag: 'kept' })
})

test('no other call writes a Purge', async () => {
  const operation = { op: 'delete', kind: 'Purge', name: 'recent' }
  const headers = { 'content-type': 'application/json' }
  const body = JSON.stringify({ operations: [operation] })
  const tried = await fetch(`${node.url}/v1/transactions`, { method: 'POST', headers, body })
  expect(tried.status).toBe(403)
  expect(await tried.text()).toContain('only POST /v1/cache/purge writes a Purge')
})
