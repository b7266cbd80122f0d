import { expect, test } from 'vitest'
import { readMailbox } from '../node/mailbox.ts'

test.each([
  ['ann@example.com', ' Ann+shop@EXAMPLE.com '],
  ['annlee@gmail.com', 'Ann.Lee+1@googlemail.com'],
  ['ann@xn--bcher-kva.example', 'ann@Bücher.example'],
])('%s and %s are one mailbox', (id, spelling) => {
  expect(readMailbox(spelling)?.id).toBe(id)
})

test('dots matter at other providers', () => {
  expect(readMailbox('ann.lee@example.com')?.id).toBe('ann.lee@example.com')
})

test.each([
  '',
  'ann',
  'ann@localhost',
  'ann@127.0.0.1',
  'ann@[::1]',
  'ann@example.com.',
  'ann@example.com, bob@example.com',
  'ann@example.com\r\nBcc: bob@example.com',
  'Ann <ann@example.com>',
  '"ann lee"@example.com',
  'bob%example.org@example.com',
  '+ann@example.com',
  `${'a'.repeat(65)}@example.com`,
])('%j is not accepted as an address', (text) => {
  expect(readMailbox(text)).toBeNull()
})
