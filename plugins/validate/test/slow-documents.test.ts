// @module-tag processes
/**
 * Goal: no OpenAPI document and no JSON Schema that a node accepts blocks a worker for more than 50 ms. Method: a worker gets
 * definitions with such documents, and the first request for each. Between two turns of its event loop, its thread may use only so
 * much processor time.
 */
import { expect, test } from 'vitest'
import type { PluginSet } from '#shared/registry/schema.ts'
import { pluginBench } from '#test/gateway/support/plugin-bench.ts'
import { leastMs, longestTurnMs } from '#test/processor-time.ts'
import { SLOW_KINDS, slowValidation } from './slow-documents.ts'

const HOLD_MS_MAX = 50

/** The shortest of some rounds, because the first one also compiles code. */
async function holdOf(makePlugins: () => PluginSet): Promise<number> {
  return leastMs(HOLD_MS_MAX, async () => {
    const plugins = makePlugins()
    return longestTurnMs(async () => {
      // `raftway/testing` would also validate the definition in this thread, which is the work of a node.
      const gateway = await pluginBench(plugins)
      const json = 'Content-Type: application/json\r\nContent-Length: 2\r\n'
      const { status } = await gateway.ask(`POST / HTTP/1.1\r\n${json}`, '{}')
      expect([200, 400, 404]).toContain(status)
    })
  })
}

test.each(SLOW_KINDS)('%s', async (name) => {
  const hold = await holdOf(() => ({ validate: slowValidation(name) }))
  expect(hold).toBeLessThan(HOLD_MS_MAX)
})

test.each(['many operations', 'long paths and many servers'])('a mock with %s', async (name) => {
  const hold = await holdOf(() => ({ reply: { openapi: slowValidation(name).openapi } }))
  expect(hold).toBeLessThan(HOLD_MS_MAX)
})

test('a mock whose schema contains itself many times', async () => {
  const self = { $ref: '#/components/schemas/s' }
  const properties = Object.fromEntries(Array.from({ length: 2_000 }, (_, at) => [`p${at}`, self]))
  const content = { 'application/json': { schema: self } }
  const hold = await holdOf(() => {
    const openapi = JSON.stringify({
      openapi: '3.1.0',
      paths: { '/': { post: { responses: { 200: { description: '', content } } } } },
      components: { schemas: { s: { properties, required: ['p0'] } } },
    })
    return { reply: { openapi } }
  })
  expect(hold).toBeLessThan(HOLD_MS_MAX)
})
