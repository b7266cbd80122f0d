import type { FileRegistry } from '@bufbuild/protobuf'
import type { DescriptorProto, FileDescriptorProto } from '@bufbuild/protobuf/wkt'
import { describeError } from 'raftway/util'
import { BUNDLED_DESCRIPTORS } from './bundled-descriptors.ts'
import { protobuf } from './library.ts'

/**
 * Replaces google.protobuf.FieldMask, and has the same encoding. The library converts the paths of a real one without the descriptor,
 * which changes map keys, and fails for names such as `address_line_1`.
 */
export const FIELD_MASK = 'raftway.FieldMask'

const REMEDY =
  'create it with `protoc --include_imports --descriptor_set_out=api.binpb FILE.proto` or `buf build --exclude-source-info -o api.binpb`, and write {file: api.binpb}'

/** The types of `google.rpc`, which describe errors, and `google.api.HttpRule`. */
export function bundledRegistry(): FileRegistry {
  return (bundled ??= toRegistry(parseFiles(BUNDLED_DESCRIPTORS)))
}
let bundled: FileRegistry | undefined

/** Reads a FileDescriptorSet from base64. A text is the reason why it is invalid, with the remedy. */
export function readDescriptors(base64: string): FileRegistry | string {
  try {
    if (!/^[\w+/=\s-]*$/.test(base64)) return `is not base64: ${REMEDY}`
    const files = parseFiles(base64)
    const names = new Set(files.map(({ name }) => name))
    for (const { name, dependency } of files) {
      const missing = dependency.find((each) => !names.has(each))
      if (missing !== undefined) return `lacks ${missing}, which ${name} imports: ${REMEDY}`
    }
    const own = parseFiles(BUNDLED_DESCRIPTORS).filter(({ name }) => !names.has(name))
    return toRegistry(own.concat(files))
  } catch (error) {
    return `is not a valid descriptor set (${describeError(error)}): ${REMEDY}`
  }
}

function parseFiles(base64: string): FileDescriptorProto[] {
  return protobuf().fromBinary(protobuf().FileDescriptorSetSchema, Buffer.from(base64, 'base64'))
    .file
}

/** The library needs each file after its imports. Sets from reflection have another order. */
function toRegistry(files: readonly FileDescriptorProto[]): FileRegistry {
  const pending = new Map(files.map((file) => [file.name, file]))
  const sorted: FileDescriptorProto[] = []
  const add = (name: string): void => {
    const file = pending.get(name)
    if (file === undefined) return
    pending.delete(name)
    file.dependency.forEach(add)
    file.messageType.forEach(adaptFields)
    sorted.push(file)
  }
  for (const { name } of files) add(name)
  return protobuf().createFileRegistry({
    $typeName: 'google.protobuf.FileDescriptorSet',
    file: sorted,
  })
}

function adaptFields({ field: fields, nestedType }: DescriptorProto): void {
  for (const field of fields) {
    // Python omits json_name, and the library would then use "" as the key of every field.
    field.jsonName ||= protobuf().protoCamelCase(field.name)
    if (field.typeName === '.google.protobuf.FieldMask') field.typeName = `.${FIELD_MASK}`
  }
  nestedType.forEach(adaptFields)
}
