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

const { create, fromBinary, ScalarType, toBinary, toJson, isWrapperDesc } = protobuf()

/** How messages become JSON. */
export type WriteOptions = { readonly registry: Registry; readonly alwaysEmitImplicit: boolean }

/** A field from which more fields can be reached counts as one that needs correction. */
const SEARCHED_FIELDS_MAX = 100

/** By type, the fields in which `correct` may find something to change. */
const CORRECTED = new WeakMap<DescMessage, readonly DescField[]>()

/** Returns the JSON of a message, or of its part at the end of `fields`. Throws if it has none, as for an Any of an unknown type. */
export function writeJson(
  type: DescMessage,
  message: Message,
  fields: readonly DescField[],
  options: WriteOptions,
): unknown {
  const whole = correct(type, toJson(type, message, options), options.registry)
  return fields.reduce((json, field) => getOwnMember(json, field.jsonName) ?? unset(field), whole)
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
function correct(type: DescMessage, json: unknown, registry: Registry): unknown {
  if (isWrapperDesc(type)) return correctValue(type.fields[0], json, registry)
  if (!isObject(json)) return json
  if (type.typeName === ANY) {
    const inner = registry.getMessage(typeNameOf(String(getOwnMember(json, '@type'))))
    if (inner === undefined) return json
    if (!hasOwnFormat(inner)) return correct(inner, json, registry)
    return { ...json, value: correct(inner, json['value'], registry) }
  }
  for (const field of getOrCreate(CORRECTED, type, listCorrected)) {
    const value = getOwnMember(json, field.jsonName)
    if (value !== undefined) setOwn(json, field.jsonName, correctField(field, value, registry))
  }
  return json
}

function correctField(field: DescField, json: unknown, registry: Registry): unknown {
  const correctOne = (value: unknown): unknown => correctValue(field, value, registry)
  if (field.fieldKind === 'list' && Array.isArray(json)) return json.map(correctOne)
  if (field.fieldKind !== 'map') return correctOne(json)
  const entries = Object.entries(asObject(json))
  return Object.fromEntries(entries.map(([key, value]) => [key, correctOne(value)]))
}

function correctValue(field: DescField, json: unknown, registry: Registry): unknown {
  const { message, scalar } = field
  if (message === undefined)
    return scalar === ScalarType.FLOAT && typeof json === 'number' ? shortestFloat(json) : json
  if (message.typeName !== FIELD_MASK) return correct(message, json, registry)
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
