// The rule does not know that the message shows the response.
// @module-tag slow
/* oxlint-disable vitest/valid-expect */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { parseBody, type BodySyntax } from '#control-plane/api/bodies/body-syntax.ts'
import { findJsonFault } from '#shared/text/json-fault.ts'
import { isRaftwayError } from '#shared/base/errors.ts'

async function codeOf(bytes: Buffer, syntax: BodySyntax): Promise<string> {
  try {
    await parseBody(bytes, syntax)
    return 'ok'
  } catch (error) {
    return isRaftwayError(error) ? error.code : String(error)
  }
}

test('the scanner and JSON.parse accept the same texts under random damage', () => {
  const damaged = fc
    .tuple(
      fc.json(),
      fc.nat(200),
      fc.nat(200),
      fc.constantFrom('', '"', '{', ']', ',', ':', '\\', '0', '\u0001', 'e', ' '),
    )
    .map(([text, from, to, put]) => {
      const start = Math.min(from, text.length)
      return text.slice(0, start) + put + text.slice(start + (to % 3))
    })
  fc.assert(
    fc.property(damaged, (text) => {
      let isJson = true
      try {
        JSON.parse(text)
      } catch {
        isJson = false
      }
      const fault = findJsonFault(text)
      // JSON.parse accepts duplicate members. The scanner may report them before another error.
      const isTwice = fault?.message.endsWith(' comes twice') ?? false
      expect(fault === null ? isJson : isTwice || !isJson).toBe(true)
    }),
    { numRuns: 5_000 },
  )
})

test.each([
  ['', 0, 'a value expected, but the text ends'],
  ['{', 1, 'a member name in double quotes expected, but the text ends'],
  ['{"a":1,}', 7, 'a member name in double quotes expected, but found "}"'],
  ['{"a" 1}', 5, '":" expected, but found "1"'],
  ['[1 2]', 3, '"," or "]" expected, but found "2"'],
  ['[01]', 2, '"," or "]" expected, but found "1"'],
  ['nul', 3, 'null expected, but the text ends'],
  ['"a', 2, 'a closing double quote expected, but the text ends'],
  ['"\\x"', 1, 'invalid JSON escape'],
  ['"a\tb"', 2, 'control character inside a string'],
  ['-', 0, 'invalid JSON number'],
  ['{"a":{"b":1,"\\u0062":2}}', 12, 'member "b" comes twice'],
])('the error in %j is reported with its position', (text, at, message) => {
  expect(findJsonFault(text)).toEqual({ at, message })
})

test('duplicate members are found at any depth, and similar names are not confused', async () => {
  const twice = '{"a":[{"b":1},{"b":2,"c":":","b":3}]}'
  expect(await codeOf(Buffer.from(twice), 'json')).toBe('MALFORMED_BODY')
  const once = '{"a":[{"b":1},{"b":"\\"b\\":"}],"__proto__":{"a":1},"b":":"}'
  expect(JSON.stringify(await parseBody(Buffer.from(once), 'json'))).toBe(once)
})

test('nesting is bounded in JSON and in YAML', async () => {
  const nested = (depth: number): Buffer => Buffer.from('['.repeat(depth) + ']'.repeat(depth))
  expect(await codeOf(nested(100), 'json')).toBe('ok')
  expect(await codeOf(nested(101), 'json')).toBe('MALFORMED_BODY')
  expect(await codeOf(nested(100), 'yaml')).toBe('ok')
  expect(await codeOf(nested(101), 'yaml')).toBe('MALFORMED_BODY')
  expect(await codeOf(nested(20_000), 'yaml')).toBe('MALFORMED_BODY')
})

test('a YAML body that is too large, or grows by aliases, is refused', async () => {
  const bomb = ['a: &a [x, x, x, x, x, x, x, x, x]']
  for (const [name, of] of ['ba', 'cb', 'dc', 'ed', 'fe', 'gf']) {
    bomb.push(`${name}: &${name} [${`*${of}, `.repeat(9)}]`)
  }
  expect(await codeOf(Buffer.from(bomb.join('\n')), 'yaml')).toBe('MALFORMED_BODY')
  const large = Buffer.from(`a: "${'x'.repeat(128 * 1024)}"`)
  expect(await codeOf(large, 'yaml')).toBe('BODY_TOO_LARGE')
  for (const text of ['a: 1\n---\nb: 2\n', 'a: *missing', 'a: 1\na: 2\n', 'a: [1\n', '\tx: 1']) {
    expect(await codeOf(Buffer.from(text), 'yaml'), text).toBe('MALFORMED_BODY')
  }
})

test('an empty body has no value, and a byte order mark is skipped', async () => {
  expect(await parseBody(Buffer.alloc(0), 'json')).toBeUndefined()
  expect(await parseBody(Buffer.from(' \n'), 'yaml')).toBeUndefined()
  expect(await parseBody(Buffer.from('\uFEFF{"a":1}'), 'json')).toEqual({ a: 1 })
})
