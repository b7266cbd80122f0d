// The library cannot be stopped while it decodes a message, or writes its JSON. So that work is paid for in advance, in one pass over the
// bytes. The pass refuses whatever the library could read in another way, such as a field with the wrong wire type.
import type { DescExtension, DescField, DescMessage, Registry } from '@bufbuild/protobuf'
import type { BinaryReader } from '@bufbuild/protobuf/wire'
import { getOrCreate } from 'raftway/util'
import type { Budget } from './budget.ts'
import { ANY, FIELD_MASK, typeNameOf } from './fields.ts'
import { protobuf } from './library.ts'

/** As in the library, which starts again for each Any. */
const DEPTH_MAX = 100
/** What a message costs besides its fields, and what an extension costs besides its value. */
const MESSAGE_STEPS = 4
const EXTENSION_STEPS = 200
/** Each path of a mask is tried against several types. */
const MASK_BYTE_STEPS = 8
/** Comparisons that cost as much as one step. */
const COMPARISONS_PER_STEP = 8
/** Quotes and separators around a name or a value. */
const PUNCTUATION_BYTES = 4

const [VARINT, BIT64, DELIMITED, START_GROUP, END_GROUP, BIT32] = [0, 1, 2, 3, 4, 5]
/** By `ScalarType`. All others are varints. */
const WIRE_TYPES: Readonly<Record<number, number>> = {
  1: BIT64,
  2: BIT32,
  6: BIT64,
  7: BIT32,
  9: DELIMITED,
  12: DELIMITED,
  15: BIT32,
  16: BIT64,
}

/** How a field is encoded, and what each of its values costs. The entries of a map are messages with a key and a value. */
type FieldCost = {
  readonly name: string
  readonly wireType: number
  readonly isList: boolean
  readonly inner: DescMessage | TypeCost | null
  readonly steps: number
  readonly bytes: number
  /** The size of its name in JSON. */
  readonly nameBytes: number
}

/** What each message of a type costs, even an empty one. */
type TypeCost = {
  readonly typeName: string
  readonly type: DescMessage | null
  readonly fields: ReadonlyMap<number, FieldCost>
  readonly steps: number
  /** The size of the fields that `emitDefaults` adds. */
  readonly defaultBytes: number
}

/** What a conversion depends on, besides its message. */
type Conversion = { readonly registry: Registry; readonly alwaysEmitImplicit: boolean }

const TYPES = new WeakMap<DescMessage, TypeCost>()

/** Charges a budget for decoding a message and for writing its JSON. Throws BudgetExceeded, or an Error if the message is malformed. */
export function chargeForMessage(
  type: DescMessage,
  bytes: Uint8Array,
  conversion: Conversion,
  budget: Budget,
): void {
  new CostReader(conversion, budget).readWhole(costOfType(type), bytes, 0)
}

class CostReader {
  readonly #conversion: Conversion
  readonly #budget: Budget
  /** The library searches all unknown fields of a message for each of its extensions. */
  readonly #extensions = new Map<DescExtension, FieldCost>()
  #unknownFields = 0
  #hasMerged = false
  #hasPartialAny = false

  constructor(conversion: Conversion, budget: Budget) {
    this.#conversion = conversion
    this.#budget = budget
  }

  readWhole(type: TypeCost, bytes: Uint8Array, depth: number): void {
    this.#readMessage(type, new (protobuf().BinaryReader)(bytes), bytes.length, depth)
    // The type in one part would apply to the value in another.
    if (this.#hasMerged && this.#hasPartialAny) throw new Error('an Any is split into parts')
    if (depth > 0) return
    this.#budget.spend((this.#extensions.size * this.#unknownFields) / COMPARISONS_PER_STEP)
  }

  /** Reads up to the position `end`. A negative one stands for the end tag of the group with that field number. */
  #readMessage(type: TypeCost, reader: BinaryReader, end: number, depth: number): void {
    if (depth > DEPTH_MAX) throw new Error(`it has more than ${DEPTH_MAX} levels`)
    const budget = this.#budget
    const stepsBefore = budget.steps
    budget.spend(type.steps, this.#conversion.alwaysEmitImplicit ? type.defaultBytes : 0)
    const any = type.typeName === ANY ? new Map<string, Uint8Array>() : null
    let seen: Set<FieldCost> | undefined
    let previous: FieldCost | undefined
    const limit = end < 0 ? Infinity : end
    while (reader.pos < limit) {
      const [number, wireType]: readonly [number, number] = reader.tag()
      if (wireType === END_GROUP && number === -end) break
      const field = type.fields.get(number) ?? this.#findExtension(type, number)
      if (field === undefined) {
        budget.spend(MESSAGE_STEPS)
        reader.skip(wireType, number, DEPTH_MAX - depth)
        continue
      }
      if (field !== previous) budget.spend(0, field.nameBytes)
      previous = field
      if (
        field.inner !== null &&
        !field.isList &&
        (seen ??= new Set()).size === seen.add(field).size
      ) {
        // The parts of a message are merged, which may convert the earlier ones again.
        this.#hasMerged = true
        budget.spend(budget.steps - stepsBefore)
      }
      if (any !== null && wireType === DELIMITED && field.inner === null && !field.isList) {
        if (field.wireType !== wireType) throw wrongType(field)
        any.set(field.name, reader.bytes())
        budget.spend(1)
      } else this.#readField(field, reader, wireType, { number, depth })
    }
    if (reader.pos > limit) throw new Error(`a field exceeds its ${type.typeName}`)
    if (any !== null) this.#readAny(any, depth)
  }

  #readField(
    field: FieldCost,
    reader: BinaryReader,
    wireType: number,
    { number, depth }: { readonly number: number; readonly depth: number },
  ): void {
    const { inner } = field
    if (inner === null && field.isList && wireType === DELIMITED && field.wireType !== DELIMITED) {
      const end = reader.uint32() + reader.pos
      while (reader.pos < end) this.#readScalar(field, reader)
      if (reader.pos > end) throw wrongType(field)
      return this.#budget.spend(1)
    }
    if (wireType !== field.wireType) throw wrongType(field)
    if (inner === null) return this.#readScalar(field, reader)
    const type = 'kind' in inner ? costOfType(inner) : inner
    const start = reader.pos
    const end = wireType === START_GROUP ? -number : reader.uint32() + reader.pos
    this.#readMessage(type, reader, end, depth + 1)
    const maskSteps = type.typeName === FIELD_MASK ? (reader.pos - start) * MASK_BYTE_STEPS : 0
    this.#budget.spend(field.steps + maskSteps, field.bytes)
  }

  #readScalar({ wireType, steps, bytes }: FieldCost, reader: BinaryReader): void {
    const start = reader.pos
    if (wireType === VARINT) reader.uint32()
    else
      reader.pos =
        (wireType === DELIMITED ? reader.uint32() : wireType === BIT64 ? 8 : 4) + reader.pos
    if (reader.pos > reader.len) throw new Error('it ends within a field')
    this.#budget.spend(steps, bytes + reader.pos - start)
  }

  #readAny(members: ReadonlyMap<string, Uint8Array>, depth: number): void {
    const [url, value] = [members.get('typeUrl'), members.get('value')]
    if (url === undefined && value !== undefined && value.length > 0)
      throw new Error('an Any has no type')
    if (url === undefined) return
    this.#hasPartialAny ||= value === undefined
    this.#budget.spend(MESSAGE_STEPS, url.length)
    const type = this.#conversion.registry.getMessage(typeNameOf(DECODER.decode(url)))
    // An unknown type is written as its bytes.
    if (type === undefined) return this.#budget.spend(0, value?.length ?? 0)
    this.readWhole(costOfType(type), value ?? NO_BYTES, depth + 1)
    if (type.typeName === FIELD_MASK) this.#budget.spend((value?.length ?? 0) * MASK_BYTE_STEPS)
  }

  #findExtension({ type }: TypeCost, number: number): FieldCost | undefined {
    this.#unknownFields++
    const extension = type && this.#conversion.registry.getExtensionFor(type, number)
    if (!extension) return undefined
    this.#budget.spend(EXTENSION_STEPS)
    return getOrCreate(this.#extensions, extension, costOfField)
  }
}

const DECODER = new TextDecoder('utf-8', { ignoreBOM: true })
const NO_BYTES = new Uint8Array()

function wrongType({ name }: FieldCost): Error {
  return new Error(`the field ${name} has another type`)
}

function costOfType(type: DescMessage): TypeCost {
  return getOrCreate(TYPES, type, () => {
    const fields = new Map(type.fields.map((field) => [field.number, costOfField(field)]))
    const defaultBytes = fields.values().reduce((sum, each) => sum + each.nameBytes + each.bytes, 0)
    // An empty list or map is an object of its own.
    const lists = fields.values().reduce((sum, { isList }) => sum + Number(isList), 0)
    const steps = MESSAGE_STEPS + type.fields.length + lists
    return { typeName: type.typeName, type, fields, steps, defaultBytes }
  })
}

function costOfField(field: DescField | DescExtension): FieldCost {
  const value = costOfValue(field)
  if (field.fieldKind !== 'map') return value
  const key = { ...value, wireType: WIRE_TYPES[field.mapKey] ?? VARINT, inner: null, nameBytes: 0 }
  // An entry without a value gets an empty one.
  const declared = field.message?.fields.length ?? 0
  const inner: TypeCost = {
    typeName: 'map entry',
    type: null,
    fields: new Map([
      [1, key],
      [2, { ...value, nameBytes: 0 }],
    ]),
    steps: MESSAGE_STEPS + 2 * declared,
    defaultBytes: (field.message?.fields ?? []).reduce(
      (sum, each) => sum + each.jsonName.length + sizeOfValue(each),
      0,
    ),
  }
  return { ...value, wireType: DELIMITED, isList: true, inner }
}

function costOfValue(field: DescField | DescExtension): FieldCost {
  const { message, scalar, enum: values } = field
  const isGroup = 'delimitedEncoding' in field && field.delimitedEncoding
  const ofMessage = isGroup ? START_GROUP : DELIMITED
  // The library searches a closed enum for each value. A float is printed several times, to find its shortest form.
  const searched = values?.open === false ? values.values.length : 0
  return {
    name: field.kind === 'field' ? field.localName : field.name,
    wireType: message === undefined ? (WIRE_TYPES[scalar ?? 0] ?? VARINT) : ofMessage,
    isList: field.fieldKind === 'list',
    inner: message ?? null,
    steps: (scalar === protobuf().ScalarType.FLOAT ? 4 : 1) + searched / COMPARISONS_PER_STEP,
    bytes: sizeOfValue(field),
    nameBytes: Math.max(field.name.length, field.jsonName.length) + PUNCTUATION_BYTES,
  }
}

const LONGEST_NAMES = new WeakMap<object, number>()

/** What a value has in JSON, besides its own bytes. An enum counts with its longest name. */
function sizeOfValue({ enum: values }: DescField | DescExtension): number {
  if (values === undefined) return PUNCTUATION_BYTES
  return getOrCreate(LONGEST_NAMES, values, () =>
    values.values.reduce(
      (most, { jsonName }) => Math.max(most, jsonName.length),
      PUNCTUATION_BYTES,
    ),
  )
}
