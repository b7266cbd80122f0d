// @module-tag browser
import { expect, test } from 'vitest'
import { listLinks, selectExcerpt, type Calls } from '../../console/links.ts'

const NAMES = Array.from({ length: 200 }, (_, at) => `service-${at}`)

function callsOf(from: string, to: string, more: Partial<Calls> = {}): Calls {
  const rates = { callsPerSecond: 100, deniedPerSecond: 0, failedPerSecond: 0, successRate: 1 }
  return { from, to, ...rates, failing: false, p50Ms: 1, p95Ms: 1, p99Ms: 1, ...more }
}

test('a service that allows all callers has one idle link, and one for each actual caller', () => {
  const services = NAMES.map((name) => ({ name, replicas: [], callers: ['*'] }))
  const links = listLinks(services, [callsOf('service-1', 'service-2')])
  expect(links.filter(({ traffic }) => traffic === null)).toHaveLength(200)
  expect(links.filter(({ traffic }) => traffic !== null)).toHaveLength(1)
})

test('a map that is too small for all calls keeps the failing and the denied ones', () => {
  const calls = [
    ...NAMES.map((name) => callsOf('edge', name)),
    callsOf('x', 'y', { callsPerSecond: 0.1, failedPerSecond: 0.1, failing: true }),
    callsOf('x', 'z', { callsPerSecond: 0.1, deniedPerSecond: 0.1 }),
  ]
  const { names, links, isComplete } = selectExcerpt(NAMES, listLinks([], calls))
  expect(isComplete).toBe(false)
  expect(links.slice(-2).map(({ to }) => to)).toEqual(['y', 'z'])
  expect(new Set(names)).toEqual(new Set(links.flatMap(({ from, to }) => [from, to])))
})
