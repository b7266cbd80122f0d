// Goal: requests that a plugin sends for a client belong to the client's trace. Method: a second worker receives the spans.
import { expect, test } from 'vitest'
import { toolBench } from '#plugins/mcp/test/openapi/support.ts'

test('the span of the inner request is a child of the span of the tool call', async () => {
  const collector = await toolBench()
  const options = { tracing: { url: `${collector.worker.url}/spans`, encoding: 'json' as const } }
  const { call } = await toolBench({ gatewayOptions: options })
  await call('getPet', { id: 1 })
  await expect.poll(() => collector.received).not.toEqual([])
  const exported = collector.received.map(({ body }) => body).join()
  const ids = (name: string) =>
    Array.from(exported.matchAll(new RegExp(`"${name}":"(\\w+)"`, 'g')), ([, id]) => id)
  expect(new Set(ids('traceId')).size).toBe(1)
  expect(ids('parentSpanId')).toHaveLength(ids('spanId').length - 1)
  expect(ids('spanId')).toEqual(expect.arrayContaining(ids('parentSpanId')))
})
