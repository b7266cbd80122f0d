import type { FileRegistry } from '@bufbuild/protobuf'
import type {
  DescriptorProto,
  EnumDescriptorProto,
  FileDescriptorProto,
} from '@bufbuild/protobuf/wkt'
import { describeError } from 'raftway/util'
import { Budget, BudgetExceeded } from './budget.ts'
import { BUNDLED_DESCRIPTORS } from './bundled-descriptors.ts'
import { FIELD_MASK } from './fields.ts'
import { protobuf } from './library.ts'
import { chargeForMessage } from './message-cost.ts'

/** Characters in the full name of a type, a field or a method of `grpc-json`. @limit Other plugins */
const GRPC_NAME_CHARS_MAX = 512
/** Fields in one message type of `grpc-json`. @limit Other plugins */
const GRPC_FIELDS_MAX = 4_096
/** The library converts these types with its own code, which expects the real ones. Value has the most fields. */
const OWN_FORMAT = /^google\.protobuf\.(?:Any|Timestamp|Duration|FieldMask|Struct|\w*Value)$/
const OWN_FORMAT_FIELDS_MAX = 6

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
    const { createRegistry, FileDescriptorSetSchema } = protobuf()
    const reading = { registry: createRegistry(), alwaysEmitImplicit: false }
    chargeForMessage(FileDescriptorSetSchema, Buffer.from(base64, 'base64'), reading, new Budget(1))
    const files = parseFiles(base64)
    files.forEach(checkFile)
    const names = new Set(files.map(({ name }) => name))
    for (const { name, dependency } of files) {
      const missing = dependency.find((each) => !names.has(each))
      if (missing !== undefined) return `lacks ${missing}, which ${name} imports: ${REMEDY}`
    }
    const own = parseFiles(BUNDLED_DESCRIPTORS).filter(({ name }) => !names.has(name))
    return toRegistry(own.concat(files))
  } catch (error) {
    if (error instanceof BudgetExceeded)
      return `${error.message}: include only the .proto files of the API, without source info`
    return `is not a valid descriptor set (${describeError(error)}): ${REMEDY}`
  }
}

function parseFiles(base64: string): FileDescriptorProto[] {
  return protobuf().fromBinary(protobuf().FileDescriptorSetSchema, Buffer.from(base64, 'base64'))
    .file
}

/** Throws for what protoc would not write, and what would make the library slow: each full name repeats all names above it. */
function checkFile(file: FileDescriptorProto): void {
  checkName('', file.name)
  for (const { name } of file.extension) checkName(file.package, name)
  for (const values of file.enumType) checkEnum(file.package, values)
  for (const message of file.messageType) checkMessage(file.package, message)
  for (const service of file.service) {
    const scope = checkName(file.package, service.name)
    for (const { name } of service.method) checkName(scope, name)
  }
}

function checkMessage(parent: string, message: DescriptorProto): void {
  const { field: fields, extension, oneofDecl } = message
  const scope = checkName(parent, message.name)
  if (fields.length + oneofDecl.length > GRPC_FIELDS_MAX)
    throw new Error(`${scope} has more than ${GRPC_FIELDS_MAX} fields, GRPC_FIELDS_MAX`)
  if (OWN_FORMAT.test(scope) && fields.length > OWN_FORMAT_FIELDS_MAX)
    throw new Error(`${scope} is not the well-known type`)
  for (const { name } of [...fields, ...extension, ...oneofDecl]) checkName(scope, name)
  for (const { jsonName } of fields) checkName(scope, jsonName)
  // Fields that share a name would convert the same value twice, at each level of a message.
  const { protoCamelCase } = protobuf()
  const keys = fields.flatMap(({ name, jsonName, number }) => [
    `the number ${number}`,
    `the name ${protoCamelCase(name)}`,
    `the JSON name ${jsonName || protoCamelCase(name)}`,
  ])
  const seen = new Set<string>()
  const repeated = keys.find((key) => seen.size === seen.add(key).size)
  if (repeated !== undefined) throw new Error(`${scope} has two fields with ${repeated}`)
  for (const values of message.enumType) checkEnum(scope, values)
  for (const nested of message.nestedType) checkMessage(scope, nested)
}

function checkEnum(parent: string, { name, value: values }: EnumDescriptorProto): void {
  const scope = checkName(parent, name)
  for (const value of values) checkName(scope, value.name)
}

/** Returns the full name. */
function checkName(scope: string, name: string): string {
  const full = scope === '' ? name : `${scope}.${name}`
  if (full.length <= GRPC_NAME_CHARS_MAX) return full
  throw new Error(
    `the name ${full.slice(0, 60)}… has more than ${GRPC_NAME_CHARS_MAX} characters, GRPC_NAME_CHARS_MAX`,
  )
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
