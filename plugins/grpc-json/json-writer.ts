import type { DescField, DescMessage, Message, Registry } from '@bufbuild/protobuf'
import type { Any } from '@bufbuild/protobuf/wkt'
import { asObject, getOwnMember, isObject, setOwn } from 'raftway/content'
import { getOrCreate } from 'raftway/util'
import { Budget } from './budget.ts'
import { bundledRegistry } from './descriptors.ts'
import { formatMask, maskSubjects } from './field-masks.ts'
import { ANY, FIELD_MASK, hasOwnFormat, nestedMessage, scalarOf, typeNameOf } from './fields.ts'
import { protobuf } from './library.ts'
import { chargeForMessage } from './message-cost.ts'

const { BytesValueSchema, create, fromBinary, ScalarType, toBinary, toJson, isWrapperDesc } =
  protobuf()

/** How messages become JSON. */
export type WriteOptions = {
  readonly registry: Registry
  readonly alwaysEmitImplicit: boolean
  readonly useProtoFieldName?: boolean
}

/** Ends the type URL of an Any whose bytes `wrapUnknown` has put into a BytesValue. */
const WRAPPED = '#/google.protobuf.BytesValue'

/** A field from which more fields can be reached counts as one that needs correction. */
const SEARCHED_FIELDS_MAX = 100

/** By type, the fields in which `correct` may find something to change. */
const CORRECTED = new WeakMap<DescMessage, readonly DescField[]>()

/** Returns the JSON of a message, or of its part at the end of `fields`. Throws if it has none, as for a time that is out of range. */
export function writeJson(
  type: DescMessage,
  message: Message,
  fields: readonly DescField[],
  options: WriteOptions,
): unknown {
  let written: unknown
  try {
    written = toJson(type, message, options)
  } catch {
    const { registry } = options
    wrapUnknown(message, registry)
    const getMessage = (name: string) =>
      name === BytesValueSchema.typeName ? BytesValueSchema : registry.getMessage(name)
    const extended = Object.assign(Object.create(registry) as Registry, { getMessage })
    written = toJson(type, message, { ...options, registry: extended })
  }
  return fields.reduce(
    (json, field) => getOwnMember(json, nameOf(field, options)) ?? unset(field),
    correct(type, written, options),
  )
}

/** The library refuses an Any of an unknown type. This changes each one, in place, so that its JSON has its bytes in `value`. */
function wrapUnknown(part: unknown, registry: Registry): void {
  if (typeof part !== 'object' || part === null || part instanceof Uint8Array) return
  const any = part as Any
  if (any.$typeName !== ANY || !(any.value instanceof Uint8Array)) {
    for (const each of Object.values(part)) wrapUnknown(each, registry)
    return
  }
  if (any.typeUrl === '') return
  const type = registry.getMessage(typeNameOf(any.typeUrl))
  const inner = type ? fromBinary(type, any.value) : create(BytesValueSchema, { value: any.value })
  wrapUnknown(inner, registry)
  any.value = toBinary(type ?? BytesValueSchema, inner)
  if (type === undefined) any.typeUrl += WRAPPED
}

function nameOf({ name, jsonName }: DescField, { useProtoFieldName }: WriteOptions): string {
  return useProtoFieldName ? name : jsonName
}

/** Returns the JSON of the details in `grpc-status-details-bin`. One that cannot be converted keeps its bytes, as base64. */
export function writeDetails(base64: string, options: WriteOptions): readonly unknown[] {
  const [status, any] = ['google.rpc.Status', ANY].map((name) => bundledRegistry().getMessage(name))
  if (status === undefined || any === undefined) return []
  let details: readonly Any[]
  try {
    const decoded = fromBinary(status, Buffer.from(base64, 'base64'))
    details = getOwnMember(decoded, 'details') as readonly Any[]
  } catch {
    return []
  }
  const budget = new Budget(1)
  return details.map((detail) => {
    try {
      chargeForMessage(any, toBinary(any, detail), options, budget)
      return writeJson(any, detail, [], options)
    } catch {
      return { '@type': detail.typeUrl, value: Buffer.from(detail.value).toString('base64') }
    }
  })
}

/** The JSON of a field that has no value. */
function unset(field: DescField): unknown {
  const { parent, jsonName } = field
  if (nestedMessage(field) !== null || parent === undefined) return {}
  return (
    getOwnMember(toJson(parent, create(parent), { alwaysEmitImplicit: true }), jsonName) ?? null
  )
}

/** Corrects floats and field masks in the library's JSON, in place. */
function correct(type: DescMessage, json: unknown, options: WriteOptions): unknown {
  if (isWrapperDesc(type)) return correctValue(type.fields[0], json, options)
  if (!isObject(json)) return json
  if (type.typeName === ANY) {
    const url = String(getOwnMember(json, '@type'))
    if (url.endsWith(WRAPPED)) return { ...json, '@type': url.slice(0, -WRAPPED.length) }
    const inner = options.registry.getMessage(typeNameOf(url))
    if (inner === undefined) return json
    if (!hasOwnFormat(inner)) return correct(inner, json, options)
    return { ...json, value: correct(inner, json['value'], options) }
  }
  for (const field of getOrCreate(CORRECTED, type, listCorrected)) {
    const value = getOwnMember(json, nameOf(field, options))
    if (value !== undefined)
      setOwn(json, nameOf(field, options), correctField(field, value, options))
  }
  return json
}

function correctField(field: DescField, json: unknown, options: WriteOptions): unknown {
  const correctOne = (value: unknown): unknown => correctValue(field, value, options)
  if (field.fieldKind === 'list' && Array.isArray(json)) return json.map(correctOne)
  if (field.fieldKind !== 'map') return correctOne(json)
  const entries = Object.entries(asObject(json))
  return Object.fromEntries(entries.map(([key, value]) => [key, correctOne(value)]))
}

function correctValue(field: DescField, json: unknown, options: WriteOptions): unknown {
  const { message, scalar } = field
  if (message === undefined)
    return scalar === ScalarType.FLOAT && typeof json === 'number' ? shortestFloat(json) : json
  if (message.typeName !== FIELD_MASK) return correct(message, json, options)
  const paths = getOwnMember(json, 'paths')
  return formatMask(Array.isArray(paths) ? paths : [], maskSubjects(field, []))
}

/** Returns the shortest decimal that is the same float: 19.99, and not 19.989999771118164. Nine digits are always enough. */
function shortestFloat(value: number): number {
  // Six digits survive any normal float, and trailing zeros vanish. Tiny floats have fewer.
  for (let digits = Math.abs(value) < 2 ** -126 ? 1 : 6; digits <= 9; digits++) {
    const short = Number(value.toPrecision(digits))
    if (Math.fround(short) === value) return short
  }
  return value
}

function listCorrected(type: DescMessage): readonly DescField[] {
  return type.fields.filter(mayNeedCorrection)
}

function mayNeedCorrection(field: DescField): boolean {
  // The loop also visits the fields that it adds.
  const fields = new Set([field])
  for (const each of fields) {
    const { typeName, fields: inner = [] } = each.message ?? {}
    if (scalarOf(each) === ScalarType.FLOAT || typeName === ANY || typeName === FIELD_MASK)
      return true
    if (fields.size + inner.length > SEARCHED_FIELDS_MAX) return true
    for (const next of inner) fields.add(next)
  }
  return false
}
