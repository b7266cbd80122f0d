// Goal: fields are converted between HTTP/2 and HTTP/1.1 without changing their meaning, and ambiguous ones are
// refused. Method: tables, and random lists that must survive a round trip.
import { USUAL_BOUNDS } from '#gateway/http/http1/head-bounds.ts'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { FIELD } from '#gateway/http/http1/field-names.ts'
import type { Fields } from '#gateway/http/http1/fields.ts'
import { addLines } from '#gateway/http/http2/outgoing-fields.ts'
import { isRefused, readFields, readTrailers } from '#gateway/http/http2/raw-fields.ts'

function fieldsOf(raw: readonly string[]): Fields {
  const read = readFields(raw, USUAL_BOUNDS)
  if (isRefused(read)) throw new Error(read.message)
  return read
}

test('pseudo-fields are omitted, known names are recognised, and cookies are joined', () => {
  const fields = fieldsOf([
    ':path',
    '/',
    'cookie',
    'a=1',
    'host',
    'x',
    'cookie',
    'b=2',
    'x-one',
    'two',
  ])
  expect(fields.lines(0, fields.count)).toBe('host: x\r\nx-one: two\r\ncookie: a=1; b=2\r\n')
  expect(fields.idAt(0)).toBe(FIELD.HOST)
  expect(fields.idAt(1)).toBe(FIELD.OTHER)
  expect(fields.get('x-one')).toBe('two')
})

test.each([
  ['a line break', ['x-a', 'b\r\nHost: evil']],
  ['a lone line feed', ['x-a', 'b\nc']],
  ['a NUL', ['x-a', 'b\0c']],
  ['a character of two bytes', ['x-a', '\u0141']],
  ['a name with a colon', ['x:a', 'b']],
  ['a name with a space', ['x a', 'b']],
  ['a name with an upper-case letter', ['X-a', 'b']],
  ['an empty name', ['', 'b']],
  ['Connection', ['connection', 'close']],
  ['Keep-Alive', ['keep-alive', 'timeout=5']],
  ['Proxy-Connection', ['proxy-connection', 'close']],
  ['Transfer-Encoding', ['transfer-encoding', 'chunked']],
  ['Upgrade', ['upgrade', 'h2c']],
  ['TE with anything but trailers', ['te', 'gzip']],
])('%s is refused', (_what, raw) => {
  expect(isRefused(readFields(raw, USUAL_BOUNDS))).toBe(true)
})

test('whitespace around a value is removed', () => {
  const fields = readFields(['x-a', ' b c\t'], USUAL_BOUNDS)
  expect(isRefused(fields) ? null : fields.get('x-a')).toBe('b c')
})

test('a pseudo-field is refused in trailers', () => {
  expect(isRefused(readTrailers([':status', '200']))).toBe(true)
})

test('fields that concern one HTTP/1.1 connection are omitted', () => {
  const list: string[] = []
  addLines(list, 'Connection: x\r\nX-A:  1\t\r\nKeep-Alive: 5\r\nUpgrade: y\r\nx-b:\r\n')
  expect(list).toEqual(['x-a', '1', 'x-b', ''])
})

test('any fields can be written and read back', () => {
  const name = fc.stringMatching(/^x-[a-z0-9!#$%&'*+.^`|~-]{0,20}$/)
  const value = fc.stringMatching(/^(|[!-~\u0080-\u00ff]([ -~\u0080-\u00ff]*[!-~\u0080-\u00ff])?)$/)
  fc.assert(
    fc.property(fc.array(fc.tuple(name, value), { maxLength: 20 }), (pairs) => {
      const raw = pairs.flat()
      const fields = fieldsOf(raw)
      const list: string[] = []
      addLines(list, fields.lines(0, fields.count))
      expect(list).toEqual(raw)
    }),
  )
})
