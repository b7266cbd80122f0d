// Goal: GitHub accepts the workflows. Method: actionlint.
import { spawnSync } from 'node:child_process'
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { pathOf } from '../programs.ts'
import { needs } from '../skips/needs.ts'

const FILES = globSync(join(import.meta.dirname, '../../.github/workflows/*.yml'))

test('actionlint finds no problem', needs('actionlint'), () => {
  const { status, stderr, stdout } = spawnSync(pathOf('actionlint'), FILES, { encoding: 'utf8' })
  expect({ status, stdout, stderr }).toEqual({ status: 0, stdout: '', stderr: '' })
})

test('every action is pinned to a version tag', () => {
  const actions = FILES.flatMap((file) => readFileSync(file, 'utf8').match(/uses: \S+/g) ?? [])
  expect(actions).not.toEqual([])
  expect(actions.filter((action) => !/@v\d+(\.\d+)*$/.test(action))).toEqual([])
})
