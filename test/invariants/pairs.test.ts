// @module-tag slow
import { expect, test } from 'vitest'
import { GET, POST, startPairs } from './pairs.ts'

// A property holds trivially for a pair that refuses everything.
test('every pair of plugins accepts the sample requests; a new plugin may need a line in samples.ts', async () => {
  const pairs = await startPairs()
  await pairs.forEach(async (pair) => {
    for (const request of [GET, POST]) {
      expect(await pairs.send(pair, request)).toMatchObject({ status: pair.status })
    }
    const callers = pairs.received(pair).map(({ headers }) => headers['x-consumer-name'])
    const caller = pair.hasCaller ? 'ada' : undefined
    expect(callers).toEqual(pair.isForwarded ? [caller, caller] : [])
  })
})
