import { expect, test } from 'vitest'
import { expectStatus, findFailures, shop } from '#extensions/testing/test/run.ts'

test('a test case calls as a service, and a header cannot', async () => {
  const routes = [{ path: '/' }, { path: '/refund', callers: ['support'] }]
  const target = { headers: { 'x-caller-service': 'orders' } }
  const requests = [
    expectStatus(200, { url: 'http://payments/pay', as: { service: 'orders' } }, { target }),
    expectStatus(
      403,
      { url: 'http://payments/refund', as: { service: 'orders' } },
      { target: 'none' },
    ),
    expectStatus(403, { as: { service: 'web' }, headers: { 'x-caller-service': 'orders' } }),
    expectStatus(404, { headers: { 'x-caller-service': 'orders' } }),
  ]
  const api = shop({ groups: ['payments'], callers: ['orders'], routes })
  expect(await findFailures([api], { group: 'payments', requests })).toBe('')
})
