import { expect, test } from 'vitest'
import { pluginBench } from '#test/gateway/support/plugin-bench.ts'

test('neither a plugin nor the target sees a cookie of the console', async () => {
  const bench = await pluginBench({
    headers: { request: { set: { 'X-Copy': '{{header.cookie}}' } } },
  })
  await bench.get(
    'Cookie: a=1; raftway-console-0a1b=secret; b=2',
    'cookie: raftway-console-2c=secret',
    'X-After: 1',
  )
  expect(bench.reached[0]).not.toContain('secret')
  const lines = (bench.reached[0] ?? '').split('\r\n')
  const sent = ['cookie:', 'x-copy:', 'x-after:'].flatMap((name) =>
    lines.filter((line) => line.toLowerCase().startsWith(name)),
  )
  expect(sent).toEqual(['Cookie: a=1; b=2', 'X-Copy: a=1; b=2', 'X-After: 1'])
})
