import { describe, expect, test } from 'vitest'
import type { TokenSpec } from '#shared/definitions/consumers/access.ts'
import { tokenResponse, namesOfToken, withUses } from '#shared/callers/token-uses.ts'

const HASH = 'ab'.repeat(32)
const [K1, K2] = ['1'.repeat(64), '2'.repeat(64)]

const gateway = (more: Partial<TokenSpec> = {}): TokenSpec => ({
  role: 'gateway',
  hash: HASH,
  enrolled: [],
  ...more,
})
const node = (more: Partial<TokenSpec> = {}): TokenSpec => ({ role: 'node', hash: HASH, ...more })
const gw1 = [{ name: 'gw1', key: K1 }]

describe('a token admits', () => {
  test.each([
    ['the first gateway that comes', gateway(), 'gw1', 'free'],
    ['and that one again, with another key', gateway({ enrolled: gw1 }), 'gw1', 'known'],
    ['and no other', gateway({ enrolled: gw1 }), 'gw2', 'used-up'],
    ['as many gateways as it says', gateway({ enrolled: gw1, maxUses: 2 }), 'gw2', 'free'],
    ['any gateway whose name it has', gateway({ names: ['gw1', 'edge-*'] }), 'edge-7', 'known'],
    ['none whose name it lacks', gateway({ names: ['edge-*'] }), 'ledge-7', 'other-name'],
    ['no name that is shorter than its pattern', gateway({ names: ['a*a'] }), 'a', 'other-name'],
    ['one node', node(), 'n4', 'free'],
    ['no node with another key', node({ enrolled: [{ name: 'n4', key: K1 }] }), 'n4', 'used-up'],
    ['one node of its names', node({ names: ['n*'], enrolled: gw1 }), 'n4', 'used-up'],
  ] as const)('%s', (_, spec, name, answer) => {
    expect(tokenResponse(spec, { name, key: K2 })).toBe(answer)
  })
})

test('a token describes whom it admits', () => {
  expect(namesOfToken(gateway())).toBe('the next gateway that joins')
  expect(namesOfToken(gateway({ enrolled: gw1 }))).toBe('gw1')
  expect(namesOfToken(gateway({ enrolled: gw1, maxUses: 3 }))).toBe(
    'gw1, the next 2 gateways that join',
  )
  expect(namesOfToken(gateway({ names: ['gw1', 'edge-*'] }))).toBe('gw1, edge-*')
})

describe('the list of enrolled gateways', () => {
  test('stays when the Token is written again without it', () => {
    const standing = gateway({ enrolled: gw1 })
    const again = { role: 'gateway', hash: HASH, description: 'x' } as const
    expect(withUses(again, standing)).toEqual({ ...again, enrolled: gw1 })
    expect(withUses({ ...again, enrolled: [] }, standing).enrolled).toEqual([])
  })

  test('is dropped when the secret changes', () => {
    const other = { role: 'gateway', hash: 'cd'.repeat(32) } as const
    expect(withUses(other, gateway({ enrolled: gw1 })).enrolled).toEqual([])
  })
})
