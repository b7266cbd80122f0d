// @module-tag slow
import '#test/kit/test-plugins.ts'
import { expect, test } from 'vitest'
import { parseDefinition, withRevision } from '#shared/definitions/parse.ts'
import { REGEX_SIZE_MAX, compileRegex } from '#shared/routing/compile/regex.ts'
import { sizeOfRegex } from '#shared/routing/compile/regex-size.ts'
import { compileTable } from '#shared/routing/table.ts'

test.each([
  ['', 0],
  ['^/v1/', 5],
  ['a{30}', 30],
  ['a{3,30}b', 31],
  ['a{3,}', 3],
  ['(ab{10}){10}', 110],
  ['((a{10}){10}){10}', 1_000],
  ['[a-z0-9{5}]{2}', 2],
  ['[]a]{7}', 7],
  ['[[:alpha:]]{7}', 7],
  ['\\{5}', 3],
  ['\\(a{5}\\)', 7],
  ['\\pL{9}', 90],
  ['[\\pL-]{9}', 90],
  ['\\p{Greek}{9}', 90],
  ['\\x{10FFFF}{9}', 9],
  ['a)b(c{5}', 7],
])('%s has the size %d', (source, size) => {
  expect(sizeOfRegex(source)).toBe(size)
})

test('a short expression with a large program is refused', () => {
  for (const source of ['\\pL{1000}'.repeat(50), '((a?){40}){40}', '(a|b){100}'.repeat(21)]) {
    const compiled = compileRegex(source)
    expect(compiled.ok ? 'ok' : compiled.reason).toMatch(/is too large/)
  }
  for (const source of [
    '^/[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$',
    'x'.repeat(REGEX_SIZE_MAX),
  ]) {
    expect(compileRegex(source).ok).toBe(true)
  }
})

test('the total size of all expressions in an API is bounded', () => {
  const regex = 'a{1000}'
  const routes = (more: (at: number) => object) =>
    Array.from({ length: 250 }, (_, at) => ({ path: `/${at}`, ...more(at) }))
  for (const more of [
    (at: number) => ({ path: `^/${at}${regex}`, match: 'regex' }),
    () => ({ headers: { a: { regex } } }),
    () => ({ plugins: { 'test-guard': { regex } } }),
  ]) {
    const spec = { routes: routes(more), upstream: { targets: [{ url: 'http://127.0.0.1:9' }] } }
    const parsed = parseDefinition({ kind: 'Api', name: 'a', spec })
    if (!parsed.ok) throw new Error(JSON.stringify(parsed.issues))
    const table = compileTable([withRevision(parsed.value, { revision: 1, createdRevision: 1 })])
    expect(table.ok ? [] : table.issues.map(({ message }) => message)).toEqual([
      expect.stringMatching(/regular expressions of the API larger than/),
    ])
  }
})
