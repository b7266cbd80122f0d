// Goal: a stored response lasts as long as its API and the target that sent it.
import type { ServerResponse } from 'node:http'
import { expect, onTestFinished, test } from 'vitest'
import { api, targets } from '#test/gateway/support/definitions.ts'
import { startOneWorker } from '#test/gateway/support/one-worker.ts'
import { startTarget } from '#test/gateway/support/target.ts'
import { until } from '#test/kit/until.ts'

const CACHED = { plugins: { cache: { defaultTtl: '10m' } } }

/** A target that numbers its responses. Those to `/held` wait for the test. */
async function target(name: string) {
  const held: ServerResponse[] = []
  const server = await startTarget(({ url }, response) => {
    if (url === '/held' && name === 'blue') held.push(response)
    else response.end(`${name} ${server.requests.length}`)
  })
  onTestFinished(() => server.close())
  return { url: server.url, held }
}

async function start() {
  const [blue, green] = [await target('blue'), await target('green')]
  const gateway = await startOneWorker(api('shop', '/', targets(blue.url), CACHED))
  onTestFinished(() => gateway.stop())
  const get = async (path = '/'): Promise<string> => (await fetch(gateway.url + path)).text()
  const point = (...urls: string[]) => gateway.adopt(api('shop', '/', targets(...urls), CACHED))
  return { blue, green, gateway, get, point }
}

test('a response stays when a target is added, and goes with its own target', async () => {
  const { blue, green, get, point } = await start()
  expect(await get()).toBe('blue 1')
  point(green.url, blue.url)
  expect(await get()).toBe('blue 1')
  point(green.url)
  expect([await get(), await get()]).toEqual(['green 1', 'green 1'])
})

test('a response goes when its target gets the weight 0', async () => {
  const { blue, green, gateway, get } = await start()
  expect(await get()).toBe('blue 1')
  const weighted = [{ url: blue.url, weight: 0 }, { url: green.url }]
  gateway.adopt(api('shop', '/', { targets: weighted }, CACHED))
  expect(await get()).toBe('green 1')
})

test('a deleted API leaves nothing behind', async () => {
  const { blue, gateway, get, point } = await start()
  expect(await get()).toBe('blue 1')
  gateway.remove('Api', 'shop')
  point(blue.url)
  expect(await get()).toBe('blue 2')
})

test('a request neither waits for the old target, nor gets what that sends later', async () => {
  const { blue, green, get, point } = await start()
  const early = get('/held')
  const held = await until(() => blue.held[0])
  point(green.url)
  expect(await get('/held')).toBe('green 1')
  held.end('blue')
  expect(await early).toBe('blue')
  expect(await get('/held')).toMatch(/^green/)
})
