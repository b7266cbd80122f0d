import type { Kind } from '#shared/definitions/kinds.ts'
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

const SUBSCHEMAS = new Set([
  'items',
  'prefixItems',
  'additionalProperties',
  'anyOf',
  'oneOf',
  'allOf',
])
const NAMED_SUBSCHEMAS = new Set(['properties', '$defs'])

/** Returns the JSON Schema of a kind as it is written in files: any free text in `spec` may be `{file: PATH}`. */
export function editorSchema(kind: Kind): Node {
  const { properties = {}, ...schema } = kindSchema(kind)
  return {
    ...withFiles(schema),
    properties: { ...properties, spec: anyWithFiles(properties['spec']) },
  }
}

function withFiles(schema: Node): Node {
  if (schema['type'] === 'string' && !('enum' in schema) && !('const' in schema))
    return { ...schema, ...OR_FILE }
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
