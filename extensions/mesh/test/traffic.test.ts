// Goal: a gateway cannot lower the success rate of a service that it may not call.
import { expect, test } from 'vitest'
import type { GatewayStatus } from '#control-plane/ports.ts'
import { sumTraffic } from '../node/traffic.ts'

function reporting(group: string, from: string, counts: object): GatewayStatus {
  const calls = [
    { from, to: 'pay', ok: 0, denied: 0, refused: 0, failed: 0, latency: {}, ...counts },
  ]
  const report = { extensions: { mesh: { calls, windowMs: 1_000 } } }
  return { connected: true, group, report } as unknown as GatewayStatus
}

test.each([
  [['shop'], 1],
  [['shop', 'other'], 0.5],
  [['*'], 0.5],
])('with the callers %j, the success rate is %d', (callers, successRate) => {
  const statuses = [
    reporting('pay', 'shop', { ok: 10 }),
    reporting('other', 'other', { failed: 10, denied: 3 }),
    reporting('other', 'shop', { failed: 10 }),
  ]
  expect(sumTraffic(statuses, [{ name: 'pay', callers }]).services).toMatchObject([
    { successRate, failing: successRate < 1, deniedPerSecond: 3 },
  ])
})
