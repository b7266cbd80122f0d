import { expect, test } from 'vitest'
import { formatRequest, START_MS, testPlugin } from 'raftway/testing'
import brownout from './plugin.ts'
import { schema } from './options.ts'

const at = (seconds: number): string => new Date(START_MS + seconds * 1_000).toISOString()

test('requests are refused during a period, and pass at other times', async () => {
  await using gateway = await testPlugin(brownout, {
    periods: [
      { from: at(10), until: at(20) },
      { from: at(15), until: at(30), message: 'see /v2' },
    ],
  })
  const told = async (seconds: number): Promise<readonly unknown[]> => {
    gateway.nowMs = START_MS + seconds * 1_000
    const { status, head } = await gateway.get()
    return [status, /^Retry-After: (.*)\r$/m.exec(head)?.[1]]
  }
  expect(await told(9.999)).toEqual([200, undefined])
  expect(await told(10)).toEqual([410, '10'])
  expect(await told(19.999)).toEqual([410, '1'])
  expect(await told(20)).toEqual([410, '10'])
  const { code, body, head } = await gateway.get()
  expect([code, JSON.parse(body).error.message]).toEqual(['SCHEDULED_BROWNOUT', 'see /v2'])
  expect(head).toContain('\r\nCache-Control: no-store\r\n')
  expect(await told(30)).toEqual([200, undefined])
  expect(gateway.target.requests).toHaveLength(2)
  expect(formatRequest(gateway.target.requests[0])).toBe(formatRequest(gateway.target.requests[1]))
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

test('Retry-After can be omitted', async () => {
  await using gateway = await testPlugin(brownout, {
    periods: [{ from: at(0), until: at(20) }],
    retryAfter: false,
  })
  const { status, head } = await gateway.get()
  expect([status, head.includes('Retry-After')]).toEqual([410, false])
})
