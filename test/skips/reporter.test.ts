// Goal: every skipped test is listed with its reason, and TEST_SKIPS fails a run with a skip that is not allowed. Method: run
// vitest on a small test file, with an empty cache of programs.
// @module-tag slow
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { expect, test } from 'vitest'
import { temporaryFolder } from '../kit/folders.ts'

const MODULES = join(import.meta.dirname, '../../node_modules')

/** Runs a test file that has one passing test besides `tests`. */
async function run(policy: string, tests: string, ...args: readonly string[]) {
  const root = temporaryFolder()
  await symlink(MODULES, join(root, 'node_modules'))
  const from = (file: string): string => JSON.stringify(join(import.meta.dirname, file))
  await writeFile(
    join(root, 'vitest.config.mjs'),
    `import { createReporters } from ${from('../runner/reporters.ts')}
    export default { cacheDir: 'cache', test: { tags: [{ name: 'smoke' }], reporters: createReporters() } }`,
  )
  await writeFile(
    join(root, 'a.test.ts'),
    `import { beforeAll, describe, test } from 'vitest'
    import { needs, skipWithout } from ${from('needs.ts')}
    test('passes', needs('sh'), () => console.error('FAILED on purpose'))
    ${tests}`,
  )
  const env = {
    PATH: process.env['PATH'],
    NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'],
    NO_COLOR: '1',
    CI: 'true',
    TEST_SKIPS: policy,
    XDG_CACHE_HOME: root,
    RAFT_TRACES_DIR: join(root, 'none'),
  }
  const vitest = [join(MODULES, 'vitest/vitest.mjs'), 'run', '--configLoader=native', ...args]
  const child = spawn(process.execPath, vitest, { cwd: root, env })
  const [out, said] = await Promise.all([
    text(child.stdout),
    text(child.stderr),
    once(child, 'exit'),
  ])
  const lines = out.split('\n').filter((line) => /^(Skipped|a\.test\.ts)/.test(line))
  const names = () => readFileSync(join(root, '.vitest/skipped.txt'), 'utf8').trim().split('\n')
  return { exit: child.exitCode, out, lines, names, said }
}

const TRACES = `test('traces', needs('raft-traces'), () => {})`
const STORE = `test('store', (context) => skipWithout('etcd', context))`

test('a passing run prints its progress, one line for each reason to skip, and the totals', async () => {
  const tests = `
    describe('suite', needs('sh', 'absent'), () => {
      describe('inner', () => test.each([1, 2])('case %i', () => {}))
    })
    test('late', (context) => skipWithout('other', context))
    test('noted', (context) => context.skip('not today'))
    test.skip('silent', () => {})`
  const { exit, out, names, said } = await run('', tests)
  expect({ exit, said }).toEqual({ exit: 0, said: '' })
  expect(out.trim().split(/\s*\n\s*/)).toEqual([
    expect.stringMatching(/^RUN /),
    '. 1/1 files',
    'Skipped 3 in a.test.ts: not installed: npm run test:install -- absent other',
    'Skipped 1 in a.test.ts: not today',
    expect.stringMatching(/^Skipped 1 in a.test.ts: no reason given/),
    '.vitest/skipped.txt lists the skipped tests by name.',
    'Test Files  1 passed (1)',
    'Tests  1 passed | 5 skipped (6)',
    expect.stringMatching(/^Start at /),
    expect.stringMatching(/^Duration /),
  ])
  expect(names()).toEqual([
    'a.test.ts > suite > inner > case 1: not installed: npm run test:install -- absent',
    'a.test.ts > suite > inner > case 2: not installed: npm run test:install -- absent',
    'a.test.ts > late: not installed: npm run test:install -- other',
    'a.test.ts > noted: not today',
    expect.stringMatching(/^a.test.ts > silent: no reason given/),
  ])
})

test('CI passes with the allowed skips, and says why each is allowed', async () => {
  const { exit, names } = await run('ci', `${TRACES}\n${STORE}`)
  expect(exit).toBe(0)
  expect(names()).toEqual([
    expect.stringMatching(/^a.test.ts > traces: .*Raft traces.*\(allowed: third-party data/),
    expect.stringMatching(/^a.test.ts > store: .* etcd \(allowed: takes too long/),
  ])
})

test('any other skip fails CI', async () => {
  const tests = `${TRACES}
    test('kafka', (context) => skipWithout('kafka', context))
    test('noted', (context) => context.skip('not today'))
    test.skipIf(true)('silent', () => {})
    test.todo('later')`
  const { exit, lines, said } = await run('ci', tests)
  expect(exit).toBe(1)
  expect(lines.filter((line) => line.endsWith('(NOT ALLOWED)'))).toHaveLength(4)
  expect(said).toContain('TEST_SKIPS=ci does not allow 4 of the skipped tests')
})

test('the full run allows only what cannot be installed', async () => {
  // Nothing prevents the installation of git: the tests run in a clone.
  const tests = `${TRACES}\ntest('git', (context) => skipWithout('git', context))`
  const { exit, said } = await run('full', tests)
  expect(exit).toBe(1)
  expect(said).toContain('TEST_SKIPS=full does not allow 1 of the skipped tests')
})

test('tests that a name filter leaves out are not skips', async () => {
  expect(await run('ci', `test('other', () => {})`, '-t', 'passes')).toMatchObject({
    exit: 0,
    lines: [],
  })
})

test('tests that a tag filter leaves out are not skips, but a selected test that lacks something is', async () => {
  const tests = `test('selected', { ...needs('absent'), tags: 'smoke' }, () => {})`
  expect(await run('ci', tests, '--tagsFilter=smoke')).toMatchObject({
    exit: 1,
    lines: [
      expect.stringMatching(/^Skipped 1 .* absent$/),
      expect.stringMatching(/^a.test.ts > selected: .*NOT ALLOWED/),
    ],
  })
})

test('failures show their console output, and tests whose setup failed are not skips', async () => {
  const tests = `describe('broken', () => {
    beforeAll(() => { console.log('from the hook'); throw new Error('no setup') })
    test('never runs', () => {})
  })
  test('fails', () => { console.log('from the test'); throw new Error('wrong') })`
  expect(await run('', tests)).toMatchObject({
    exit: 1,
    lines: [],
    out: expect.stringMatching(/^from the hook$.*^from the test$.*^x 1\/1 files$/ms),
    said: expect.stringMatching(/^Error: no setup$.*^Error: wrong$/ms),
  })
})

test('a misspelled policy fails the run', async () => {
  const { exit, said } = await run('CI', '')
  expect(exit).toBe(1)
  expect(said).toContain('TEST_SKIPS must be ci or full')
})
