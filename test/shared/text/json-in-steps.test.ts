// Goal: a long text that is parsed in pieces gives the same value as JSON.parse, wherever it is split. Method: random
// values, intact and with one damaged character, are compared with JSON.parse and with the scanner that locates errors.
// @module-tag slow
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { runToEnd } from '#shared/base/steps.ts'
import { findJsonFault } from '#shared/text/json-fault.ts'
import { BODY_MEMBERS_MAX, BadJson, parseJsonInSteps } from '#shared/text/json-in-steps.ts'

const PIECES_CHARS = 150_000

/** Nests these values in lists and objects until the text is long. */
const longText = fc
  .record({
    values: fc.array(fc.jsonValue({ maxDepth: 3 }), { minLength: 1, maxLength: 20 }),
    names: fc.uniqueArray(
      fc.constantFrom('', '"', '\\', '__proto__', '0', '7', 'a:b', ',', '}', 'é'),
    ),
    kinds: fc.array(fc.boolean(), { minLength: 1, maxLength: 12 }),
    space: fc.constantFrom(0, 2),
  })
  .map(({ values, names, kinds, space }) => {
    let whole: unknown = values
    for (let at = 0; JSON.stringify(whole).length < PIECES_CHARS; at++) {
      const around = [whole, ...values, ...Array.from({ length: 2_000 }, (_, i) => `${at} ${i}`)]
      whole = kinds[at % kinds.length] === true ? around : objectOf(around, names)
    }
    return JSON.stringify(whole, null, space)
  })

function objectOf(values: readonly unknown[], names: readonly string[]): object {
  const members = values.map(
    (value, at) => `${JSON.stringify(names[at] ?? `n${at}`)}:${JSON.stringify(value)}`,
  )
  return JSON.parse(`{${members.join(',')}}`) as object
}

/** The position of the error in a text; null if there is none. */
function faultOf(text: string): number | null {
  try {
    runToEnd(parseJsonInSteps(text))
    return null
  } catch (error) {
    if (error instanceof BadJson) return error.at
    throw error
  }
}

test('a long text gives the same value as JSON.parse', () => {
  fc.assert(
    fc.property(longText, (text) => {
      const value = runToEnd(parseJsonInSteps(text))
      expect(value).toStrictEqual(JSON.parse(text))
      // In the order of the members.
      expect(JSON.stringify(value)).toBe(JSON.stringify(JSON.parse(text)))
    }),
    { numRuns: 10 },
  )
})

test('an error in a long text is reported at its position', () => {
  const damage = fc.constantFrom('', ',', ':', '"', ']', '}', '[', '{', '\\', 'x', ' ')
  fc.assert(
    fc.property(longText, fc.nat(), damage, (text, place, instead) => {
      const at = place % text.length
      const damaged = text.slice(0, at) + instead + text.slice(at + 1)
      expect(faultOf(damaged)).toBe(findJsonFault(damaged)?.at ?? null)
    }),
    { numRuns: 30 },
  )
})

test.each([
  ['alone', '"twice":2'],
  ['before a syntax error', '"twice"x:2'],
  ['after a value with the same text', '"other":"twice","twice":2'],
  ['after a member of another object', '"other":{"twice":1},"twice":2'],
])('a duplicate member is found at any distance: %s', (_case, end) => {
  const many = Array.from({ length: 20_000 }, (_, at) => `"n${at}":{"a":[]}`).join(',')
  const text = `{"x":{"twice":1,${many},${end}}}`
  expect(faultOf(text)).toBe(text.lastIndexOf('"twice"'))
})

test('lists and objects have a bounded number of members', () => {
  const most = Array.from({ length: BODY_MEMBERS_MAX }, (_, at) => `"${at}":1`)
  expect(faultOf(`{${most.join(',')}}`)).toBeNull()
  expect(faultOf(`{${most.join(',')},"more":1}`)).toBeGreaterThan(0)
  expect(faultOf(`[${'1,'.repeat(BODY_MEMBERS_MAX)}1]`)).toBe(2 * BODY_MEMBERS_MAX)
})
