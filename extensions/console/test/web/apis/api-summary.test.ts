import { expect, test } from 'vitest'
import {
  summarizeAccess,
  addressText,
  targetText,
} from '#extensions/console/web/apis/api-summary.ts'

const KNOWN = ['key-auth', 'jwt'].map((name) => ({ name, isAuthenticator: true, isMerged: false }))

test('an API without a target does not claim a split', () => {
  expect(targetText({ routes: [{ path: '/' }], plugins: { reply: { status: 200 } } })).toBe(
    'served by the gateway',
  )
})

test('an internal API has no address, and is not public', () => {
  const spec = { internal: true, routes: [{ path: '/' }], upstream: 'pets' }
  expect(addressText(spec)).toBe('from other APIs')
  expect(summarizeAccess(spec, KNOWN)).toEqual({ type: 'internal' })
  expect(summarizeAccess({ ...spec, plugins: { 'key-auth': {} } }, KNOWN)).toMatchObject({
    type: 'protected',
  })
})
