import { expect, test } from 'vitest'
import { metricFamilies } from '#docs/generator/metrics.ts'
import { allCounters } from '#gateway/base/metrics/counters.ts'
import { pluginMetrics, RESERVED_NAMES } from '#gateway/base/metrics/plugin-metrics.ts'

test("a plugin cannot use the name of any of the gateway's own metrics", async () => {
  const declared = new Set([
    ...pluginMetrics().map(({ name }) => name),
    ...allCounters()
      .values()
      .map(([name]) => name),
  ])
  const others = [...(await metricFamilies()).keys()]
    .flatMap((name) => /^raftway_gateway_(.*_(?:total|seconds))$/.exec(name)?.[1] ?? [])
    .filter((name) => !declared.has(name))
  expect(others).toContain('requests_total')
  expect(others.filter((name) => !RESERVED_NAMES.test(name))).toEqual([])
})
