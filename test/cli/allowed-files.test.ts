// Goal: the input of a command reads no file outside its folder, unless the command line allows it.
import { mkdir, readdir, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeAll, expect, onTestFinished, test } from 'vitest'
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

test('no command follows a link out of the working directory', async () => {
  const api = {
    kind: 'Api',
    name: 'a',
    spec: { routes: [{ path: '/' }], upstream: 'http://a.test' },
  }
  const suite = JSON.stringify({ requests: [{ request: 'GET /', expect: { status: 200 } }] })
  for (const folder of ['repo/own', 'repo/tests', 'other'])
    await mkdir(inRoot(folder), { recursive: true })
  for (const folder of ['repo/own', 'other']) {
    await writeFile(inRoot(`${folder}/api.json`), JSON.stringify(api))
    await writeFile(inRoot(`${folder}/a.test.json`), suite)
    await writeFile(inRoot(`${folder}/prod.env`), 'A=b')
  }
  const links = {
    out: '../other',
    environments: '../other',
    '.raftway': '../other',
    'tests/more': '../../other',
    'api.json': '../other/api.json',
    'report.xml': '../other/new',
    inside: 'own',
  }
  for (const [path, target] of Object.entries(links)) await symlink(target, inRoot(`repo/${path}`))
  const before = process.cwd()
  process.chdir(inRoot('repo'))
  onTestFinished(() => process.chdir(before))
  const run = async (line: string) => {
    const { exit, said } = await raftway(line.split(' '))
    return exit === 0 ? 'ok' : said
  }
  for (const line of [
    'validate -f out',
    'validate -f api.json',
    `validate -f ${inRoot('repo/out/api.json')}`,
    'validate -f own -e prod',
    'validate -f own --variables out/prod.env',
    'test -f own out',
    'test -f own tests',
    'test -f own --junit report.xml',
    'import openapi out/api.json',
    'init out/new',
    'dev',
  ])
    expect([line, await run(line)]).toEqual([line, expect.stringContaining('--allow-files')])
  for (const line of ['-f inside', '-f ../other', '-f out --allow-files ../other'])
    expect([line, await run(`validate ${line}`)]).toEqual([line, 'ok'])
  expect(await readdir(inRoot('other'))).toHaveLength(3)
})
