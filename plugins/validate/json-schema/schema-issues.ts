import { isObject, type JsonObject } from 'raftway/content'
import type { Issue } from 'raftway/plugin'
import { ISSUES_MAX, suggest } from 'raftway/util'
import type { PatternSet } from './pattern.ts'
import { jsonSchema, KEYWORD_NAMES, reachableSchemas, type SchemaNode } from './schema.ts'

/** Schemas that the requests of one OpenAPI document use. @limit Request validation */
const SCHEMAS_MAX = 50_000
/** Nested schemas that validate the same value, counted once per path that leads to them. */
const SCHEMA_FORMS_MAX = 10_000
/** Nesting depth of schemas that validate the same value. Each level uses the call stack. */
const LEVELS_MAX = 200

/** Finds the mistakes in a standalone JSON Schema, including misspelt keywords. Yields after each subschema. */
export function* jsonSchemaIssues(
  schema: JsonObject,
  patterns?: PatternSet,
): Generator<undefined, readonly Issue[]> {
  const message =
    'is supported only by the command line, which replaces it with the contents of the file'
  if (Object.keys(schema).join() === 'file') return [{ path: 'file', message }]
  return yield* schemaIssues([jsonSchema(schema, patterns)], { findsMisspelt: true })
}

/**
 * Finds the mistakes in schemas and in all schemas that they use. Also refuses schemas whose check never ends, or grows too
 * much: `anyOf` of schemas that are `anyOf` themselves double the work with each level. Yields after each schema.
 */
export function* schemaIssues(
  schemas: Iterable<SchemaNode>,
  { findsMisspelt, notes = [] }: { readonly findsMisspelt: boolean; readonly notes?: Issue[] },
): Generator<undefined, readonly Issue[]> {
  const issues: Issue[] = []
  const compiled: SchemaNode[] = []
  for (const schema of reachableSchemas(schemas)) {
    yield
    if (issues.length >= ISSUES_MAX) return issues.slice(0, ISSUES_MAX)
    issues.push(...schema.parse().issues)
    notes.push(...schema.parse().notes)
    if (findsMisspelt) issues.push(...misspeltKeywords(schema))
    compiled.push(schema)
    if (compiled.length <= SCHEMAS_MAX) continue
    issues.push({ path: '', message: `needs more than ${SCHEMAS_MAX} schemas (SCHEMAS_MAX)` })
    return issues
  }
  // Only now, because the weight of a schema needs all schemas that it uses.
  const weights = new Map<SchemaNode, number>()
  for (const schema of compiled) {
    yield
    if (issues.length >= ISSUES_MAX) break
    const weight = computeWeight(schema, weights, 0)
    if (weight === null)
      issues.push({ path: schema.pathTo(), message: 'refers to itself in an endless loop' })
    else if (weight > SCHEMA_FORMS_MAX) {
      const bound = `${SCHEMA_FORMS_MAX} (SCHEMA_FORMS_MAX)`
      issues.push({ path: schema.pathTo(), message: `checks a value in more than ${bound} ways` })
      // Enclosing schemas would repeat the issue.
      weights.set(schema, 1)
    }
  }
  return issues.slice(0, ISSUES_MAX)
}

/** Other unknown keywords are permitted: programs add their own. */
function misspeltKeywords(node: SchemaNode): readonly Issue[] {
  return Object.keys(isObject(node.schema) ? node.schema : {}).flatMap((name) => {
    const meant = KEYWORD_NAMES.has(name) ? null : suggest(name, KEYWORD_NAMES)
    if (meant === null) return []
    return { path: node.pathTo(name), message: `unknown keyword, did you mean "${meant}"?` }
  })
}

/** Marks a schema whose weight is being computed. */
const OPEN = -1

/** Returns how many schemas check a value because of this one, at most. Null: unbounded. */
function computeWeight(
  schema: SchemaNode,
  weights: Map<SchemaNode, number>,
  level: number,
): number | null {
  const known = weights.get(schema)
  if (known !== undefined) return known === OPEN ? null : known
  if (level > LEVELS_MAX) return SCHEMA_FORMS_MAX + 1
  weights.set(schema, OPEN)
  let weight: number | null = 1
  for (const node of schema.parse().inPlace) {
    const inner = computeWeight(node, weights, level + 1)
    if (inner === null) {
      weight = null
      break
    }
    weight += inner
  }
  // One issue is enough for a cycle.
  weights.set(schema, weight ?? 1)
  return weight
}
