// @module-tag slow
/** Goal: bodies are read the same way wherever the network splits them. Method: every split, and JSON.parse as the judge. */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { JsonMembers } from '../json-members.ts'
import { JsonStrings } from '../json-strings.ts'
import { streamReader } from '../response-reader.ts'
import { answerTo, chatEvents, messageEvents, USED } from './stand-in.ts'

function scan(body: Buffer, pieceBytes: number): JsonMembers {
  const members = new JsonMembers(() => true)
  for (let at = 0; at < body.length; at += pieceBytes) {
    const piece = Buffer.from(body.subarray(at, at + pieceBytes))
    members.write(piece)
    // Connections reuse their buffers.
    piece.fill(0)
  }
  return members
}

test('the members of an object are those that JSON.parse finds', () => {
  const texts = fc.string({ unit: fc.constantFrom('"', '\\', '{', '}', '[', ',', ':', 'ü', 'a') })
  const values = fc.oneof(texts, fc.array(texts), fc.jsonValue({ maxDepth: 2 }))
  const objects = fc.dictionary(texts, values, { minKeys: 1, maxKeys: 5 })
  const holds = (object: object, indent: number, pieceBytes: number): void => {
    const body = Buffer.from(JSON.stringify(object, null, indent))
    const { found, endsAt } = scan(body, pieceBytes)
    const entries = Object.entries(JSON.parse(body.toString()) as object)
    expect(found.map(({ name, value }) => [name, value])).toEqual(entries)
    const places = found.map(({ from, to }): unknown => JSON.parse(body.toString('utf8', from, to)))
    expect(places).toEqual(entries.map(([, value]): unknown => value))
    expect(endsAt).toBe(body.length - 1)
  }
  fc.assert(fc.property(objects, fc.nat(2), fc.integer({ min: 1, max: 40 }), holds), { seed: 1 })
})

test.each([
  '',
  '{"a":1',
  '{"a":1}{}',
  '{"a":1,}',
  '{a:1}',
  '{"a":1 "b":2}',
  '{"a":1/**/}',
  '{"a":1]',
])('%j is not one object', (text) => {
  expect(scan(Buffer.from(text), 100).endsAt).toBe(-1)
})

function read(text: string, pieceBytes: number, hidesUsage = false) {
  const reader = streamReader({
    hidesUsage,
    hasEventNames: true,
    onFirstToken() {},
    onOutput() {},
    onError: (error) => error,
    onIncomplete: () => false,
  })
  const passed: Buffer[] = []
  const pass = (bytes: Buffer, from: number, to: number): boolean =>
    passed.push(Buffer.from(bytes.subarray(from, to))) > 0
  const body = Buffer.from(text)
  for (let at = 0; at < body.length; at += pieceBytes)
    reader.data(body, at, Math.min(body.length, at + pieceBytes), pass)
  const reading = reader.reading()
  return { ...reading, refusal: reader.end?.(pass), passed: Buffer.concat(passed).toString() }
}

const STREAMED = { model: 'small', stream: true, stream_options: { include_usage: true } }

test.each(['/chat/completions', '/responses', '/messages'])(
  'a stream of %s passes unchanged and is counted, however it is split and its lines end',
  (path) => {
    const whole = answerTo(path, STREAMED).pieces.join('')
    const forms = [
      whole,
      whole.replaceAll('\n', '\r\n'),
      whole.replaceAll('data: ', 'data:'),
      whole.trim(),
    ]
    for (const text of forms) {
      for (const pieceBytes of [1, 2, 7, 64, 333, text.length * 2]) {
        expect(read(text, pieceBytes)).toMatchObject({
          usage: { input: USED.input, output: USED.output, cacheRead: USED.cached },
          refusal: undefined,
          passed: text,
        })
      }
    }
  },
)

test('only the chunk with the usage is hidden', () => {
  const { pieces } = chatEvents('small', true)
  const linesOf = (text: string): readonly string[] => text.split('\n').filter(Boolean)
  for (const pieceBytes of [1, 7, 333, 10_000]) {
    const { passed } = read(pieces.join(''), pieceBytes, true)
    expect(linesOf(passed)).toEqual(linesOf(pieces.toSpliced(-2, 1).join('')))
  }
})

test('without a usage, the output is estimated from the length of the text', () => {
  const words = Array.from({ length: 100 }, () => 'twenty bytes of text')
  expect(read(messageEvents('small', words).pieces.slice(0, -3).join(''), 500)).toMatchObject({
    usage: { input: USED.input, output: null },
    estimate: 500,
    isCut: true,
  })
})

test('an error event comes before response.failed, however the stream is split', () => {
  const begun = answerTo('/responses', STREAMED).pieces.slice(0, 5).join('')
  const failed = `event: response.failed\ndata: {"type":"response.failed","response":{"error":{"code":"server_error","message":"no"}}}\n\n`
  for (const pieceBytes of [1, 7, 333, 10_000]) {
    const { passed, refusal } = read(begun + failed, pieceBytes)
    expect(passed.replace(/event: error\ndata: .*\n\n/, '!')).toBe(`${begun}!${failed}`)
    expect(refusal).toBeUndefined()
  }
})

test('a partial image in a stream is not text', () => {
  const image = {
    type: 'response.image_generation_call.partial_image',
    partial_image_b64: 'A'.repeat(100_000),
  }
  const begun = answerTo('/responses', STREAMED).pieces.slice(0, 4).join('')
  expect(read(`${begun}data: ${JSON.stringify(image)}\n\n`, 4_096).estimate).toBe(1)
})

test('the strings of an object are those that JSON.parse finds, wherever it is split', () => {
  const texts = fc.string({ unit: fc.constantFrom('"', '\\', '{', '}', '[', ',', ':', '\n', 'a') })
  const { object } = fc.letrec((tie) => ({
    value: fc.oneof(
      { maxDepth: 4 },
      texts,
      fc.nat(),
      fc.array(tie('value'), { maxLength: 3 }),
      tie('object'),
    ),
    object: fc.dictionary(fc.constantFrom('a', 'b', 'skipped'), tie('value')),
  }))
  const pathsIn = (value: unknown, path: string): string[] => {
    if (path.endsWith('skipped') || !value || typeof value === 'number') return []
    if (typeof value === 'string') return [path]
    return Object.entries(value).flatMap(([name, each]) =>
      pathsIn(each, Array.isArray(value) ? path : `${path}.${name}`),
    )
  }
  const holds = (value: unknown, indent: number, pieceBytes: number): void => {
    const body = Buffer.from(JSON.stringify(value, null, indent))
    const strings = new JsonStrings({
      isSkipped: (path) => path.endsWith('skipped'),
      isByLine: false,
    })
    const paths: string[] = []
    for (let at = 0; at < body.length; at += pieceBytes)
      strings.write(body.subarray(at, at + pieceBytes), ({ path }) => paths.push(path))
    expect(paths).toEqual(pathsIn(value, ''))
  }
  fc.assert(fc.property(object, fc.nat(2), fc.integer({ min: 1, max: 40 }), holds), {
    seed: 1,
    numRuns: 500,
  })
})
