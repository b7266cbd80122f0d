import { kindNames, type Kind } from '#shared/definitions/kinds.ts'
import { kindSchema } from '#shared/definitions/spec-schemas.ts'

type Node = Readonly<Record<string, unknown>>

/** In JSON Schema, these keywords apply only to objects. So the rules for the string can stay beside them. */
const OR_FILE = {
  type: ['string', 'object'],
  properties: {
    file: { type: 'string', description: 'A file that contains the text, relative to this file.' },
  },
  required: ['file'],
  additionalProperties: false,
}

const VARIABLE = String.raw`\$\{\w+(:-[^{}]*)?\}`

const SUBSCHEMAS = new Set([
  'items',
  'prefixItems',
  'additionalProperties',
  'anyOf',
  'oneOf',
  'allOf',
])
const NAMED_SUBSCHEMAS = new Set(['properties', '$defs'])

/** Returns the JSON Schema of a kind as it is written in files: any free text in `spec` may be `{file: PATH}`, and any value `${NAME}`. */
export function editorSchema(kind: Kind): Node {
  const { properties = {}, ...schema } = kindSchema(kind)
  return {
    ...withFiles(schema),
    properties: { ...properties, spec: anyWithFiles(properties['spec']) },
  }
}

/** Returns the same for a definition of any kind. */
export function editorSchemaOfAllKinds(): Node {
  const oneOf = kindNames().map((kind) => {
    const { $schema: _same, ...schema } = editorSchema(kind)
    return schema
  })
  return {
    $schema: 'https://json-schema.org/draft/2020-12/schema',
    title: 'Raftway definition',
    oneOf,
  }
}

function withFiles(schema: Node): Node {
  const { type, pattern } = schema
  const isOpen = !('enum' in schema) && !('const' in schema)
  if (isOpen && type === 'string')
    return {
      ...schema,
      ...OR_FILE,
      ...(typeof pattern === 'string' && { pattern: `${VARIABLE}|${pattern}` }),
    }
  // Keywords for numbers ignore strings, and `pattern` ignores numbers.
  if (isOpen && (type === 'integer' || type === 'number' || type === 'boolean'))
    return { ...schema, type: [type, 'string'], pattern: `^${VARIABLE}$` }
  return mapValues(schema, (value, keyword) => {
    if (NAMED_SUBSCHEMAS.has(keyword)) return mapValues(value as Node, anyWithFiles)
    return SUBSCHEMAS.has(keyword) ? anyWithFiles(value) : value
  })
}

function anyWithFiles(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(anyWithFiles)
  return typeof value === 'object' && value !== null ? withFiles(value as Node) : value
}

function mapValues(node: Node, change: (value: unknown, key: string) => unknown): Node {
  return Object.fromEntries(Object.entries(node).map(([key, value]) => [key, change(value, key)]))
}
