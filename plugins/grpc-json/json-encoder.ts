// Encodes a client's JSON as Protocol Buffers, with the library's writer and its conversion of well-known types. Its `fromJson` would
// round large integers, report no path, and either refuse unknown fields or drop unknown enum names.
import type {
  DescEnum,
  DescField,
  DescMessage,
  DescOneof,
  JsonValue,
  Registry,
} from '@bufbuild/protobuf'
import { isObject, parseJsonBody, type JsonObject } from 'raftway/content'
import { getOrCreate } from 'raftway/util'
import type { Budget } from './budget.ts'
import { maskSubjects, parseMask } from './field-masks.ts'
import { ANY, FIELD_MASK, findField, hasOwnFormat, typeNameOf } from './fields.ts'
import { InvalidField } from './invalid-field.ts'
import { protobuf } from './library.ts'
import { LongNumber, wireTypeOf, writeScalar, type Writer } from './scalars.ts'

const { BinaryWriter, fromJson, isWrapperDesc, ScalarType, toBinary, WireType } = protobuf()

/** Any integer that a double cannot represent has at least 16 digits. */
const LONG_NUMBER = /(?:^|[:,[])\s*-?\d{16}/
/** A writer that has grown beyond this is not used again. */
const REUSED_BYTES_MAX = 64 * 1_024
/** What the library needs for a well-known type, besides a step for each character. */
const WELL_KNOWN_STEPS = 8
const MESSAGE_STEPS = 4
const TIMESTAMP = 'google.protobuf.Timestamp'
const NULL_VALUE = 'google.protobuf.NullValue'

/** A new writer allocates several buffers while it grows. */
let spare: Writer | null = null

/** Parses a request body for `encodeJson`. Throws InvalidField. */
export function parseBody(bytes: Buffer): unknown {
  const parsed = parseJsonBody(bytes)
  if ('fault' in parsed) throw new InvalidField(parsed.fault)
  if (parsed.values.length > 1) throw new InvalidField('has a duplicate name in an object')
  const text = bytes.toString()
  // A reviver makes parsing several times slower.
  return LONG_NUMBER.test(text) ? JSON.parse(text, keepDigits) : parsed.values[0]
}

function keepDigits(_key: string, value: unknown, context?: { source?: string }): unknown {
  const isLarge = typeof value === 'number' && Math.abs(value) > Number.MAX_SAFE_INTEGER
  // Parsing may have rounded a fraction away.
  const hasFraction =
    Number.isInteger(value) && /^-?\d{16,}\.\d*[1-9]\d*$/.test(context?.source ?? '')
  return isLarge || hasFraction ? new LongNumber(context?.source ?? '') : value
}

/** What the encodings of one request share. */
export type Encoding = {
  /** The types that an Any may contain. */
  readonly registry: Registry
  /** The types that field masks may describe, besides their neighbors. */
  readonly subjects: readonly DescMessage[]
  readonly budget: Budget
}

/** Encodes the JSON of a message. Ignores unknown fields. Throws InvalidField or BudgetExceeded. */
export function encodeJson(type: DescMessage, json: unknown, encoding: Encoding): Uint8Array {
  const writer = spare ?? new BinaryWriter()
  spare = null
  new JsonEncoder(writer, encoding).message(type, json)
  const bytes = writer.finish()
  encoding.budget.spend(0, bytes.length)
  if (bytes.length <= REUSED_BYTES_MAX) spare = writer
  return bytes
}

/** Whether a value of `parseBody` is an object in JSON. */
export function isJsonObject(json: unknown): json is JsonObject {
  return isObject(json) && !(json instanceof LongNumber)
}

class JsonEncoder {
  readonly #writer: Writer
  readonly #encoding: Encoding

  constructor(writer: Writer, encoding: Encoding) {
    this.#writer = writer
    this.#encoding = encoding
  }

  message(type: DescMessage, json: unknown): void {
    if (hasOwnFormat(type)) return this.#wellKnown(type, json)
    if (!isJsonObject(json)) throw new InvalidField('must be an object')
    let oneofs: Map<DescOneof, string> | undefined
    for (const key in json) {
      this.#encoding.budget.spend(1)
      const field = findField(type, key)
      if (field === undefined) continue
      const value = json[key]
      try {
        const isRepeated = key !== field.jsonName && Object.hasOwn(json, field.jsonName)
        if (isRepeated) throw new InvalidField(`cannot be set together with ${field.jsonName}`)
        if (value === null && !acceptsNull(field)) continue
        if (field.oneof !== undefined) claim((oneofs ??= new Map()), field.oneof, key)
        this.#field(field, value)
      } catch (error) {
        throw InvalidField.within(key, error)
      }
    }
  }

  #wellKnown(type: DescMessage, json: unknown): void {
    if (isWrapperDesc(type)) return this.#tagged(type.fields[0], 1, json)
    if (type.typeName === ANY) return this.#any(json)
    if (type.typeName === TIMESTAMP && hasImpossibleDay(json))
      throw new InvalidField(`must be a valid ${TIMESTAMP}`)
    // A Struct contains only doubles, so the digits of large numbers are not needed.
    const text = JSON.stringify(json ?? null)
    this.#encoding.budget.spend(WELL_KNOWN_STEPS + text.length)
    try {
      const plain = (typeof json === 'object' ? JSON.parse(text) : json) as JsonValue
      this.#writer.raw(toBinary(type, fromJson(type, plain)))
    } catch {
      // The library's message quotes the value, which does not belong in an access record.
      throw new InvalidField(`must be a valid ${type.typeName}`)
    }
  }

  #any(json: unknown): void {
    if (!isJsonObject(json)) throw new InvalidField('must be an object')
    if (Object.keys(json).length === 0) return
    const url = typeof json['@type'] === 'string' ? json['@type'] : ''
    const type = this.#encoding.registry.getMessage(typeNameOf(url))
    if (type === undefined) throw new InvalidField('must have a known type in @type')
    this.#writer.tag(1, WireType.LengthDelimited).string(url)
    this.#writer.tag(2, WireType.LengthDelimited).fork()
    this.message(type, hasOwnFormat(type) ? json['value'] : json)
    this.#writer.join()
  }

  #field(field: DescField, json: unknown): void {
    if (field.fieldKind === 'list') this.#list(field, json)
    else if (field.fieldKind === 'map') this.#map(field, json)
    else this.#tagged(field, field.number, json)
  }

  #list(field: DescField & { readonly fieldKind: 'list' }, json: unknown): void {
    if (!Array.isArray(json)) throw new InvalidField('must be a list')
    const isPacked = field.packed && json.length > 0
    if (isPacked) this.#writer.tag(field.number, WireType.LengthDelimited).fork()
    for (let at = 0; at < json.length; at++) {
      try {
        if (isPacked) this.#scalar(field, json[at])
        else this.#tagged(field, field.number, json[at])
      } catch (error) {
        throw InvalidField.within(at, error)
      }
    }
    if (isPacked) this.#writer.join()
  }

  /** Each entry is a message with the key in field 1, and the value in field 2. */
  #map(field: DescField & { readonly fieldKind: 'map' }, json: unknown): void {
    if (!isJsonObject(json)) throw new InvalidField('must be an object')
    const { mapKey, number } = field
    for (const key in json) {
      const isBoolean = mapKey === ScalarType.BOOL && (key === 'true' || key === 'false')
      try {
        this.#writer.tag(number, WireType.LengthDelimited).fork().tag(1, wireTypeOf(mapKey))
        writeScalar(
          this.#writer,
          mapKey,
          isBoolean ? key === 'true' : key,
          'needs a key of the type',
        )
        this.#tagged(field, 2, json[key])
        this.#writer.join()
      } catch (error) {
        throw InvalidField.within(key, error)
      }
    }
  }

  /** Writes one value of a field, with this field number. */
  #tagged(field: DescField, number: number, json: unknown): void {
    const { message, scalar = ScalarType.INT32 } = field
    const writer = this.#writer
    if (message === undefined) {
      writer.tag(number, wireTypeOf(scalar))
      return this.#scalar(field, json)
    }
    this.#encoding.budget.spend(MESSAGE_STEPS)
    const isGroup = 'delimitedEncoding' in field && field.delimitedEncoding
    if (isGroup) writer.tag(number, WireType.StartGroup)
    else writer.tag(number, WireType.LengthDelimited).fork()
    if (message.typeName === FIELD_MASK) this.#mask(field, json)
    else this.message(message, json)
    if (isGroup) writer.tag(number, WireType.EndGroup)
    else writer.join()
  }

  #scalar({ enum: values, scalar = ScalarType.INT32 }: DescField, json: unknown): void {
    this.#encoding.budget.spend(1)
    const value = values === undefined ? json : enumNumber(values, json)
    writeScalar(this.#writer, scalar, value, 'must be a valid')
  }

  #mask(field: DescField, json: unknown): void {
    if (typeof json !== 'string') throw new InvalidField('must be a string of field names')
    const subjects = maskSubjects(field, this.#encoding.subjects)
    this.#encoding.budget.spend(subjects.length * (1 + json.length / 2))
    for (const path of parseMask(json, subjects))
      this.#writer.tag(1, WireType.LengthDelimited).string(path)
  }
}

/** The library would turn February 31 into March 3. */
function hasImpossibleDay(json: unknown): boolean {
  const day = typeof json === 'string' ? json.slice(0, 'YYYY-MM-DD'.length) : ''
  const date = new Date(`${day}T00:00:00Z`)
  return Number.isNaN(date.getTime()) || !date.toISOString().startsWith(day)
}

/** For all other fields, null means that they are not set. */
function acceptsNull({ fieldKind, message, enum: values }: DescField): boolean {
  if (fieldKind === 'list' || fieldKind === 'map') return false
  return message?.typeName === 'google.protobuf.Value' || values?.typeName === NULL_VALUE
}

function claim(oneofs: Map<DescOneof, string>, oneof: DescOneof, key: string): void {
  const other = oneofs.get(oneof)
  if (other !== undefined) throw new InvalidField(`cannot be set together with ${other}`)
  oneofs.set(oneof, key)
}

function enumNumber(type: DescEnum, json: unknown): unknown {
  const { open, typeName, values } = type
  if (json === null && typeName === NULL_VALUE) return 0
  if (open && typeof json === 'number') return json
  const number = getOrCreate(ENUM_NUMBERS, type, indexValues).get(json)
  if (number !== undefined) return number
  throw new InvalidField(`must be one of ${values.map(({ name }) => name).join(', ')}`)
}

/** By each spelling of a value. */
const ENUM_NUMBERS = new WeakMap<DescEnum, ReadonlyMap<unknown, number>>()

function indexValues({ values }: DescEnum): ReadonlyMap<unknown, number> {
  return new Map(
    values
      .toReversed()
      .flatMap(({ jsonName, name, number }) =>
        [jsonName, name, number].map((key) => [key, number] as const),
      ),
  )
}
