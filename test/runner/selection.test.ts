// Goal: `npm test` covers what test/README.md promises, and its arguments select the right files.
import { execFileSync } from 'node:child_process'
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { listBuiltInPlugins } from '#shared/registry/catalog.ts'
import { registered } from '#shared/registry/registry.ts'
import { CONSENSUS_MUTANTS } from '../mutants/consensus.ts'
import { NODE_MUTANTS } from '../mutants/node.ts'
import { STORAGE_MUTANTS } from '../mutants/storage.ts'
import { Command, ROOT } from '../processes/command.ts'
import { GROUPS, listTestFiles } from './groups.ts'
import { describeOmitted, selectFiles } from './selection.ts'

const ALL = listTestFiles()

function select(names: readonly string[], group?: string): readonly string[] {
  const selection = selectFiles(ALL, names, group)
  return selection.ok ? selection.files.map(({ path }) => path) : []
}

const QUICK = select([])

test('every test file is in exactly one group', () => {
  const files = execFileSync('git', ['ls-files', '*.test.ts'], { cwd: ROOT, encoding: 'utf8' })
  const grouped = GROUPS.flatMap((group) => select([], group))
  expect(
    files
      .trim()
      .split('\n')
      .filter((path) => !grouped.includes(path)),
  ).toEqual([])
  expect(new Set(grouped).size).toBe(grouped.length)
})

test('npm test has all tests of Raft and the state machine, simulations, and real processes', () => {
  const required = [
    ...select(['control-plane/raft', 'control-plane/state-machine']),
    'test/simulation/leaders.test.ts',
    'test/processes/end-to-end.test.ts',
  ]
  expect(required.length).toBeGreaterThan(20)
  expect(required.filter((path) => !QUICK.includes(path))).toEqual([])
})

test('npm test has every test that a mutant of consensus or storage relies on', () => {
  const ofNodes = NODE_MUTANTS.filter(({ file }) =>
    /^control-plane\/(node|state-machine|transport)\//.test(file),
  )
  const suites = new Set(
    [...CONSENSUS_MUTANTS, ...STORAGE_MUTANTS, ...ofNodes].flatMap((mutant) => mutant.suites),
  )
  expect([...suites].filter((path) => !QUICK.includes(path))).toEqual([])
})

test('npm test has a test of every feature, and of every folder of the core', () => {
  const patterns = [
    '{plugins,extensions}/*',
    'plugins/{auth,limits}/*',
    'test/!(skips|outages)',
    'test/{control-plane,gateway,shared}/*',
  ]
  const folders = globSync(patterns, { cwd: ROOT }).filter((folder) =>
    ALL.some(({ path }) => path.startsWith(`${folder}/`)),
  )
  expect(folders.length).toBeGreaterThan(80)
  expect(folders.filter((folder) => !QUICK.some((path) => path.startsWith(`${folder}/`)))).toEqual(
    [],
  )
})

test('the name of every plugin and extension selects tests', () => {
  const names = [...listBuiltInPlugins(), ...registered().extensions].map(({ name }) => name)
  expect(names.filter((name) => select([name]).length === 0)).toEqual([])
})

test.each([
  ['cache', 'extensions/cache/'],
  ['key-auth', 'plugins/auth/key-auth/'],
  ['mcp-from-openapi', 'plugins/mcp/'],
  ['raft', 'test/control-plane/raft/'],
  ['gateway/upstream', 'test/gateway/upstream/'],
  ['./extensions/sinks/', 'extensions/sinks/'],
  ['tidy', 'test/tidy.test.ts'],
  ['test/processes/dev.test.ts', 'test/processes/dev.test.ts'],
  [join(ROOT, 'plugins/cors'), 'plugins/cors/'],
])('%s selects the files of %s, in all groups', (name, start) => {
  expect(select([name])).toEqual(
    ALL.map(({ path }) => path).filter((path) => path.startsWith(start)),
  )
})

test('the group smoke has every long file that declares a smoke test', () => {
  const declaring = ALL.filter(
    ({ path, group }) =>
      !['quick', 'slow'].includes(group) &&
      /'smoke'|tag smoke/.test(readFileSync(join(ROOT, path), 'utf8')),
  )
  const smoke = select([], 'smoke')
  expect(smoke).toEqual(expect.arrayContaining(declaring.map(({ path }) => path)))
  // Its tests are in contract.ts.
  expect(smoke).toContain('extensions/stores/test/redis.real.test.ts')
})

test('the last lines account for every file', () => {
  const counts = describeOmitted(ALL).match(/\d+/g) ?? []
  expect(counts.reduce((sum, count) => sum + Number(count), 0)).toBe(ALL.length)
})

test.each([
  [['cahce'], undefined, 'No feature, folder or file with tests is named "cahce"'],
  [[], 'fast', '--group requires one of'],
  [['acl'], 'chaos', 'The group has no tests of acl'],
])('the names %j and the group %s are refused', (names, group, message) => {
  expect(selectFiles(ALL, names, group)).toEqual({
    ok: false,
    problem: expect.stringContaining(message),
  })
})

test('a mistyped option runs nothing, and fails', async () => {
  const command = new Command(process.execPath, ['test/runner/main.ts', '--gruop', 'slow'], ROOT)
  expect((await command.ended).code).toBe(2)
  expect(command.said).toContain("Unknown option '--gruop'")
})
