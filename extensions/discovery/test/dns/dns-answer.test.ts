import { describe, expect, test } from 'vitest'
import { bestServices, joinOutcomes, readResponse } from '../../dns/dns-answer.ts'
import { a, soa } from '../dns-server.ts'

const ASKED = { name: 'db.example', type: 'A' } as const

describe('a response', () => {
  test('lives as long as its shortest-lived record', () => {
    const answers = [a('db.example', '10.0.0.1', 60), a('DB.example', '10.0.0.2', 30)]
    expect(readResponse({ flags: 0, answers }, ASKED)).toEqual({
      type: 'found',
      found: ['10.0.0.1', '10.0.0.2'],
      ttlMs: 30_000,
    })
  })

  test('is followed through aliases, whose lifetimes count too', () => {
    const answers = [
      { type: 'CNAME', name: 'db.example', data: 'x.example', ttl: 5 },
      { type: 'CNAME', name: 'x.example', data: 'y.example', ttl: 90 },
      a('y.example', '10.0.0.3', 60),
      a('other.example', '10.9.9.9', 1),
    ]
    expect(readResponse({ answers }, ASKED)).toEqual({
      type: 'found',
      found: ['10.0.0.3'],
      ttlMs: 5_000,
    })
  })

  test('with circular aliases has no result', () => {
    const answers = [
      { type: 'CNAME', name: 'db.example', data: 'x.example', ttl: 5 },
      { type: 'CNAME', name: 'x.example', data: 'db.example', ttl: 5 },
    ]
    expect(readResponse({ answers }, ASKED)).toEqual({ type: 'nothing', ttlMs: 5_000 })
  })

  test('without records lives as long as the zone says: the lower of the TTL and its minimum', () => {
    const nothing = (authorities: readonly ReturnType<typeof soa>[], rcode: number) =>
      readResponse({ flags: rcode, answers: [], authorities }, ASKED)
    expect(nothing([soa('example', 40, 90)], 3)).toEqual({ type: 'nothing', ttlMs: 40_000 })
    expect(nothing([soa('example', 90, 20)], 0)).toEqual({ type: 'nothing', ttlMs: 20_000 })
    expect(nothing([], 3)).toEqual({ type: 'nothing', ttlMs: 5_000 })
  })

  test('with any other code is a failure', () => {
    expect(readResponse({ flags: 2 }, ASKED)).toEqual({ type: 'failed', reason: 'SERVFAIL' })
    expect(readResponse({ flags: 5 }, ASKED)).toEqual({ type: 'failed', reason: 'REFUSED' })
  })
})

test('addresses of one family are enough, and `nothing` needs both', () => {
  const found = { type: 'found', found: ['x'], ttlMs: 9 } as const
  const nothing = { type: 'nothing', ttlMs: 5 } as const
  const failed = { type: 'failed', reason: 'SERVFAIL' } as const
  expect(joinOutcomes([found, nothing])).toEqual(found)
  expect(joinOutcomes([failed, found])).toEqual(found)
  expect(joinOutcomes([found, { ...found, ttlMs: 3 }])).toEqual({
    type: 'found',
    found: ['x', 'x'],
    ttlMs: 3,
  })
  expect(joinOutcomes([nothing, failed])).toEqual(failed)
  expect(joinOutcomes([nothing, { ...nothing, ttlMs: 7 }])).toEqual(nothing)
})

test('only services with the best priority count, and the target `.` means no service', () => {
  const service = (target: string, priority: number) => ({ target, port: 1, priority, weight: 1 })
  expect(bestServices([service('a', 20), service('b', 10), service('c', 10)])).toEqual([
    service('b', 10),
    service('c', 10),
  ])
  expect(bestServices([service('.', 0)])).toEqual([])
})
