import { expect, test } from 'vitest'
import {
  resolveAuthor,
  decodeCaller,
  encodeCaller,
  localCaller,
  type Caller,
} from '#control-plane/access/caller.ts'

const CALLER: Caller = {
  via: 'token',
  name: 'ci',
  role: 'editor',
  kinds: ['Api'],
  address: '10.0.0.9',
}

test('a caller survives encoding and decoding', () => {
  expect(decodeCaller(encodeCaller(CALLER))).toEqual(CALLER)
  const ofTeam = { ...CALLER, team: 'a' }
  expect(decodeCaller(encodeCaller(ofTeam))).toEqual(ofTeam)
})

test('a damaged header, or one with an unknown role, is rejected', () => {
  const odd: unknown = { ...CALLER, role: 'god' }
  // A node of another version may send such a value.
  for (const header of [encodeCaller(odd as Caller), '', '.', 'x'])
    expect(decodeCaller(header)).toBeNull()
})

test('a claimed author never replaces the authenticated name', () => {
  expect(resolveAuthor(CALLER, null)).toBe('token:ci')
  expect(resolveAuthor(CALLER, 'alice')).toBe('alice via token:ci')
  expect(resolveAuthor(localCaller('127.0.0.1'), 'alice')).toBe('alice')
  expect(resolveAuthor(localCaller('127.0.0.1'), null)).toBe('anonymous')
})
