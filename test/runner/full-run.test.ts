// Goal: the full run resumes, and counts only passes of the current code. Method: one-line groups in a small repository.
// @module-tag slow
import { execFileSync } from 'node:child_process'
import { readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeEach, describe, expect, test } from 'vitest'
import { temporaryFolder } from '../kit/folders.ts'
import { needs } from '../skips/needs.ts'
import { formatResults, pendingGroups, runGroups, type Group } from './full-run.ts'

const GOOD = group('good', 'console.log("3 passed | 1 skipped")')
const BAD = group('bad', 'console.error("0 passed"); process.exit(1)')
const NEVER = new AbortController().signal

let root = ''

function group(name: string, script: string): Group {
  return { name, args: ['-e', script], totals: /^\d+ passed.*/gm }
}

function git(...args: readonly string[]): void {
  const env = { PATH: process.env['PATH'] }
  execFileSync('git', ['-c', 'user.name=a', '-c', 'user.email=a@example.com', ...args], {
    cwd: root,
    env,
    stdio: 'pipe',
  })
}

function commit(): void {
  git('add', '.')
  git('commit', '-m', 'change')
}

function readLog(name: string): Promise<string> {
  return readFile(join(root, '.vitest/full', `${name}.log`), 'utf8')
}

describe('the full run', needs('git'), () => {
  beforeEach(async () => {
    root = temporaryFolder()
    await writeFile(join(root, '.gitignore'), '.vitest')
    git('init')
    commit()
  })

  test('continues after a failed group, and leaves only that one to repeat', async () => {
    await runGroups(root, [BAD, GOOD], NEVER)
    expect(formatResults(root, [BAD, GOOD]).split('\n').slice(2)).toEqual([
      expect.stringMatching(/^\| bad +\| failed \| 0 passed /),
      expect.stringMatching(/^\| good +\| passed \| 3 passed, 1 skipped \| \d+ s +\| \w{7,} \|$/),
    ])
    expect(await readLog('bad')).toBe('0 passed\n')
    expect(pendingGroups(root, [BAD, GOOD])).toEqual([BAD])
  })

  test('keeps a pass when its code is committed, but not when a file changes', async () => {
    await writeFile(join(root, 'code'), '1')
    await runGroups(root, [GOOD], NEVER)
    commit()
    expect(pendingGroups(root, [GOOD])).toEqual([])
    await writeFile(join(root, 'code'), '2')
    expect(pendingGroups(root, [GOOD])).toEqual([GOOD])
    expect(formatResults(root, [GOOD])).toMatch(/passed on other code .*-dirty/)
  })

  test('does not count a pass if the code changed while the group ran', async () => {
    const groups = [group('edits', 'fs.writeFileSync("code", "")')]
    await runGroups(root, groups, NEVER)
    expect(pendingGroups(root, groups)).toEqual(groups)
    await rm(join(root, 'code'))
    expect(pendingGroups(root, groups)).toEqual(groups)
  })

  test('resumes with the interrupted group, even if it exited with 0', async () => {
    const script =
      'process.on("SIGTERM", () => process.exit(0)); setInterval(() => {}, 1e6); console.log("ready")'
    const groups = [GOOD, group('endless', script), BAD]
    const stop = new AbortController()
    const running = runGroups(root, groups, stop.signal)
    await expect.poll(() => readLog('endless')).toBe('ready\n')
    const whileRunning = formatResults(root, groups)
    stop.abort()
    await running
    for (const table of [whileRunning, formatResults(root, groups)])
      expect(table).toMatch(/good +\| passed .*\n.* unfinished .*\n.* not run /)
    expect(pendingGroups(root, groups)).toEqual(groups.slice(1))
  })
})
