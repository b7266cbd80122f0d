import { expect, test } from 'vitest'
import { regainedCredentials } from '#shared/definitions/consumers/consumer-access.ts'

const withKeyFor = (apis: string[] | null) => ({
  credentials: { keys: [{ name: 'main', hash: '0'.repeat(64), ...(apis && { apis }) }] },
})

test.each([
  [null, ['a'], false],
  [['a', 'b'], ['b'], false],
  [['a'], ['a', 'b'], true],
  [['a'], null, true],
])('a key for %j that becomes one for %j gains access: %s', (before, after, isGained) => {
  expect(regainedCredentials(withKeyFor(before), withKeyFor(after), 1)).toEqual(
    isGained ? [{ key: 'main' }] : [],
  )
})
