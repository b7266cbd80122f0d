import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { blocksOf, readPage } from '../../pages.ts'

const ROOT = join(import.meta.dirname, '../../..')
const README = 'control-plane/raft/README.md'

function readBlock(language: string): string {
  const [block] = blocksOf(README).filter((each) => each.language === language)
  if (block === undefined) throw new Error(`${README} has no ${language} block`)
  return block.text
}

test('the command in the README prints what the README shows', () => {
  const [, ...args] = readBlock('sh').trim().split(' ')
  const output = execFileSync(process.execPath, args, { cwd: ROOT, encoding: 'utf8' })
  expect(output).toBe(readBlock('text'))
})

test('the code in the README is that of the example', () => {
  expect(readPage('control-plane/raft/example.ts')).toContain(readBlock('ts'))
})

test('the README references only existing files', () => {
  const paths = readPage(README).match(/(?<=`)[a-z][\w./-]*(?:\.ts|\/)(?=`)/g) ?? []
  const missing = paths.filter((path) =>
    ['.', 'control-plane/raft'].every((folder) => !existsSync(join(ROOT, folder, path))),
  )
  expect(paths).not.toEqual([])
  expect(missing).toEqual([])
})
