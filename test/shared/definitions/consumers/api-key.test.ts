// @module-tag slow
import { createHmac } from 'node:crypto'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import { API_KEY_CHARS_MAX } from '#shared/base/bounds.ts'

function hmac(key: string): string {
  return createHmac('sha256', 'raftway api key 1').update(key).digest('hex')
}

test('an API key is stored as its HMAC, whatever its characters', () => {
  for (const length of [0, 1, API_KEY_CHARS_MAX, API_KEY_CHARS_MAX + 1]) {
    const key = '€'.repeat(length)
    expect(hashApiKey(key)).toBe(hmac(key))
  }
  fc.assert(
    fc.property(fc.string({ unit: 'binary' }), (key) => {
      expect(hashApiKey(key)).toBe(hmac(key))
    }),
  )
})
