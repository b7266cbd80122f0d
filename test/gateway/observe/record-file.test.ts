// Goal: the access log is complete and in order, and never delays requests. Method: real files, and /dev/full as a full
// disk.
import { existsSync } from 'node:fs'
import { readdir, readFile, rename, rm, stat, symlink } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeEach, expect, test } from 'vitest'
import { RecordFile } from '#gateway/observe/record-file.ts'
import { Alarms } from '#shared/base/alarms.ts'
import { SILENT } from '#shared/base/logger.ts'
import { until } from '../../kit/until.ts'
import { temporaryFolder } from '../../kit/folders.ts'

let directory: string
let path: string
let alarms: Alarms

beforeEach(() => {
  alarms = new Alarms(SILENT, Date.now)
  directory = temporaryFolder()
  path = join(directory, 'access.log')
})

async function opened(bytesMax: number | null = null, kept = 2): Promise<RecordFile> {
  const file = new RecordFile({ path, bytesMax, kept }, SILENT, alarms)
  await file.open()
  return file
}

/** Resolves when the lines are written or lost. */
function written(file: RecordFile, lines: string): Promise<void> {
  return new Promise((resolve) =>
    file.write(Buffer.from(lines), lines.split('\n').length - 1, resolve),
  )
}

test('batches are appended in order, and a close writes the rest', async () => {
  const file = await opened()
  for (let at = 0; at < 500; at++) file.write(Buffer.from(`line ${at}\n`), 1, () => {})
  await file.close()
  const again = await opened()
  await written(again, 'é after\n')
  await again.close()
  const expected = Array.from({ length: 500 }, (_, at) => `line ${at}\n`).join('')
  expect(await readFile(path, 'utf8')).toBe(`${expected}é after\n`)
  expect(((await stat(path)).mode & 0o777).toString(8)).toBe('640')
})

test('a file that would grow too large is rotated, and only some are kept', async () => {
  const file = await opened(100)
  for (let at = 0; at < 10; at++) await written(file, `${String(at).repeat(39)}\n`)
  await file.close()
  expect((await readdir(directory)).toSorted()).toEqual([
    'access.log',
    'access.log.1',
    'access.log.2',
  ])
  const firsts = async (name: string): Promise<string> =>
    (await readFile(join(directory, name), 'utf8')).replaceAll(/(.)\1*\n/g, '$1')
  expect(await firsts('access.log')).toBe('89')
  expect(await firsts('access.log.1')).toBe('67')
  expect(await firsts('access.log.2')).toBe('45')
})

test('after another program has renamed the file, a new one is created', async () => {
  const file = await opened()
  await written(file, 'before\n')
  await rename(path, `${path}.moved`)
  await written(file, 'still there\n')
  file.reopen()
  await until('the new file', () => existsSync(path))
  await written(file, 'after\n')
  await file.close()
  expect(await readFile(`${path}.moved`, 'utf8')).toBe('before\nstill there\n')
  expect(await readFile(path, 'utf8')).toBe('after\n')
})

test('records that a full disk refuses are counted, and raise an alarm until it has space', async () => {
  await symlink('/dev/full', path)
  const file = await opened()
  await Promise.all([written(file, 'a\nb\n'), written(file, 'c\n')])
  await written(file, 'd\n')
  expect(file.dropped).toBe(4)
  expect(alarms.list).toMatchObject([
    { name: 'access-log', reason: expect.stringContaining('ENOSPC') },
  ])
  await rm(path)
  file.reopen()
  await written(file, 'e\n')
  expect(alarms.list).toEqual([])
  await file.close()
})

test('a file that cannot be opened is reported at once', async () => {
  const file = new RecordFile(
    { path: join(directory, 'no', 'x.log'), bytesMax: null, kept: 1 },
    SILENT,
    alarms,
  )
  await expect(file.open()).rejects.toThrow(/ENOENT/)
})
