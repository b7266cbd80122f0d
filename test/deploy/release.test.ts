// Goal: the release script accepts this checkout, and a mistyped command never publishes.
// @module-tag slow
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { expect, test } from 'vitest'

const SCRIPT = join(import.meta.dirname, '../../deploy/packages/release.ts')

function release(args: readonly string[], env: NodeJS.ProcessEnv = {}): readonly unknown[] {
  const { status, stderr } = spawnSync(process.execPath, [SCRIPT, ...args], {
    encoding: 'utf8',
    env: { ...process.env, ...env },
  })
  return [status, stderr]
}

test('the versions agree, and a dry run neither audits nor publishes', () => {
  expect(release(['--dry-run', 'check', 'audit', 'publish'])).toEqual([
    0,
    expect.stringMatching(/check\n.*audit is skipped.*\n.*publish is skipped/),
  ])
})

test('a --dry-run that is mistyped, or that npm has taken, stops the script', () => {
  const refused = [1, expect.stringMatching(/^usage: /)]
  expect(release(['--dryrun', 'check'])).toEqual(refused)
  expect(release(['check'], { npm_config_dry_run: 'true' })).toEqual(refused)
})

test('a release needs a key for its repositories, and a dry run does not', () => {
  const remedy = expect.stringContaining('set RELEASE_SIGNING_KEY')
  const env = { RELEASE_SIGNING_KEY: '' }
  expect(release(['repositories'], env)).toEqual([1, remedy])
  expect(release(['--dry-run', 'repositories'], env)).toEqual([0, remedy])
})

test('nothing is published without a repository', () => {
  expect(release(['publish'], { GITHUB_REPOSITORY: '' })).toEqual([
    1,
    expect.stringContaining('set GITHUB_REPOSITORY'),
  ])
})
