// Goal: a request that comes back to the gateway again and again gets an error. A chain of gateways still works.
import { expect, onTestFinished, test } from 'vitest'
import { GATEWAY_HOPS_MAX } from '#gateway/request/forward/rewrite-request.ts'
import { api, targets } from '../../support/definitions.ts'
import { startOneWorker } from '../../support/one-worker.ts'
import { startTarget } from '../../support/target.ts'

test('an API whose target is the gateway itself gets 400', async () => {
  const gateway = await startOneWorker()
  onTestFinished(() => gateway.stop())
  gateway.adopt(api('loop', '/', targets(gateway.url)))
  const response = await fetch(gateway.url, { signal: AbortSignal.timeout(10_000) })
  expect([response.status, await response.text()]).toEqual([400, expect.stringContaining('loop')])
})

test('only gateways count as hops, and the last allowed one passes', async () => {
  const target = await startTarget((_request, response) => void response.end())
  onTestFinished(() => target.close())
  const gateway = await startOneWorker(api('a', '/', targets(target.url)))
  onTestFinished(() => gateway.stop())
  const statusAfter = async (hops: number): Promise<number> => {
    const via = Array.from({ length: hops }, () => '1.1 cdn, 1.1 raftway').join(', ')
    const response = await fetch(gateway.url, { headers: { via } })
    await response.arrayBuffer()
    return response.status
  }
  expect(await statusAfter(GATEWAY_HOPS_MAX - 1)).toBe(200)
  expect(await statusAfter(GATEWAY_HOPS_MAX)).toBe(400)
})
