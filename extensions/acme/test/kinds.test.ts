import { expect, test } from 'vitest'
import { kindNames, secretPathsOf } from '#shared/definitions/kinds.ts'

test('accounts and orders have secrets', () => {
  const own = kindNames().filter((kind) => kind.startsWith('Acme'))
  expect(own.filter((kind) => secretPathsOf(kind).length > 0)).toEqual(['AcmeAccount', 'AcmeOrder'])
})
