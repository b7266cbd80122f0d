// Goal: every skipped test is listed with its reason, and TEST_SKIPS fails a run with a skip that is not allowed. Method: run
// vitest on a small test file, with an empty cache of programs.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { expect, onTestFinished, test } from 'vitest'

const MODULES = join(import.meta.dirname, '../../node_modules')

/** Runs a test file that has one passing test besides `tests`. */
async function run(policy: string, tests: string, ...args: readonly string[]) {
  const root = await mkdtemp(join(tmpdir(), 'raftway-skips-'))
  onTestFinished(() => rm(root, { recursive: true }))
  await symlink(MODULES, join(root, 'node_modules'))
  const from = (file: string): string => JSON.stringify(join(import.meta.dirname, file))
  await writeFile(
    join(root, 'vitest.config.mjs'),
    `import { SkipReporter } from ${from('reporter.ts')}
    export default { cacheDir: 'cache', test: { tags: [{ name: 'smoke' }], reporters: [new SkipReporter()] } }`,
  )
  await writeFile(
    join(root, 'a.test.ts'),
    `import { beforeAll, describe, test } from 'vitest'
    import { needs, skipWithout } from ${from('needs.ts')}
    test('passes', needs('sh'), () => {})
    ${tests}`,
  )
  const env = {
    PATH: process.env['PATH'],
    NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'],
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
  return { exit: child.exitCode, lines: out.split('\n').filter((line) => line !== ''), said }
}

const TRACES = `test('traces', needs('raft-traces'), () => {})`
const MODEL = `test('model', (context) => skipWithout('llama', context))`

test('each skipped test is listed by name under its reason, and the run passes', async () => {
  const tests = `
    describe('suite', needs('sh', 'absent'), () => {
      describe('inner', () => test.each([1, 2])('case %i', () => {}))
    })
    test('late', (context) => skipWithout('absent', context))
    test('noted', (context) => context.skip('not today'))
    test.skip('silent', () => {})`
  expect(await run('', tests)).toMatchObject({
    exit: 0,
    lines: [
      'Skipped: absent is not installed: npm run test:install -- absent',
      '  a.test.ts > suite > inner > case 1',
      '  a.test.ts > suite > inner > case 2',
      '  a.test.ts > late',
      'Skipped: not today',
      '  a.test.ts > noted',
      expect.stringMatching(/^Skipped: no reason given/),
      '  a.test.ts > silent',
    ],
  })
})

test('CI passes with the allowed skips, and says why each is allowed', async () => {
  expect(await run('ci', `${TRACES}\n${MODEL}`)).toMatchObject({
    exit: 0,
    lines: [
      expect.stringMatching(/^Skipped: .*Raft traces.*\(allowed: third-party data/),
      '  a.test.ts > traces',
      expect.stringMatching(/^Skipped: llama .*\(allowed: downloads/),
      '  a.test.ts > model',
    ],
  })
})

test('any other skip fails CI', async () => {
  const tests = `${TRACES}
    test('kafka', (context) => skipWithout('kafka', context))
    test('noted', (context) => context.skip('not today'))
    test.skipIf(true)('silent', () => {})
    test.todo('later')`
  const { exit, lines, said } = await run('ci', tests)
  expect(exit).toBe(1)
  expect(lines.filter((line) => line.endsWith('(NOT ALLOWED)'))).toHaveLength(3)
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
    lines: [expect.stringMatching(/^Skipped: absent .*NOT ALLOWED/), '  a.test.ts > selected'],
  })
})

test('tests whose setup failed are not skips', async () => {
  const tests = `describe('broken', () => {
    beforeAll(() => { throw new Error('no setup') })
    test('never runs', () => {})
  })`
  expect(await run('', tests)).toMatchObject({ exit: 1, lines: [] })
})

test('a misspelled policy fails the run', async () => {
  const { exit, said } = await run('CI', '')
  expect(exit).toBe(1)
  expect(said).toContain('TEST_SKIPS must be ci or full')
})
