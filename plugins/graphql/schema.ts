import { GraphQLError } from 'graphql/error/GraphQLError.js'
import { parse } from 'graphql/language/parser.js'
import type { TypeNode } from 'graphql/language'
import { getOrCreate } from 'raftway/util'

/** The parts of a schema that determine which type a selected field belongs to. */
export type Schema = {
  /** Names of the root types, by type of operation. */
  readonly roots: Readonly<Record<string, string>>
  /** The named type of each field, by `Type.field`. */
  readonly fields: ReadonlyMap<string, string>
  /** For each type with fields: the type itself, its interfaces and its implementations. */
  readonly related: ReadonlyMap<string, ReadonlySet<string>>
}

/** Reads a schema in SDL, without validating it. Throws an error with the line if it is not well-formed. */
export function readSchema(text: string): Schema {
  const roots = { query: 'Query', mutation: 'Mutation', subscription: 'Subscription' }
  const fields = new Map<string, string>()
  const related = new Map<string, Set<string>>()
  const relatedTo = (type: string) => getOrCreate(related, type, () => new Set([type]))
  for (const definition of parseDefinitions(text)) {
    if ('operationTypes' in definition) {
      for (const { operation, type } of definition.operationTypes ?? [])
        roots[operation] = type.name.value
    }
    if (!('interfaces' in definition)) continue
    const type = definition.name.value
    const own = relatedTo(type)
    for (const field of definition.fields ?? [])
      fields.set(`${type}.${field.name.value}`, namedType(field.type))
    for (const { name } of definition.interfaces ?? []) {
      own.add(name.value)
      relatedTo(name.value).add(type)
    }
  }
  return { roots, fields, related }
}

/** Removes from a schema in SDL everything that `readSchema` ignores. Throws like it. */
export function reduceSchema(text: string): string {
  const block = (head: string, members: readonly string[]): string =>
    members.length === 0 ? `${head}\n` : `${head} { ${members.join(' ')} }\n`
  const parts = parseDefinitions(text).map((definition) => {
    if ('operationTypes' in definition) {
      const roots =
        definition.operationTypes?.map(
          ({ operation, type }) => `${operation}:${type.name.value}`,
        ) ?? []
      return roots.length === 0 ? '' : block('schema', roots)
    }
    if (!('interfaces' in definition)) return ''
    const { kind, name, interfaces = [], fields = [] } = definition
    const parents = interfaces.map((each) => each.name.value).join('&')
    const head = `${kind.startsWith('Interface') ? 'interface' : 'type'} ${name.value}${parents && ` implements ${parents}`}`
    return block(
      head,
      fields.map((field) => `${field.name.value}:${namedType(field.type)}`),
    )
  })
  return parts.join('')
}

/** Whether a schema has `Type.field`, or the type of `Type.*`. */
export function hasField({ fields, related }: Schema, field: string): boolean {
  return field.endsWith('.*') ? related.has(field.slice(0, -2)) : fields.has(field)
}

function parseDefinitions(text: string) {
  try {
    return parse(text, { noLocation: true }).definitions
  } catch (error) {
    if (!(error instanceof GraphQLError)) throw error
    throw new Error(`line ${error.locations?.[0]?.line}: ${error.message}`, { cause: error })
  }
}

function namedType(type: TypeNode): string {
  return 'name' in type ? type.name.value : namedType(type.type)
}
