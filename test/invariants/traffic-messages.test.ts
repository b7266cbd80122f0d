// Goal: each error message is used by the core or by a plugin.
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { apiErrorsSchema } from '#shared/definitions/api-errors.ts'
import { ACCESS_ERRORS, TRAFFIC_ERRORS } from '#shared/base/traffic-errors.ts'
import { isTestFile } from '#deploy/bundle/sources.ts'
import { ALL_MESSAGES } from '../../docs/generator/error-messages.ts'

const NAMES = ALL_MESSAGES.map(([name]) => name)
const ROOT = join(import.meta.dirname, '../..')

test('every message is used by gateways, and none is duplicated', () => {
  const files = execFileSync(
    'git',
    [
      'ls-files',
      '-co',
      '--exclude-standard',
      'gateway/*.ts',
      'plugins/*.ts',
      'extensions/*/plugin/*.ts',
      'sdk/*.ts',
    ],
    {
      cwd: ROOT,
      encoding: 'utf8',
    },
  )
  const said = files
    .split('\n')
    .filter((path) => path !== '' && !isTestFile(path))
    .flatMap((path) => [
      ...readFileSync(join(ROOT, path), 'utf8').matchAll(
        /\b(?:errorReply|errorMessage|ownError)\(\s*'([^']+)'/g,
      ),
    ])
  expect(new Set(said.map(([, name]) => name))).toEqual(new Set(NAMES))
  const texts = ALL_MESSAGES.map(([, text]) => String(text))
  expect(texts.filter((text, at) => texts.indexOf(text) !== at)).toEqual([])
})

test('gateways have a message for each of their codes', () => {
  const said = new Set(NAMES.map((name) => name.split('.')[0]))
  const codes = Object.keys({ ...TRAFFIC_ERRORS, ...ACCESS_ERRORS })
  expect(codes.filter((code) => !said.has(code))).toEqual([])
})

test('an API can replace every message of a plugin', () => {
  const messages = Object.fromEntries(NAMES.map((name) => [name.split('.', 1)[0], 'no']))
  expect(apiErrorsSchema.safeParse({ messages }).error).toBeUndefined()
})
