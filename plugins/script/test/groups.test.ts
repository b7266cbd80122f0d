// Goal: a gateway receives the Upstreams that its scripts may call.
// @module-tag slow
import { expect, test } from 'vitest'
import { startGroups } from '#test/nodes/group-cluster.ts'

test('a script reaches an Upstream that it lists', async () => {
  const { api, put, gateway } = await startGroups()
  const a = await gateway('a')
  const source = `const URL = 'http://login/token'
    async function request() { return { body: await (await fetch(URL)).text() } }`
  const { upstream: spec } = api('any', []).spec as { upstream: object }
  const login = { kind: 'Upstream', name: 'login', spec }
  await put(api('shop', ['a'], { plugins: { script: { source, upstreams: ['login'] } } }), login)
  expect(await a.get()).toBe('/token undefined')
})
