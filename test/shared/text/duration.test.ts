// Goal: every duration is read as it was written, and nothing else is a duration.
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { z } from 'zod'
import { secondsSchema, timeoutSchema } from '#shared/schemas/duration-schema.ts'
import { check } from '#shared/definitions/issues.ts'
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

test.for([
  ['timeoutMs', 1_500, 'timeout: 1s500ms'],
  ['openMsMax', 60_000, 'openTimeMax: 1m'],
  ['openMs', '5000', 'openTime: 5s'],
  ['cacheSeconds', 600, 'cacheTtl: 10m'],
  ['timeoutMs', '2s', 'timeout: 2s'],
] as const)('%s: %s gets an error with the new spelling', ([name, value, meant]) => {
  const optional = timeoutSchema.optional()
  const fields = {
    openTime: optional,
    openTimeMax: optional,
    timeout: optional,
    cacheTtl: optional,
  }
  expect(check(z.strictObject(fields), { [name]: value })).toEqual({
    ok: false,
    issues: [{ path: name, message: `unknown field: write "${meant}"` }],
  })
})

test.for([
  ['0s', 'must be from 1s to 1h'],
  ['1h1s', 'must be from 1s to 1h'],
  ['1500ms', 'must be whole seconds'],
  ['1.5s', 'must be a duration such as 250ms, 90s, 1h30m or 7d'],
  [undefined, 'is required'],
])('the lifetime %s %s', ([lifetime, message]) => {
  const schema = z.strictObject({ lifetime: secondsSchema(1, 3_600) })
  expect(check(schema, { lifetime })).toEqual({
    ok: false,
    issues: [{ path: 'lifetime', message }],
  })
})
