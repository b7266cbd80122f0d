// Lookups in message descriptors.
import type { DescField, DescMessage, ScalarType } from '@bufbuild/protobuf'
import { protobuf } from './library.ts'

/** The type whose JSON is that of another message, with the member `@type`. */
export const ANY = 'google.protobuf.Any'

/**
 * Replaces google.protobuf.FieldMask, and has the same encoding. The library converts the paths of a real one without the descriptor,
 * which changes map keys, and fails for names such as `address_line_1`.
 */
export const FIELD_MASK = 'raftway.FieldMask'

const FIELDS = new WeakMap<DescMessage, ReadonlyMap<string, DescField>>()

/** Finds a field by its name in the .proto file, or by its JSON name. */
export function findField(message: DescMessage, name: string): DescField | undefined {
  let fields = FIELDS.get(message)
  if (fields === undefined) {
    fields = new Map([
      ...message.fields.map((field) => [field.name, field] as const),
      ...message.fields.map((field) => [field.jsonName, field] as const),
    ])
    FIELDS.set(message, fields)
  }
  return fields.get(name)
}

/** Returns the fields along a path such as `size.width`, or null if the message has no such path. */
export function findFieldPath(message: DescMessage, path: string): readonly DescField[] | null {
  const fields: DescField[] = []
  let parent: DescMessage | null = message
  for (const name of path.split('.')) {
    const field: DescField | undefined = parent === null ? undefined : findField(parent, name)
    if (field === undefined) return null
    fields.push(field)
    parent = nestedMessage(field)
  }
  return fields
}

/** Returns the type of a field that contains one message with fields of its own in JSON. */
export function nestedMessage(field: DescField): DescMessage | null {
  return field.fieldKind === 'message' && !hasOwnFormat(field.message) ? field.message : null
}

/** Whether the JSON of a type is not an object with its fields, such as the string of a Timestamp. */
export function hasOwnFormat(message: DescMessage): boolean {
  return message.typeName === FIELD_MASK || protobuf().hasCustomJsonRepresentation(message)
}

/** Returns the scalar type of a field's values, which may be in a wrapper such as Int64Value. */
export function scalarOf({ message, scalar }: DescField): ScalarType | undefined {
  return message !== undefined && protobuf().isWrapperDesc(message)
    ? message.fields[0].scalar
    : scalar
}

/** Returns the name of the type in the URL of an Any. */
export function typeNameOf(url: string): string {
  return url.slice(url.lastIndexOf('/') + 1)
}

/** Whether a type is `google.api.HttpBody`, which contains a body in any format. */
export function isHttpBody(message: DescMessage | null): boolean {
  return message?.typeName === 'google.api.HttpBody'
}
