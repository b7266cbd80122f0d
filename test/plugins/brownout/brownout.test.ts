import { expect, test } from 'vitest'
import { schema } from '#plugins/brownout/options.ts'
import { golden, pluginBench, T0 } from '../../gateway/support/plugin-bench.ts'

const at = (seconds: number): string => new Date(T0 + seconds * 1_000).toISOString()

test('requests are refused during a period, and pass at other times', async () => {
  const bench = await pluginBench({
    brownout: {
      periods: [
        { from: at(10), until: at(20) },
        { from: at(15), until: at(30), message: 'see /v2' },
      ],
    },
  })
  const told = async (seconds: number): Promise<readonly unknown[]> => {
    bench.nowMs = T0 + seconds * 1_000
    const { status, head } = await bench.get()
    return [status, /^Retry-After: (.*)\r$/m.exec(head)?.[1]]
  }
  expect(await told(9.999)).toEqual([200, undefined])
  expect(await told(10)).toEqual([410, '10'])
  expect(await told(19.999)).toEqual([410, '1'])
  expect(await told(20)).toEqual([410, '10'])
  const { code, body, head } = await bench.get()
  expect([code, JSON.parse(body).error.message]).toEqual(['SCHEDULED_BROWNOUT', 'see /v2'])
  expect(head).toContain('\r\nCache-Control: no-store\r\n')
  expect(await told(30)).toEqual([200, undefined])
  expect(bench.reached).toHaveLength(2)
  expect(golden(bench.reached[0])).toBe(golden(bench.reached[1]))
})

test('a period must end after it starts', () => {
  const isGood = (from: string, until: string): boolean =>
    schema.safeParse({ periods: [{ from, until }] }).success
  expect([isGood(at(0), at(1)), isGood(at(1), at(1)), isGood(at(2), at(1))]).toEqual([
    true,
    false,
    false,
  ])
  expect(schema.safeParse({ periods: [] }).success).toBe(false)
})
