// Goal: `raftway init plugin` creates a plugin whose test passes, and never damages a folder. test/processes/package.test.ts repeats the
// first part with the package.
// @module-tag slow
import { exec } from 'node:child_process'
import { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { INIT_COMMANDS } from '#cli/commands/init.ts'
import { writeNewFiles } from '#cli/init/write-files.ts'
import { parseArguments } from '#cli/parse/parser.ts'
import { readPlainLine } from '#cli/parse/plain-line.ts'
import { defineCommand } from '#shared/registry/command.ts'
import manifest from '../../../package.json' with { type: 'json' }
import { temporaryFolder } from '../../kit/folders.ts'
import { raftway } from '../terminal.ts'

test('the new plugin passes its test, and uses our versions of packages', async () => {
  const cwd = temporaryFolder()
  const { exit, out } = await raftway(['init', 'plugin', 'my-check', '-o', 'json'], { cwd })
  expect([exit, JSON.parse(out).directory]).toEqual([0, 'plugins/my-check'])
  const folder = join(cwd, 'plugins/my-check')
  const { devDependencies, scripts } = JSON.parse(
    readFileSync(join(folder, 'package.json'), 'utf8'),
  )
  const root = join(import.meta.dirname, '../../..')
  const ours = { ...manifest.dependencies, ...manifest.devDependencies, raftway: `file:${root}` }
  expect(ours).toMatchObject(devDependencies)

  mkdirSync(join(folder, 'node_modules'))
  symlinkSync(root, join(folder, 'node_modules/raftway'))
  symlinkSync(join(root, 'node_modules/zod'), join(folder, 'node_modules/zod'))
  const line = scripts.test.replace(/^node(?= )/, process.execPath)
  const { stdout } = await promisify(exec)(line, { cwd: folder })
  expect(stdout).toMatch(/pass 2\n.* fail 0\n/)
})

test.each([
  ['Tenant', 'is not a valid name'],
  ['../tenant', 'is not a valid name'],
  ['a--b', 'is not a valid name'],
  ['a'.repeat(65), 'is not a valid name'],
  ['constructor', 'is reserved'],
  ['key-auth', 'there is already a plugin named "key-auth"'],
])('the name %s is rejected', async (name, message) => {
  const cwd = temporaryFolder()
  const { exit, said } = await raftway(['init', 'plugin', name], { cwd })
  expect([exit, said, readdirSync(cwd)]).toEqual([2, expect.stringContaining(message), []])
})

test('nothing is written if one of the files exists, even as a broken link', async () => {
  const cwd = temporaryFolder()
  mkdirSync(join(cwd, 'tenant'))
  symlinkSync('missing', join(cwd, 'tenant/README.md'))
  const { exit, said } = await raftway(['init', 'plugin', 'tenant', '--dir', '.'], { cwd })
  expect([exit, said]).toEqual([4, expect.stringContaining('tenant/README.md')])
  expect(readdirSync(join(cwd, 'tenant'))).toEqual(['README.md'])
})

test('a failed write removes what it has created, and nothing else', async () => {
  const folder = temporaryFolder()
  writeFileSync(join(folder, 'mine'), '')
  const files = { 'a/b/c': '', d: '', 'd/e': '' }
  await expect(writeNewFiles(folder, files)).rejects.toThrow('nothing was changed')
  expect(readdirSync(folder)).toEqual(['mine'])
})

test.each([
  ['init', 'init'],
  ['init shop', 'init'],
  ['init plugin shop', 'init plugin'],
])('both parsers tell a subcommand from an argument of its parent: %s', async (line, path) => {
  const parent = defineCommand({
    usage: 'init [directory]',
    summary: '',
    examples: [['', '']],
    positionals: { directory: { describe: '' } },
    options: {},
    run: async () => 0,
  })
  const commands = [parent, ...INIT_COMMANDS.filter((each) => each.path === 'init plugin')]
  const parse = (argv: readonly string[]) =>
    parseArguments({ argv, env: {} }, { commands, groups: {}, version: '' })
  expect(readPlainLine(line.split(' '), {}, commands)).toMatchObject({ command: { path } })
  expect(await parse(line.split(' '))).toMatchObject({ command: { path } })
  expect(readPlainLine(['init', 'plugin'], {}, commands)).toBeNull()
  await expect(parse(['init', 'plugin'])).rejects.toThrow('an argument is missing')
})
