import { expect, test } from 'vitest'
import { fromLines } from '#gateway/http/headers.ts'
import { Identity } from '#gateway/callers/consumers/identity.ts'
import { Grants } from '#gateway/callers/consumers/grants.ts'
import { callerKey } from '#extensions/cache/plugin/caller.ts'

function identity(key: string, claims: Record<string, unknown> = {}, told = ''): Identity {
  const parts = { consumer: null, credential: null, key, claims, validity: () => Infinity }
  const made = new Identity(parts)
  made.told = {
    by: {},
    entitlements: new Grants({}).entitlements(new Map()),
    headers: fromLines(told && `${told}\r\n`),
  }
  return made
}

function caller(...identities: readonly Identity[]): string | null {
  const [first = null, ...others] = identities
  return callerKey({ identity: first, access: { others } })
}

test('a request without credentials has no caller', () => {
  expect(caller()).toBeNull()
})

test.each([
  ['the same credential', identity('a'), identity('a'), true],
  ['another credential', identity('a'), identity('b'), false],
  [
    'other claims, which templates may pass on',
    identity('a', { org: 1 }),
    identity('a', { org: 2 }),
    false,
  ],
  [
    'a newer token',
    identity('a', { sub: 'x', exp: 1, iat: 1 }),
    identity('a', { sub: 'x', exp: 2, iat: 2 }),
    true,
  ],
  [
    'other headers for the target',
    identity('a', {}, 'X-Roles: r'),
    identity('a', {}, 'X-Roles: s'),
    false,
  ],
])('%s: the same caller or not', (_what, first, second, isSame) => {
  expect(caller(first) === caller(second)).toBe(isSame)
})

test('a second credential makes another caller', () => {
  expect(caller(identity('a'), identity('b'))).not.toBe(caller(identity('a')))
})

test('a caller whose roles change is another one', () => {
  const known = identity('a', {}, 'X-Roles: r')
  const before = caller(known)
  known.told = identity('a', {}, 'X-Roles: s').told
  expect(caller(known)).not.toBe(before)
})
