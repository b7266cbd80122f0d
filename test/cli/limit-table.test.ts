import { expect, test } from 'vitest'
import { limitTable, silenceText } from '#cli/consumers/limit-table.ts'
import { CONSUMERS } from '#shared/api/consumers.ts'

const limitResponse = CONSUMERS.getUsage.response.shape.limits.element

const MINUTE = { name: 'minute', limit: 60, window: '1m', from: { type: 'plan', name: 'gold' } }
const idle = { used: 0, left: 60, resetSeconds: 60 }

/** The rows of a limit table, with single spaces between cells. */
function rows(...limits: readonly object[]): string[] {
  const table = limitTable(
    limits.map((limit) => limitResponse.parse({ ...MINUTE, ...limit })),
    'USD',
  )
  return table
    .trimEnd()
    .split('\n')
    .slice(1)
    .map((line) => line.replace(/ +/g, ' '))
}

test('each separate counter has a line, and idle gateways share one', () => {
  const usage = [
    { used: 12, left: 48, resetSeconds: 59, gateway: 'gw1' },
    { ...idle, gateway: 'gw2' },
    { ...idle, gateway: 'gw3' },
    { used: 1, left: 59, resetSeconds: 4_000, gateway: 'gw4', worker: 3 },
  ]
  expect(rows({ usage })).toEqual([
    'minute 60 1m 12 48 59s gw1 plan gold',
    'minute 60 1m 1 59 2h gw4 worker 3 plan gold',
    'minute 60 1m 0 60 2 more plan gold',
  ])
  const keys = ['a', 'b'].map((key) => ({ ...idle, key }))
  expect(rows({ usage: keys, bucket: 'shop' })).toEqual([
    'minute (key a) 60 1m shop 0 60 all plan gold',
    'minute (key b) 60 1m shop 0 60 all plan gold',
  ])
})

test('unknown counts are omitted, with the reason', () => {
  expect(
    rows(
      { usage: null, by: ['ip', { header: 'x-tenant' }] },
      { usage: null, limit: undefined, unlimited: true },
      { usage: [] },
    ),
  ).toEqual([
    'minute 60 1m by ip, header x-tenant plan gold',
    'minute unlimited 1m plan gold',
    'minute 60 1m plan gold',
  ])
  const limits = [limitResponse.parse({ ...MINUTE, usage: [] })]
  expect(silenceText(limits, [])).toBe('no gateway is connected to report the remaining limits\n')
  const silent = [
    { gateway: 'gw1', node: 'n1', connected: true, version: '0.1.0' },
    { gateway: 'gw2', node: 'n1', connected: false, version: null },
  ]
  expect(silenceText(limits, silent)).toBe(
    'no response from gw1 (release 0.1.0), gw2 (not connected): their counts are not included\n',
  )
})
