import { expect, test } from 'vitest'
import { KIND_NAMES, secretPathsOf } from '#shared/definitions/kinds.ts'

test('of the kinds of extensions, only accounts and orders have secrets', () => {
  expect(KIND_NAMES.filter((kind) => secretPathsOf(kind).length > 0)).toEqual([
    'Consumer',
    'Secret',
    'Certificate',
    'StagedChange',
    'AcmeAccount',
    'AcmeOrder',
  ])
})
