// Encodes the scalar values of JSON (protobuf.dev, "ProtoJSON Format").
import type { ScalarType as Scalar } from '@bufbuild/protobuf'
import type { BinaryWriter, WireType as Wire } from '@bufbuild/protobuf/wire'
import { InvalidField } from './invalid-field.ts'
import { protobuf } from './library.ts'

const { base64Decode, ScalarType, WireType } = protobuf()

/** The library's writer. */
export type Writer = BinaryWriter

/** A number of JSON with its digits, because its value may be rounded. */
export class LongNumber {
  readonly digits: string

  constructor(digits: string) {
    this.digits = digits
  }

  toJSON(): number {
    return Number(this.digits)
  }
}

const INTEGER = /^-?\d{1,40}$/
const DECIMAL = /^-?\d+(?:\.\d+)?(?:e[+-]?\d+)?$/i
const NOT_FINITE = /^(?:NaN|-?Infinity)$/

/** The writer throws for a value that is out of range. */
const SCALARS: Record<Scalar, readonly [Wire, (writer: Writer, json: unknown) => void]> = {
  [ScalarType.INT32]: [WireType.Varint, (writer, json) => writer.int32(toNumber(json))],
  [ScalarType.UINT32]: [WireType.Varint, (writer, json) => writer.uint32(toNumber(json))],
  [ScalarType.SINT32]: [WireType.Varint, (writer, json) => writer.sint32(toNumber(json))],
  [ScalarType.FIXED32]: [WireType.Bit32, (writer, json) => writer.fixed32(toNumber(json))],
  [ScalarType.SFIXED32]: [WireType.Bit32, (writer, json) => writer.sfixed32(toNumber(json))],
  [ScalarType.FLOAT]: [WireType.Bit32, (writer, json) => writer.float(toFloat(json))],
  [ScalarType.DOUBLE]: [WireType.Bit64, (writer, json) => writer.double(toNumber(json))],
  [ScalarType.INT64]: [WireType.Varint, (writer, json) => writer.int64(toDigits(json))],
  [ScalarType.UINT64]: [WireType.Varint, (writer, json) => writer.uint64(toDigits(json))],
  [ScalarType.SINT64]: [WireType.Varint, (writer, json) => writer.sint64(toDigits(json))],
  [ScalarType.FIXED64]: [WireType.Bit64, (writer, json) => writer.fixed64(toDigits(json))],
  [ScalarType.SFIXED64]: [WireType.Bit64, (writer, json) => writer.sfixed64(toDigits(json))],
  [ScalarType.BOOL]: [WireType.Varint, (writer, json) => writer.bool(toBoolean(json))],
  [ScalarType.STRING]: [WireType.LengthDelimited, (writer, json) => writer.string(toText(json))],
  [ScalarType.BYTES]: [
    WireType.LengthDelimited,
    (writer, json) => writer.bytes(base64Decode(toText(json))),
  ],
}

/** Returns the wire type for the tag of a scalar. */
export function wireTypeOf(scalar: Scalar): Wire {
  return SCALARS[scalar][0]
}

/** Writes a value without its tag. Throws InvalidField, with `reason` followed by the name of the type. */
export function writeScalar(writer: Writer, scalar: Scalar, json: unknown, reason: string): void {
  try {
    SCALARS[scalar][1](writer, json)
  } catch (error) {
    if (error instanceof InvalidField) throw error
    throw new InvalidField(`${reason} ${ScalarType[scalar].toLowerCase()}`)
  }
}

function toNumber(json: unknown): number {
  if (typeof json === 'number') return json
  if (json instanceof LongNumber) return json.toJSON()
  const text = toText(json)
  const number = Number(text)
  if (Number.isFinite(number) ? DECIMAL.test(text) : NOT_FINITE.test(text)) return number
  throw new TypeError('not a number')
}

/** The shortest text of the largest float, 3.4028235e38, is slightly larger than that float. */
function toFloat(json: unknown): number {
  const number = toNumber(json)
  const rounded = Math.fround(number)
  return Number.isFinite(rounded) ? rounded : number
}

function toDigits(json: unknown): string {
  const given = json instanceof LongNumber ? json.digits : json
  const digits = Number.isSafeInteger(given) ? String(given) : given
  if (typeof digits === 'string' && INTEGER.test(digits)) return digits
  // 1.234567890123456789e18 has already been rounded.
  throw new InvalidField('must be an integer, written with digits only')
}

function toBoolean(json: unknown): boolean {
  if (typeof json === 'boolean') return json
  throw new TypeError('not a boolean')
}

function toText(json: unknown): string {
  if (typeof json === 'string' && json.isWellFormed()) return json
  throw new TypeError('not a text')
}
