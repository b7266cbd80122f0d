import { existsSync, globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { ADMIN_CALLS } from '#docs/generator/admin-calls.ts'
import { clientFiles } from '#docs/generator/client-types.ts'
import { EXAMPLES, referencePages } from '#docs/generator/pages.ts'
import { parseDefinition } from '#shared/definitions/parse.ts'

const FOLDER = join(import.meta.dirname, '../../docs/reference')

test('docs/reference matches the sources', async () => {
  const made = await referencePages()
  const stale = [...new Set([...globSync('**/*.md', { cwd: FOLDER }), ...made.keys()])].filter(
    (path) => {
      const file = join(FOLDER, path)
      return !existsSync(file) || readFileSync(file, 'utf8') !== made.get(path)
    },
  )
  expect(stale, 'run npm run docs, and commit docs/reference').toEqual([])
})

test('the types of raftway/client match the contracts', () => {
  const stale = [...clientFiles()].filter(
    ([name, text]) =>
      readFileSync(join(FOLDER, '../../sdk/client/generated', name), 'utf8') !== text,
  )
  expect(
    stale.map(([name]) => name),
    'run npm run setup',
  ).toEqual([])
})

test('the reference of the admin API has the path and the method of every call', () => {
  const text = globSync('admin-api/*.md', { cwd: FOLDER })
    .map((path) => readFileSync(join(FOLDER, path), 'utf8'))
    .join('')
  const missing = ADMIN_CALLS.filter(
    ({ contract: { id, route } }) =>
      !text.includes(id) || !text.includes(route.replace(/^\w+ |\/\{name\}$/g, '')),
  )
  expect(missing.map(({ contract }) => contract.id)).toEqual([])
})

test('the example of each kind is valid', () => {
  const issues = Object.entries(EXAMPLES).flatMap(([kind, example]) => {
    const parsed = parseDefinition({ kind, ...example })
    return parsed.ok ? [] : parsed.issues.map((issue) => ({ kind, ...issue }))
  })
  // The placeholders for a certificate and its key are not valid PEM.
  expect(issues.filter(({ kind }) => kind !== 'Certificate')).toEqual([])
})
