// Goal: an internal API behind a cache knows the caller.
import { expect, test } from 'vitest'
import { KEY, bench, consumer } from '#test/gateway/support/internal-bench.ts'

test('the caller is known to the internal API behind a cache too', async () => {
  const plugins = { 'key-auth': {}, cache: { defaultTtl: '1m' } }
  const { worker, target } = await bench(
    { front: { plugins }, orders: { plugins: { roles: { all: ['reader'] } } } },
    (_request, response) => response.end('stored'),
    [consumer()],
  )
  const ask = async () => (await fetch(worker.url, { headers: { 'X-Api-Key': KEY } })).text()
  expect([await ask(), await ask()]).toEqual(['stored', 'stored'])
  expect(target.requests).toHaveLength(1)
})
