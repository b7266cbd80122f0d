import { expect, test } from 'vitest'
import { syntaxFault } from '../options.ts'

const FAULTS = {
  'function request( {\n}': 'line 2, column 2: ',
  'x(': 'line 1, column 3: ',
  'function request() {\n  const a = 1\n  const a = 2\n}': 'line 3, column 9: ',
  '/(/': 'line 1, column 1: Invalid regular expression',
  'with (a) b': 'line 1, column 1: Strict mode',
  'import a from "a"': 'line 1, column 1: Cannot use import',
  'const a = `\n${`\n`': 'line ',
  '': '',
}

test.each(Object.entries(FAULTS))('reports the position of the error in %j', (source, fault) => {
  expect(syntaxFault(source) ?? '').toMatch(
    fault === '' ? /^$/ : new RegExp(`^${RegExp.escape(fault)}`),
  )
})

test('a script is parsed but not run', () => {
  expect(syntaxFault('throw new Error("ran")\nwhile (true) {}')).toBeNull()
})
