import type { DescField, DescMessage } from '@bufbuild/protobuf'
import { isObject, type JsonObject } from 'raftway/content'
import { getOrCreate } from 'raftway/util'
import { findField, hasOwnFormat, nestedMessage } from './fields.ts'
import { InvalidField } from './invalid-field.ts'
import { protobuf } from './library.ts'

const { protoCamelCase, protoSnakeCase } = protobuf()

/** Characters in a field mask of a request to `grpc-json`. @limit Other plugins */
const FIELD_MASK_CHARS_MAX = 64 * 1_024
const TOO_LONG = `needs a field mask of more than ${FIELD_MASK_CHARS_MAX} characters`

/** A key in backticks may contain commas and dots (AIP-161). */
const PATH = /(?:`[^`]*`|[^,])+/g
const STEP = /(?:`[^`]*`|[^.])+/g
const STRUCT = 'google.protobuf.Struct'

/** Each path of a mask may be tried against this many types of the fields of a message. */
const NESTED_TYPES_MAX = 32
const NESTED_TYPES = new WeakMap<DescMessage, readonly DescMessage[]>()

type Spelling = 'name' | 'jsonName'

/** Returns the types that a mask in this field may describe, the likeliest first. `others` are those of the method. */
export function maskSubjects(
  { parent }: DescField,
  others: readonly DescMessage[],
): readonly DescMessage[] {
  const holders = parent === undefined ? others : [parent, ...others]
  const nested = holders.flatMap((holder) => getOrCreate(NESTED_TYPES, holder, listNestedTypes))
  return [...others, ...nested, ...holders]
}

function listNestedTypes({ fields }: DescMessage): readonly DescMessage[] {
  const types = new Set(fields.flatMap(({ message }) => message ?? []))
  return [...types].filter((type) => !hasOwnFormat(type)).slice(0, NESTED_TYPES_MAX)
}

/** Splits a mask from a client, and spells its paths as the .proto file does. Throws InvalidField. */
export function parseMask(text: string, subjects: readonly DescMessage[]): string[] {
  if (text.length > FIELD_MASK_CHARS_MAX) throw new InvalidField(TOO_LONG)
  return (text.match(PATH) ?? []).map((path) => spellPath(path.trim(), subjects, 'name'))
}

/** Returns the JSON of a mask. */
export function formatMask(paths: readonly string[], subjects: readonly DescMessage[]): string {
  return paths.map((path) => spellPath(path, subjects, 'jsonName')).join(',')
}

function spellPath(path: string, subjects: readonly DescMessage[], spelling: Spelling): string {
  const steps = path.match(STEP) ?? []
  for (const subject of subjects) {
    const spelled = spellSteps(steps, subject, spelling)
    if (spelled !== null) return spelled.join('.')
  }
  // The service decides about a path that no type has.
  return spelling === 'name' ? protoSnakeCase(path) : protoCamelCase(path)
}

/** Null: the type has no such path. */
function spellSteps(
  steps: readonly string[],
  subject: DescMessage,
  spelling: Spelling,
): string[] | null {
  const spelled = []
  let type: DescMessage | undefined = subject
  let isKey = false
  for (const step of steps) {
    if (isKey || step === '*' || type === undefined || hasOwnFormat(type)) {
      spelled.push(step)
      isKey = false
      continue
    }
    const field = findField(type, step)
    if (field === undefined) return null
    spelled.push(field[spelling])
    isKey = field.fieldKind === 'map'
    type = field.message
  }
  return spelled
}

/**
 * Returns the mask of the fields in the body of a PATCH, as grpc-gateway does. Throws InvalidField if the mask would cover more than the
 * client has sent: without the unknown `size.widht`, it would reset all of `size`, and many services replace everything for an empty mask.
 */
export function deriveMask(type: DescMessage, body: JsonObject): string[] {
  const paths: string[] = []
  let chars = 0
  // Without a type, the object is a Struct.
  const visit = (object: JsonObject, within: DescMessage | null, prefix: string): void => {
    for (const [key, value] of Object.entries(object)) {
      const field = within === null ? null : findField(within, key)
      try {
        if (field === undefined) throw new InvalidField('is not a field')
        if (key.includes('`')) throw new InvalidField('cannot be part of a field mask')
        const path = prefix + (field?.name ?? (/^[\w-]+$/.test(key) ? key : `\`${key}\``))
        const nested = field === null ? null : nestedMessage(field)
        const isStruct =
          field === null || (field.fieldKind === 'message' && field.message.typeName === STRUCT)
        if ((nested !== null || isStruct) && isObject(value) && Object.keys(value).length > 0)
          visit(value, nested, `${path}.`)
        else if ((chars += path.length + 1) > FIELD_MASK_CHARS_MAX) throw new InvalidField(TOO_LONG)
        else paths.push(path)
      } catch (error) {
        throw InvalidField.within(key, error)
      }
    }
  }
  visit(body, type, '')
  if (paths.length === 0) throw new InvalidField('has no field to update')
  return paths.toSorted()
}

/**
 * Throws InvalidField if the body of a PATCH with a mask of the client probably resets a field by mistake: it is missing, or it lacks a
 * field of the mask and has an unknown key in its place.
 */
export function checkMaskedBody(type: DescMessage, mask: string, body: unknown): void {
  if (body === undefined)
    throw new InvalidField('is missing: send {} to reset the fields of the mask')
  // Each object is searched once, however many paths the mask has.
  const unknownKeys = new Map<object, string | null>()
  const check = (
    [step, ...rest]: readonly string[],
    within: DescMessage | null,
    json: unknown,
  ): void => {
    const field = within === null || step === undefined ? undefined : findField(within, step)
    if (within === null || field === undefined || !isObject(json)) return
    const key =
      [field.jsonName, field.name].find((each) => Object.hasOwn(json, each)) ??
      getOrCreate(
        unknownKeys,
        json,
        () => Object.keys(json).find((each) => findField(within, each) === undefined) ?? null,
      )
    if (key === null) return
    try {
      if (findField(within, key) === undefined)
        throw new InvalidField(`is not a field, so the mask would reset ${field.jsonName}`)
      check(rest, nestedMessage(field), json[key])
    } catch (error) {
      throw InvalidField.within(key, error)
    }
  }
  for (const path of new Set(parseMask(mask, [type]))) check(path.match(STEP) ?? [], type, body)
}
