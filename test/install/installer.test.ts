// Goal: a recipe is installed once, completely or not at all, and every problem is reported. Method: recipes that only
// write files, in a temporary cache.
// @module-tag isolated
import { readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, test, vi } from 'vitest'
import { temporaryFolder } from '../kit/folders.ts'
import type { Recipe } from './recipe.ts'

const folder = temporaryFolder()
// These modules read the variable when they load.
vi.stubEnv('XDG_CACHE_HOME', folder)
const { install } = await import('./installer.ts')
const { PROFILES, recipeOf } = await import('./profiles.ts')
const { homeOf, isInstalled } = await import('./recipe.ts')
const { needs } = await import('../skips/needs.ts')

function recipe(name: string, script: string): Recipe {
  return { name, version: '1', steps: [{ using: 'npm', script }] }
}

describe('the installer', needs('linux'), () => {
  test('runs a recipe once, even if two installations overlap', async () => {
    const once = recipe('once', `echo run >> ${folder}/runs`)
    expect(await Promise.all([install([once]), install([once])])).toEqual([[], []])
    expect(await install([once])).toEqual([])
    expect(await readFile(join(folder, 'runs'), 'utf8')).toBe('run\n')
  })

  test('treats a changed recipe as not installed', async () => {
    await install([recipe('changed', 'touch a')])
    expect(isInstalled(recipe('changed', 'touch a'))).toBe(true)
    expect(isInstalled(recipe('changed', 'touch b'))).toBe(false)
  })

  test('reports a failed command with its output, and starts over the next time', async () => {
    const flaky = recipe('flaky', `touch "part-$$"\ncat ${folder}/input\ntouch done`)
    expect(await install([flaky])).toEqual([
      { name: 'flaky', type: 'failed', reason: expect.stringMatching(/^exit code 1\ncat: /) },
    ])
    expect(isInstalled(flaky)).toBe(false)
    await writeFile(join(folder, 'input'), '')
    expect(await install([flaky])).toEqual([])
    expect(await readdir(homeOf(flaky))).toEqual(['.installed', 'done', expect.any(String)])
  })

  test('reports what the machine lacks, and installs the rest', async () => {
    const good = recipe('good', 'true')
    expect(await install([{ ...recipe('bad', 'true'), system: ['absent'] }, good])).toEqual([
      { name: 'bad', type: 'unavailable', reason: 'absent is not on the PATH; install it first' },
    ])
    expect(isInstalled(good)).toBe(true)
  })
})

test('every name in a profile has a recipe', () => {
  const names = Object.values(PROFILES).flat()
  expect(names.filter((name) => recipeOf(name) === null)).toEqual([])
})
