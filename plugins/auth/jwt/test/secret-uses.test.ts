import { expect, test } from 'vitest'
import { findSecretUses } from '#shared/definitions/secrets/secret-uses.ts'
import { api } from '#test/shared/routing/samples.ts'

test('a claim named `secret` is not a Secret', () => {
  const jwt = { keys: [{ pem: 'x' }], claims: { secret: 'yes' } }
  expect(findSecretUses(api('a', { routes: [{ path: '/' }], plugins: { jwt } }))).toEqual([])
})
