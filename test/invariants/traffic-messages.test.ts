// Goal: each error message is used by the core or by a plugin.
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { TRAFFIC_MESSAGES } from '#shared/traffic-messages.ts'

const ROOT = join(import.meta.dirname, '../..')

test('every message is used by gateways, and none is duplicated', () => {
  const files = execFileSync(
    'git',
    [
      'ls-files',
      '-co',
      '--exclude-standard',
      'gateway/*.ts',
      'shared/http1/*.ts',
      'plugins/*.ts',
      'sdk/*.ts',
    ],
    {
      cwd: ROOT,
      encoding: 'utf8',
    },
  )
  const said = files
    .split('\n')
    .filter((path) => path !== '')
    .flatMap((path) => [
      ...readFileSync(join(ROOT, path), 'utf8').matchAll(/\berror(?:Reply|Message)\(\s*'([^']+)'/g),
    ])
  expect(new Set(said.map(([, name]) => name))).toEqual(new Set(Object.keys(TRAFFIC_MESSAGES)))
  const texts = Object.values(TRAFFIC_MESSAGES).map(String)
  expect(texts.filter((text, at) => texts.indexOf(text) !== at)).toEqual([])
})
