import { expect, test } from 'vitest'
import { Random } from '#shared/base/random.ts'
import { compileUpstream } from '#shared/routing/compile/compile-upstream.ts'
import { CurrentTable } from '#gateway/base/current-table.ts'
import { LiveUpstreams } from '#gateway/upstream/live-upstreams.ts'
import { TARGETS_SHOWN_MAX, reportUpstreams } from '#gateway/upstream/report.ts'

test('a worker with very many targets reports them up to the limit, and aggregates the rest', () => {
  const upstreams = new LiveUpstreams(
    {
      open: () => ({
        denied: null,
        call: () => {
          throw new Error('nobody calls here')
        },
        release: () => {},
      }),
      close: async () => {},
    },
    {
      random: new Random(1),
      now: () => 0,
      current: new CurrentTable(),
      probe: async () => null,
      sources: [],
    },
  )
  const urls = Array.from({ length: 900 }, (_, i) => ({ url: `http://10.0.${i >> 8}.${i & 255}` }))
  for (const name of ['a', 'b', 'c', 'd']) {
    const compiled = compileUpstream(`Upstream/${name}`, { targets: urls })
    upstreams.adopt(compiled.key, compiled)
    const live = upstreams.acquire(compiled)
    for (const { state } of live.targets) {
      state.requests = 2
      state.failures = 1
    }
  }
  const reports = reportUpstreams(upstreams.all(), 0)
  expect(reports.map(({ upstream }) => upstream)).toEqual(['Upstream/a', 'Upstream/b', 'other'])
  expect(reports.flatMap(({ targets }) => targets).length).toBeLessThanOrEqual(
    TARGETS_SHOWN_MAX + 1,
  )
  expect(reports.at(-1)?.targets).toMatchObject([
    { url: 'other', requests: 3_600, failures: 1_800 },
  ])
})
