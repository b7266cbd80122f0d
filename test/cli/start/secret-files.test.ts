// Goal: starting a node or gateway warns about secret files that every user can read.
import { chmod, mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeEach, expect, test } from 'vitest'
import { warnOfReaders } from '#cli/start/secret-files.ts'
import { LineLogger } from '../../nodes/line-logger.ts'
import { temporaryFolder } from '../../kit/folders.ts'

let folder = ''

beforeEach(async () => {
  // Not `tmpdir`, which is private on some systems.
  folder = temporaryFolder('/tmp')
  await chmod(folder, 0o755)
})

async function file(path: string, mode: number): Promise<string> {
  const whole = join(folder, path)
  await writeFile(whole, 'secret')
  await chmod(whole, mode)
  return whole
}

async function warnings(...files: readonly (string | undefined)[]): Promise<readonly string[]> {
  const logger = new LineLogger()
  await warnOfReaders(files, logger)
  return logger.lines
}

test('a file that every user can read is reported, with a suggested fix', async () => {
  const path = await file('seal.key', 0o644)
  expect(await warnings(path)).toEqual([expect.stringContaining(`"cure":"chmod 600 ${path}"`)])
  expect(await warnings(`@${path}`)).toHaveLength(1)
})

test('private files and missing files are not reported', async () => {
  await mkdir(join(folder, 'private'), { mode: 0o700 })
  const inPrivate = await file('private/seal.key', 0o644)
  const own = await file('own.key', 0o640)
  expect(await warnings(own, inPrivate, join(folder, 'none'), 'rwj_x.y.z', undefined)).toEqual([])
})
