import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { parseJsonBody } from '#sdk/content/json-body.ts'

/** An object as it appears in the text, where names may occur twice. */
type Pairs = { readonly pairs: readonly (readonly [string, Tree])[] }
type Tree = Pairs | readonly Tree[] | string | number | boolean | null

const names = fc.constantFrom('a', 'b', '__proto__', 'é"\\')
const { tree } = fc.letrec<{ tree: Tree }>((tie) => ({
  tree: fc.oneof(
    { maxDepth: 4 },
    fc.constantFrom<Tree>(null, true, 0, -1.5e-7, '', 'a: {"b": [1]}', '\\"\u2028'),
    fc.array(tie('tree'), { maxLength: 3 }),
    fc.record({ pairs: fc.array(fc.tuple(names, tie('tree')), { maxLength: 4 }) }),
  ),
}))

function textOf(value: Tree, space: string): string {
  if (value === null || typeof value !== 'object') return JSON.stringify(value)
  const parts =
    'pairs' in value
      ? value.pairs.map(([name, part]) => `${JSON.stringify(name)}${space}:${textOf(part, space)}`)
      : value.map((part) => textOf(part, space))
  const inner = `${space}${parts.join(`${space},`)}${space}`
  return 'pairs' in value ? `{${inner}}` : `[${inner}]`
}

/** Keeps only the first occurrence of each name. */
function firstOnly(value: Tree): Tree {
  if (value === null || typeof value !== 'object') return value
  if (!('pairs' in value)) return value.map(firstOnly)
  const first = new Map(value.pairs.toReversed())
  return { pairs: [...first].map(([name, part]) => [name, firstOnly(part)]) }
}

test('a repeated member is read both as last-value-wins and first-value-wins parsers read it', () => {
  const property = fc.property(tree, fc.constantFrom('', ' ', '\r\n\t'), (value, space) => {
    const text = textOf(value, space)
    const body = parseJsonBody(Buffer.from(text))
    const [last, first = last] = 'values' in body ? body.values : []
    expect(last).toEqual(JSON.parse(text))
    expect(first).toEqual(JSON.parse(textOf(firstOnly(value), '')))
  })
  fc.assert(property, { numRuns: 2_000 })
})

test.each([
  ['{"a":1', 'is not well-formed JSON'],
  ['\ufeff{}', 'is not well-formed JSON'],
  ['[1e999]', 'has a number that is too large'],
])('%s is refused', (text, fault) => {
  expect(parseJsonBody(Buffer.from(text))).toEqual({ fault })
})

const DEEP = '['.repeat(101) + ']'.repeat(101)

test.each([
  ['short', DEEP],
  ['long', DEEP.padEnd(200_000)],
  ['hidden by a duplicate name', `{"a":${DEEP},"a":1}`],
])('a text with too many levels exceeds a limit: %s', (_, text) => {
  expect(parseJsonBody(Buffer.from(text))).toEqual({
    fault: 'has more than 100 levels (VALIDATED_DEPTH_MAX)',
    isLimit: true,
  })
})

test('a text that is not UTF-8 is refused', () => {
  expect(parseJsonBody(Buffer.from('"é"', 'latin1'))).toEqual({ fault: 'is not UTF-8' })
})
