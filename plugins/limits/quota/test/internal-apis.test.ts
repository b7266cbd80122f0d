// Goal: a request that passes several APIs uses each quota once.
import { expect, test } from 'vitest'
import type { QuotaSpec } from '#shared/schemas/quota.ts'
import { KEY, bench, echo, consumer } from '#test/gateway/support/internal-bench.ts'

test("a request uses the Consumer's quota once, and also the quota of the internal API", async () => {
  const plugins = { 'key-auth': {} }
  const own: QuotaSpec = { name: 'orders', limit: 2, period: 'forever' }
  const { worker } = await bench(
    { front: { plugins }, orders: { plugins: { ...plugins, quota: { quotas: [own] } } } },
    echo,
    [consumer([{ name: 'calls', limit: 9, period: 'forever' }])],
  )
  const ask = () => fetch(worker.url, { headers: { 'X-Api-Key': KEY } })
  const answers = [await ask(), await ask(), await ask()]
  expect(answers.map(({ status }) => status)).toEqual([200, 200, 429])
  const used = worker.usage.collect(0)?.counts.map(({ quota, used: n }) => [quota, n])
  expect(used).toEqual([
    ['calls', 3],
    ['orders@orders', 2],
  ])
})
