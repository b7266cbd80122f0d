import '../../kit/test-plugins.ts'
import { zstdCompressSync, zstdDecompressSync } from 'node:zlib'
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { isRaftwayError } from '#shared/base/errors.ts'
import { RECORD_TEXT_CHARS_MAX } from '#shared/base/bounds.ts'
import { recordFields, type AccessRecord } from '#shared/records/access-record.ts'
import { decodeRecords, encodeRecords, columnsToRecords } from '#shared/records/codec.ts'
import {
  BLOCK_HEAD_BYTES,
  FIRST_KNOWN,
  TEXT_NEW,
  WIRE_KINDS,
} from '#shared/records/record-writer.ts'
import { accessRecord } from './access-record.ts'

const text = fc.string({ unit: 'grapheme', maxLength: 40 })
const whole = fc.nat(2 ** 31).map((value) => value * 1_000)
const millis = fc.nat(2 ** 31).map((micros) => micros / 1_000)

const ARBITRARY = {
  time: fc.nat(2 ** 31).map((value) => value * 1_000 + 7),
  text,
  count: whole,
  amount: whole.map((parts) => parts / 1e9),
  millis,
}

const records: fc.Arbitrary<AccessRecord> = fc.record(
  Object.fromEntries(
    recordFields().map(({ name, type, unset }) => [
      name,
      unset === null ? fc.option<unknown>(ARBITRARY[type]) : ARBITRARY[type],
    ]),
  ),
) as fc.Arbitrary<AccessRecord>

test('records round-trip unchanged', () => {
  fc.assert(
    fc.property(fc.array(records, { maxLength: 20 }), (given) => {
      expect(columnsToRecords(decodeRecords(encodeRecords(given)))).toEqual(given)
    }),
  )
})

test('records with more distinct strings than a block caches round-trip too', () => {
  const given = Array.from({ length: 3_000 }, (_, at) => accessRecord({ path: `/${at % 1_500}` }))
  expect(columnsToRecords(decodeRecords(encodeRecords(given)))).toEqual(given)
})

test('a long text is cut off at its limit', () => {
  const given = accessRecord({ path: 'é'.repeat(RECORD_TEXT_CHARS_MAX + 1) })
  const [record] = columnsToRecords(decodeRecords(encodeRecords([given])))
  expect(record?.path).toBe('é'.repeat(RECORD_TEXT_CHARS_MAX))
})

test('a batch may have the blocks of several workers', () => {
  const blocks = ['a', 'b'].map((path) =>
    zstdDecompressSync(encodeRecords([accessRecord({ path })])),
  )
  const { count, columns } = decodeRecords(zstdCompressSync(Buffer.concat(blocks)))
  expect({ count, path: columns.path }).toEqual({ count: 2, path: ['a', 'b'] })
})

/** Renames a field in the head of a block, to a name of the same length. */
function renamed(from: string, to: string): Uint8Array {
  const block = zstdDecompressSync(encodeRecords([accessRecord({ path: '/a', upstreamMs: 3 })]))
  const lengthByte = String.fromCharCode(from.length)
  block.write(lengthByte + to, block.indexOf(lengthByte + from), 'latin1')
  return zstdCompressSync(block)
}

test.each([
  ['stream', 'future', { stream: null, path: '/a' }],
  ['upstreamMs', 'futureTime', { upstreamMs: null, path: '/a' }],
  ['method', 'future', { method: '', path: '/a' }],
])('a node reads the records of a gateway that sends %s as %s', (from, to, expected) => {
  expect(columnsToRecords(decodeRecords(renamed(from, to)))[0]).toMatchObject(expected)
})

test("a plugin's field of another type is ignored, and the record is kept", () => {
  const block = zstdDecompressSync(encodeRecords([accessRecord({ testAmount: 1, path: '/a' })]))
  block[block.indexOf('\x0atestAmount') - 1] = WIRE_KINDS.millis
  const [record] = columnsToRecords(decodeRecords(zstdCompressSync(block)))
  expect(record).toMatchObject({ testAmount: 0, path: '/a' })
})

/** Returns the number of records, or the code of the error. */
function outcomeOf(batch: Uint8Array): string {
  try {
    return String(decodeRecords(batch).count)
  } catch (error) {
    return isRaftwayError(error) ? error.code : String(error)
  }
}

/** A block of one field, `path`, with the given rows. */
function blockOf(rows: number, values: Uint8Array): Buffer {
  const head = Buffer.alloc(BLOCK_HEAD_BYTES)
  const body = Buffer.concat([Buffer.from([1, WIRE_KINDS.text, 4]), Buffer.from('path'), values])
  head.writeUInt32LE(rows, 0)
  head.writeUInt32LE(body.length, 4)
  return Buffer.concat([head, body])
}

describe('damaged batches', () => {
  test('are refused, and never take long or much memory', () => {
    const good = zstdDecompressSync(encodeRecords([accessRecord({}), accessRecord({ path: '/é' })]))
    fc.assert(
      fc.property(fc.nat(good.length - 1), fc.nat(255), fc.boolean(), (at, byte, isCut) => {
        const bad = Buffer.from(isCut ? good.subarray(0, at) : good)
        if (!isCut) bad[at] = byte
        expect(outcomeOf(zstdCompressSync(bad))).toMatch(/^[0-2]$|^INVALID_REQUEST$/)
      }),
      { numRuns: 2_000 },
    )
  })

  test.each([
    ['more bytes than allowed', Buffer.alloc(5 * 1024 * 1024)],
    ['no zstd data', Buffer.from('{}')],
    ['data that grows beyond the limit', zstdCompressSync(Buffer.alloc(9 * 1024 * 1024))],
    [
      'a long text that many records refer to',
      zstdCompressSync(
        blockOf(
          4,
          Buffer.concat([
            Buffer.from([TEXT_NEW, 0x80, 0x80, 1]),
            Buffer.alloc(16_384, 'x'),
            Buffer.alloc(3, FIRST_KNOWN),
          ]),
        ),
      ),
    ],
    [
      'many blocks without records',
      zstdCompressSync(
        Buffer.concat(Array.from({ length: 10_000 }, () => blockOf(0, Buffer.alloc(0)))),
      ),
    ],
    ['more records than allowed', zstdCompressSync(Buffer.alloc(8, 0xff))],
  ])('%s', (_what, batch) => {
    expect(() => decodeRecords(batch)).toThrowError(
      expect.objectContaining({ code: 'INVALID_REQUEST' }),
    )
  })
})
