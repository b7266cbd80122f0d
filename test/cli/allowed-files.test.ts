// Goal: the input of a command reads no file outside its folder, unless the command line allows it.
import { mkdir, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import { temporaryFolder } from '../kit/folders.ts'
import { raftway } from './terminal.ts'

let root = ''
const inRoot = (path: string): string => join(root, path)

beforeAll(async () => {
  root = temporaryFolder()
  await mkdir(inRoot('in/.git'), { recursive: true })
  await mkdir(inRoot('private'))
  for (const file of ['private/token', 'in/.git/config']) await writeFile(inRoot(file), 'hunter2')
  await symlink('../private', inRoot('in/link'))
})

test('a definition can reference files only under the folder of -f or --allow-files', async () => {
  const validate = async (file: string, ...more: readonly string[]) => {
    const spec = { routes: [{ path: '/' }], plugins: { reply: { body: { file } } } }
    await writeFile(inRoot('in/api.json'), JSON.stringify({ kind: 'Api', name: 'a', spec }))
    return raftway(['validate', '-f', inRoot('in/api.json'), ...more])
  }
  for (const file of [inRoot('private/token'), '../private/token', 'link/token', '.git/config']) {
    const { exit, said } = await validate(file)
    expect([file, exit, said]).toEqual([file, 8, expect.stringContaining('--allow-files')])
  }
  expect((await validate('link/token', '--allow-files', inRoot('private'))).exit).toBe(0)
})
