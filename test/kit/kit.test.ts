import { existsSync, mkdirSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { hashSources } from '#deploy/bundle/sources.ts'
import { removeTemporaryFolders, temporaryFolder } from './folders.ts'
import { eventually, until } from './until.ts'

function refuse(): never {
  throw new Error('refused')
}

test('until waits while the result is null, undefined or false', async () => {
  const results = [null, undefined, false, 0, 1]
  expect(await until(() => results.shift())).toBe(0)
})

test('until fails at the first error, and eventually reports the last one after its timeout', async () => {
  await expect(until('the node', refuse)).rejects.toThrow(/^refused$/)
  await expect(eventually('the node', refuse, 1)).rejects.toThrow(
    'the node; last error: Error: refused',
  )
})

test('temporary folders are deleted with their files', () => {
  const folder = temporaryFolder()
  writeFileSync(join(folder, 'file'), '')
  removeTemporaryFolders()
  expect(existsSync(folder)).toBe(false)
})

test('a new, changed or renamed source needs a new bundle, and a changed test does not', () => {
  const root = temporaryFolder()
  for (const name of ['gateway', 'gateway/test']) mkdirSync(join(root, name))
  const changesHash = (change: () => void): boolean => {
    const before = hashSources(root, ['gateway'])
    change()
    return hashSources(root, ['gateway']) !== before
  }
  const source = join(root, 'gateway/a.ts')
  expect(changesHash(() => writeFileSync(source, 'one'))).toBe(true)
  expect(changesHash(() => writeFileSync(source, 'two'))).toBe(true)
  expect(changesHash(() => renameSync(source, join(root, 'gateway/b.ts')))).toBe(true)
  for (const file of ['gateway/test/a.ts', 'gateway/a.test.ts'])
    expect(changesHash(() => writeFileSync(join(root, file), 'one'))).toBe(false)
})
