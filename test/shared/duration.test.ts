// Goal: every duration is read as it was written, and nothing else is a duration.
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { formatDuration, parseDuration } from '#shared/text/duration.ts'

test('a formatted duration is read back', () => {
  expect([0, 250, 90_000, 604_800_000].map(formatDuration)).toEqual(['0s', '250ms', '1m30s', '7d'])
  fc.assert(fc.property(fc.nat(2 ** 31 - 1), (ms) => parseDuration(formatDuration(ms)) === ms))
})

test.for(['', '5', 's', '1s1m', '1m1m', '1.5s', '-1s', '5 s', '5S', '1w'])(
  '"%s" is not a duration',
  (text) => {
    expect(parseDuration(text)).toBeNull()
  },
)
