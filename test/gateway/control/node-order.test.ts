import { expect, test } from 'vitest'
import { nodeOrder } from '#gateway/control/node-order.ts'

const URLS = ['http://a', 'http://b', 'http://c']

test('gateways spread evenly over the nodes, first and after each failure', () => {
  const counts = new Map<string, number>()
  for (let at = 0; at < 6_000; at++) {
    const order = nodeOrder(`edge-${at}.example`, URLS)
    expect(order.toSorted()).toEqual(URLS)
    const [first, second] = order
    counts.set(`${first} ${second}`, (counts.get(`${first} ${second}`) ?? 0) + 1)
  }
  expect(counts.size).toBe(6)
  for (const count of counts.values()) expect(Math.abs(count - 1_000)).toBeLessThan(150)
})

test('a gateway always starts with the same node', () => {
  expect(nodeOrder('gw1', URLS)).toEqual(nodeOrder('gw1', URLS))
  expect(nodeOrder('gw1', ['http://a'])).toEqual(['http://a'])
})
