// Goal: `npm start` works as the first command in a fresh clone, and later does only the work that is needed.
// Method: copy the checkout without its dependencies, and run npm there with the machine's own Node.
// @module-tag packages
import { existsSync } from 'node:fs'
import { appendFile, copyFile, readFile, stat, writeFile } from 'node:fs/promises'
import { delimiter, join } from 'node:path'
import { request } from 'undici'
import { afterAll, beforeAll, expect, test } from 'vitest'
import packageJson from '../../package.json' with { type: 'json' }
import manifest from '../../package.json' with { type: 'json' }
import { temporaryFolder } from '../kit/folders.ts'
import { Command, pasteWell, ROOT } from './command.ts'

/** The environment of a shell, without what npm added for this test run. */
const SHELL = {
  ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('npm_'))),
  PATH: (process.env['PATH'] ?? '')
    .split(delimiter)
    .filter((folder) => !folder.includes('node_modules'))
    .join(delimiter),
}

let clone = ''
let start: Command
let consoleUrl = ''

beforeAll(async () => {
  clone = temporaryFolder()
  const files = 'git ls-files -z -co --exclude-standard'
  await pasteWell(`${files} | tar -c --null --ignore-failed-read -T - | tar -x -C ${clone}`, ROOT)
  const options = ['--nodes', '1', '--gateways', '0', '--ports', 'auto']
  start = new Command('npm', ['start', '--', ...options], clone, SHELL)
  const [, url] = await start.says(/Raftway is running[^]*^n1 .* (http:\S+), peers/m, 600_000)
  consoleUrl = `${url}/console/`
})

afterAll(async () => {
  if (start.process.exitCode === null) start.signalGroup('SIGINT')
  await start.ended
})

/** Runs npm or npx to a successful end, and returns its messages. */
async function type(program: string, ...args: readonly string[]): Promise<string> {
  const command = new Command(program, args, clone, SHELL)
  const { code } = await command.ended
  if (code !== 0) throw new Error(`${program} ended with exit code ${code}:\n${command.text}`)
  return command.said
}

async function get(name: string): Promise<{ readonly status: number; readonly text: string }> {
  const { statusCode, body } = await request(consoleUrl + name)
  return { status: statusCode, text: await body.text() }
}

const isInstalled = (path: string): boolean => existsSync(join(clone, 'node_modules', path))

test('the first start installs only what running needs, and prints no warning', async () => {
  expect(start.said).toContain('Installing what Raftway needs to run')
  expect(start.text).not.toMatch(/npm warn/i)
  expect((await get('')).status).toBe(200)
  const tools = ['vitest', 'typescript', 'oxlint', 'openai', 'playwright-core', 'vue']
  expect(tools.filter(isInstalled)).toEqual([])
  const libraries = Object.keys({ ...manifest.dependencies, ...manifest.optionalDependencies })
  expect(libraries.filter((name) => !isInstalled(name))).toEqual([])
  for (const path of Object.entries(packageJson.prebuiltDependencies))
    expect(isInstalled(path.join('/'))).toBe(true)
})

test('later commands neither install nor build again', async () => {
  const page = join(clone, 'dist/console/index.html')
  const before = await stat(page)
  expect(await type('npm', 'run', 'prestart')).toBe('')
  expect(await type('npx', 'raftway', '--version')).toBe('')
  expect((await stat(page)).mtimeMs).toBe(before.mtimeMs)
})

test('an edited source file takes effect at once', async () => {
  await appendFile(join(clone, 'shared/base/version.ts'), "console.error('Edited')\n")
  expect(await type('npx', 'raftway', '--version')).toBe('Edited\n')
  await copyFile(join(ROOT, 'shared/base/version.ts'), join(clone, 'shared/base/version.ts'))
})

test('npm test adds its tools beside the running cluster, and replaces none of its packages', async () => {
  const inodes = () =>
    Promise.all(
      ['node/bin/node', 'zod'].map(
        async (path) => (await stat(join(clone, 'node_modules', path))).ino,
      ),
    )
  const before = await inodes()
  // The second command waits for the first one.
  const said = await Promise.all([type('npm', 'test', '--', 'acl'), type('npm', 'run', 'setup')])
  expect(said.join('').match(/Installing the tools/g)).toHaveLength(1)
  expect(said.join('')).not.toMatch(/npm warn/i)
  expect(await inodes()).toEqual(before)
  for (const file of ['package.json', 'package-lock.json'])
    expect(await readFile(join(clone, file), 'utf8')).toBe(await readFile(join(ROOT, file), 'utf8'))
  expect(await type('npm', 'run', 'prestart')).toBe('')
})

test('a changed console is rebuilt while the node keeps serving it', async () => {
  const before = await get('')
  await appendFile(join(clone, 'extensions/console/web/main.tsx'), "\ndocument.title = 'Changed'\n")
  const ended = new AbortController()
  const built = type('npm', 'run', 'prestart').finally(() => ended.abort())
  const statuses = new Set<number>()
  while (!ended.signal.aborted) statuses.add((await get('')).status)
  expect(await built).toContain('Building the web console')
  expect([...statuses]).toEqual([200])
  const scriptOf = (page: string): string => /src="\.\/([^"]+\.js)"/.exec(page)?.[1] ?? ''
  // The page's script registers the extensions, and then loads the console.
  const entry = await get(scriptOf((await get('')).text))
  const [main = ''] = /main-[\w-]+\.js/.exec(entry.text) ?? []
  expect((await get(main)).text).toContain('Changed')
  expect((await get(scriptOf(before.text))).status).toBe(404)
})

test('a dependency that differs from the lockfile is installed again', async () => {
  const file = join(clone, 'node_modules/yaml/package.json')
  const text = await readFile(file, 'utf8')
  await writeFile(file, JSON.stringify({ ...JSON.parse(text), version: '0.0.1' }))
  const said = await type('npm', 'run', 'prestart')
  expect(said).toContain('because yaml is not at version')
  expect(said).not.toMatch(/npm warn/i)
  expect(await readFile(file, 'utf8')).toBe(text)
  expect(isInstalled('vitest')).toBe(true)
})
