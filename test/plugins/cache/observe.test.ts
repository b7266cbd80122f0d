import { expect, test } from 'vitest'
import plugin from '#plugins/cache/plugin.ts'
import { pluginMetrics } from '../../gateway/support/metric-values.ts'
import { benchOf } from '../../gateway/support/plugin-bench.ts'

const RECORDS = { gateway: 'gw1', format: 'json', query: 'mask', sample: 1 } as const

test('access records and metrics report what the cache did, and why a response was not stored', async () => {
  const bench = await benchOf({ plugins: { cache: {} } }, { records: RECORDS }, [])
  const ask = async (path: string, lines: string, method = 'GET'): Promise<void> => {
    bench.responseLines = `${lines}\r\n`
    await bench.ask(`${method} ${path} HTTP/1.1\r\n`)
  }
  await ask('/a', 'Cache-Control: max-age=60')
  await ask('/a', 'Cache-Control: max-age=60')
  await ask('/b', 'Cache-Control: max-age=60\r\nSet-Cookie: a=b')
  await ask('/c', 'Cache-Control: private')
  await ask('/c', 'Cache-Control: private')
  await ask('/a', 'X-A: 1', 'DELETE')
  await expect.poll(() => bench.worker.records).toHaveLength(6)
  const told = bench.worker.records.map((line) => {
    const { cache, notStored } = JSON.parse(line) as Record<string, unknown>
    return [cache, notStored]
  })
  expect(told).toEqual([
    ['miss', null],
    ['hit', null],
    ['pass', 'set-cookie'],
    ['pass', 'private'],
    ['pass', 'private'],
    ['pass', 'method'],
  ])
  const values = pluginMetrics(bench.worker)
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
