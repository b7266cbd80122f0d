import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { VERSION } from '#shared/base/version.ts'

const ROOT = join(import.meta.dirname, '../../..')

test('the version in the code is the version of the package', () => {
  const manifest: unknown = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'))
  expect(manifest).toMatchObject({ version: VERSION })
})
