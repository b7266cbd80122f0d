import { existsSync, globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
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

test('the example of each kind is valid', () => {
  const issues = Object.entries(EXAMPLES).flatMap(([kind, example]) => {
    const parsed = parseDefinition({ kind, ...example })
    return parsed.ok ? [] : parsed.issues.map((issue) => ({ kind, ...issue }))
  })
  // The placeholders for a certificate and its key are not valid PEM.
  expect(issues.filter(({ kind }) => kind !== 'Certificate')).toEqual([])
})
