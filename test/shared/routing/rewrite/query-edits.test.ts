// Goal: edits of the query work as specified, and touch nothing else. Method: random queries and edits, against a second
// implementation that works on decoded lists of names and values.
// @module-tag slow
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { RouteSpec } from '#shared/definitions/api.ts'
import { rewriteAddress } from '#shared/routing/rewrite/address-rewrite.ts'
import { compileRewrite } from '#shared/routing/rewrite/compile-rewrite.ts'

type Edits = NonNullable<NonNullable<RouteSpec['rewrite']>['query']>
type Parameter = readonly [name: string, value: string]

function edited(query: string, edits: Edits): string {
  const spec = { path: '/', rewrite: { query: edits } }
  const compiled = compileRewrite(spec, { texts: ['/'], regex: null }, (path, message) => {
    throw new Error(`${path}: ${message}`)
  })
  if (compiled === null || compiled.rewrite === null) throw new Error('there are edits')
  const { rewritePath, rewrite } = compiled
  const address = rewriteAddress({ rewritePath, rewrite }, { path: '/', query }, () => null)
  return typeof address === 'string' ? address : address.query
}

/** The second implementation. The order of names is its own, so results are compared by name. */
function dumb(
  query: string,
  { replace = {}, set = {}, default: missing = {}, remove = [] }: Edits,
): Parameter[] {
  const kept = [...new URLSearchParams(query)].filter(([name]) => !remove.includes(name))
  const replaced = Object.entries(replace).filter(([name]) =>
    kept.some(([other]) => other === name),
  )
  const given = [...kept.filter(([name]) => !Object.hasOwn(replace, name)), ...replaced].filter(
    ([name]) => !Object.hasOwn(set, name),
  )
  const all: Parameter[] = [...given, ...Object.entries(set)]
  const added = Object.entries(missing).filter(([name]) => !all.some(([other]) => other === name))
  return [...all, ...added]
}

function sorted(parameters: readonly Parameter[]): readonly Parameter[] {
  return parameters.toSorted(([a], [b]) => (a < b ? -1 : a > b ? 1 : 0))
}

// Few names, so that edits often hit existing parameters.
const name = fc.constantFrom('a', 'b', 'c d', 'é', 'x[y]', '__proto__')
const value = fc.string({ unit: 'binary', maxLength: 6 }).filter((text) => !text.includes('{{'))
const values = fc.dictionary(name, value, { maxKeys: 3 })
const edits = fc.record(
  { replace: values, set: values, default: values, remove: fc.uniqueArray(name, { maxLength: 2 }) },
  { requiredKeys: [] },
)
/** A name or value in one of the forms that clients send. */
const written = fc.tuple(fc.oneof(name, value), fc.nat(2)).map(([text, form]) => {
  const encoded = encodeURIComponent(text)
  if (form === 0) return encoded
  if (form === 1) return encoded.replaceAll('%20', '+')
  return encoded.replace(/^[a-z]/, (letter) => `%${letter.charCodeAt(0).toString(16)}`)
})
const query = fc
  .array(
    fc.oneof(
      written,
      fc.tuple(written, written).map((pair) => pair.join('=')),
    ),
    { maxLength: 6 },
  )
  .map((pairs) => pairs.join('&'))

test('any edit of any query has the result of the second implementation', () => {
  fc.assert(
    fc.property(query, edits, (given, wanted) => {
      const result = [...new URLSearchParams(edited(given, wanted))]
      expect(sorted(result)).toEqual(sorted(dumb(given, wanted)))
    }),
    { numRuns: 2_000 },
  )
})

test('parameters that no edit names keep their bytes and their order', () => {
  fc.assert(
    fc.property(query, edits, (given, wanted) => {
      const named = new Set([
        ...Object.keys({ ...wanted.replace, ...wanted.set, ...wanted.default }),
        ...(wanted.remove ?? []),
      ])
      const others = (text: string): readonly string[] =>
        text.split('&').filter((pair) => {
          const [parameter] = [...new URLSearchParams(pair)]
          return parameter !== undefined && !named.has(parameter[0])
        })
      expect(others(edited(given, wanted))).toEqual(others(given))
    }),
    { numRuns: 2_000 },
  )
})

test('an asterisk removes all parameters of the client', () => {
  expect(edited('a=1&b&*=2', { remove: ['*'], set: { c: '3' } })).toBe('c=3')
})
