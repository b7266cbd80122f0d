import { expect, test } from 'vitest'
import { testPlugin } from 'raftway/testing'
import plugin from '../../plugin/plugin.ts'

test('access records and metrics report what the cache did, and why a response was not stored', async () => {
  await using gateway = await testPlugin(plugin)
  const ask = async (
    path: string,
    headers: Record<string, string>,
    method = 'GET',
  ): Promise<void> => {
    gateway.target.response = { headers }
    await gateway.send(`${method} ${path} HTTP/1.1\r\n`)
  }
  await ask('/a', { 'Cache-Control': 'max-age=60' })
  await ask('/a', { 'Cache-Control': 'max-age=60' })
  await ask('/b', { 'Cache-Control': 'max-age=60', 'Set-Cookie': 'a=b' })
  await ask('/c', { 'Cache-Control': 'private' })
  await ask('/c', { 'Cache-Control': 'private' })
  await ask('/a', { 'X-A': '1' }, 'DELETE')
  await expect.poll(() => gateway.records()).toHaveLength(6)
  const told = gateway.records().map(({ cache, notStored }) => [cache, notStored])
  expect(told).toEqual([
    ['miss', null],
    ['hit', null],
    ['pass', 'set-cookie'],
    ['pass', 'private'],
    ['pass', 'private'],
    ['pass', 'method'],
  ])
  const values = gateway.metrics()
  const counted = plugin.metrics.requests.labels.outcome.map((name) => [
    name,
    values[`cache_requests_total{outcome="${name}"}`],
  ])
  expect(Object.fromEntries(counted)).toMatchObject({ hit: 1, miss: 1, pass: 4, stale: 0 })
  const reasons = plugin.metrics.notStored.labels.reason.map((name) => [
    name,
    values[`cache_not_stored_total{reason="${name}"}`],
  ])
  expect(Object.fromEntries(reasons)).toMatchObject({
    private: 2,
    'set-cookie': 1,
    method: 1,
    vary: 0,
  })
})
