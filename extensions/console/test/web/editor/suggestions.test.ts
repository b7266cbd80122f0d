// Goal: the editor suggests what is valid at the cursor. Method: texts of APIs with the cursor as `|`, and the real schemas.
import { expect, test } from 'vitest'
import { suggest } from '#extensions/console/web/editor/text/suggestions.ts'
import { API, SCHEMAS } from './schemas.ts'

function at(marked: string) {
  const offset = marked.indexOf('|')
  return suggest(SCHEMAS, API, { text: marked.replace('|', ''), offset })
}

function labels(marked: string): readonly string[] {
  return at(marked)?.items.map(({ label }) => label) ?? []
}

test.each([
  ['the fields of a definition that are still missing', 'kind: Api\n|', ['name', 'labels', 'spec']],
  [
    'fields below a name without a value',
    'kind: Api\nspec:\n  |',
    ['hosts', 'routes', 'upstream', 'plugins'],
  ],
  ['fields beside others, after a word', 'spec:\n  upstream: a\n  ro|', ['routes', 'https']],
  ['fields of a new route', 'spec:\n  routes:\n    - |', ['path', 'match']],
  [
    'fields of a route that has some',
    'spec:\n  routes:\n    - path: /\n      |\n',
    ['match', 'methods'],
  ],
  ['fields in braces', 'spec:\n  routes:\n    - { path: /, m| }\n', ['match', 'methods']],
  [
    'the values of a choice',
    'spec:\n  routes:\n    - path: /\n      match: |',
    ['prefix', 'template'],
  ],
  ['plugins', 'spec:\n  plugins:\n    |', ['key-auth', 'cache', 'rate-limit']],
  ['options of a plugin', 'spec:\n  plugins:\n    cache:\n      def|', ['defaultTtl']],
  ['true and false', 'spec:\n  internal: t|', ['true', 'false']],
])('the cursor gets %s', (_what, text, wanted) => {
  expect(labels(text)).toEqual(expect.arrayContaining(wanted))
})

test('an existing field is not suggested again', () => {
  expect(labels('spec:\n  routes:\n    - path: /\n      |\n')).not.toContain('path')
  expect(labels('spec:\n  routes:\n    - path: /\n      |\n')).not.toContain('hosts')
})

test('a new field is inserted with the syntax that follows its name', () => {
  const inserts = new Map(
    at('spec:\n  |\n')?.items.map(({ label, insert }) => [label, insert] as const),
  )
  expect(inserts.get('internal')).toBe('internal: ')
  expect(inserts.get('plugins')).toBe('plugins:\n    ')
  expect(inserts.get('routes')).toBe('routes:\n    - ')
})

test('a field that references another definition gets the names of its kind', () => {
  expect(at('spec:\n  upstream: pe|')).toMatchObject({ names: 'Upstream', from: 18 })
  expect(at('spec:\n  routes:\n    - path: /|')?.names).toBeNull()
})

test('comments and multi-line strings get no suggestions', () => {
  expect(at('spec: # a|')).toBeNull()
  expect(
    labels('spec:\n  plugins:\n    script:\n      source: |-\n        le|'.replace('|-', '>-')),
  ).toEqual([])
})
