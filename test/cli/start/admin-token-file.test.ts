import { readFile, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeEach, expect, test } from 'vitest'
import { adminTokenHandlers } from '#cli/start/admin-token-file.ts'
import { SILENT } from '#shared/base/logger.ts'
import { temporaryFolder } from '../../kit/folders.ts'

let folder = ''

beforeEach(() => {
  folder = temporaryFolder()
})

function taken(file: string | undefined): string {
  let printed = ''
  const terminal = { out: (text: string) => void (printed += text) }
  adminTokenHandlers(file, terminal, SILENT).announceToken('rwt_x')
  return printed
}

test('the token goes into a file that only its owner can read', async () => {
  const file = join(folder, 'admin.token')
  expect(taken(file)).toBe('')
  expect(await readFile(file, 'utf8')).toBe('rwt_x\n')
  expect((await stat(file)).mode & 0o777).toBe(0o600)
})

test('without a file, or if it cannot be written, the token is printed', () => {
  expect(taken(undefined)).toBe('bootstrap admin token: rwt_x\n')
  expect(taken(join(folder, 'missing/admin.token'))).toBe('bootstrap admin token: rwt_x\n')
})
