// @module-tag isolated
import { chmod, mkdir, stat, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeEach, expect, test } from 'vitest'
import { SILENT, type Logger } from '#shared/base/logger.ts'
import { makeOwnDirectory } from '#shared/process/own-directory.ts'
import { temporaryFolder } from '../../kit/folders.ts'

let dir: string
let warnings: { readonly fields: object; readonly message: string }[] = []
const logger: Logger = { ...SILENT, warn: (fields, message) => warnings.push({ fields, message }) }

beforeEach(() => {
  dir = temporaryFolder()
  warnings = []
})

async function modeOf(path: string): Promise<number> {
  return (await stat(path)).mode & 0o777
}

test('creates a private directory without logging', async () => {
  const path = join(dir, 'a/b')
  await makeOwnDirectory(path, logger)
  expect(await modeOf(path)).toBe(0o700)
  expect(warnings).toEqual([])
})

test('fails where a file is in the way', async () => {
  await writeFile(join(dir, 'file'), '')
  const below = makeOwnDirectory(join(dir, 'file/a/b'), logger)
  await expect(below).rejects.toMatchObject({ code: 'EEXIST' })
})

test('makes an open directory private with all its files, but not the targets of links', async () => {
  const outside = join(dir, 'outside')
  await writeFile(outside, '')
  await chmod(outside, 0o644)
  const path = join(dir, 'data')
  await mkdir(join(path, 'db'), { recursive: true })
  await writeFile(join(path, 'db/000001.ldb'), '')
  await symlink(outside, join(path, 'link'))
  await chmod(join(path, 'db/000001.ldb'), 0o664)
  for (const each of [join(path, 'db'), path]) await chmod(each, 0o755)
  await makeOwnDirectory(path, logger)
  expect(await modeOf(path)).toBe(0o700)
  expect(await modeOf(join(path, 'db'))).toBe(0o700)
  expect(await modeOf(join(path, 'db/000001.ldb'))).toBe(0o600)
  expect(await modeOf(outside)).toBe(0o644)
  expect(warnings).toMatchObject([
    { fields: { path }, message: expect.stringContaining('now private') as unknown },
  ])
})

test('continues with a warning if the mode cannot be changed', async () => {
  // Even root cannot change it.
  await makeOwnDirectory('/proc/self/fdinfo', logger)
  expect(warnings).toMatchObject([{ message: expect.stringContaining('OTHER USERS') as unknown }])
})
