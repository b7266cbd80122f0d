import { expect, test } from 'vitest'
import { KIND_NAMES, secretPathsOf } from '#shared/definitions/kinds.ts'

test('accounts and orders have secrets', () => {
  const own = KIND_NAMES.filter((kind) => kind.startsWith('Acme'))
  expect(own.filter((kind) => secretPathsOf(kind).length > 0)).toEqual(['AcmeAccount', 'AcmeOrder'])
})
