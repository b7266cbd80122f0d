import { z } from 'zod'
import type { Issue } from '../errors.ts'
import { jsonSchemaIssues } from '../json-schema/schema-issues.ts'
import { PatternSet } from '../json-schema/pattern.ts'
import { sizeOfJson } from '../json-schema/json-size.ts'
import { readOpenApi } from '../openapi/document.ts'
import { documentsIn } from '../openapi/documents.ts'
import { isObject, type Members } from '../openapi/json.ts'
import { requestIssues } from '../openapi/operation-rules.ts'

/**
 * Total lists, objects and names in all inline JSON Schemas of a definition. Each node and gateway parses them with the definition, in
 * one step. OpenAPI documents have separate limits.
 */
const SCHEMA_PARTS_MAX = 30_000

/** The JSON text of an OpenAPI document. `documentIssues` validates its content. */
export const openApiSchema = z.string()

/** A JSON Schema for a part of requests. `documentIssues` validates its content. */
export const jsonSchemaSchema = z.custom<Members>(isObject, 'must be a JSON Schema: an object')

/**
 * Finds errors in the OpenAPI documents and JSON Schemas of a definition. `at` is the path of its `spec`. Yields periodically, because
 * large documents would block a node for too long. Tolerated flaws are added to `notes`.
 */
export function* documentIssues(
  spec: unknown,
  at: string,
  notes: Issue[] = [],
): Generator<undefined, readonly Issue[]> {
  const issues: Issue[] = []
  const patterns = new PatternSet()
  let parts = 0
  for (const { path, plugin, value, isSchema } of documentsIn(spec, [at])) {
    let found: readonly Issue[] = []
    const flaws: Issue[] = []
    if (isSchema && isObject(value)) {
      const { lists, names } = sizeOfJson(Buffer.from(JSON.stringify(value)))
      parts += lists + names
      found = parts > SCHEMA_PARTS_MAX ? [TOO_MANY_PARTS] : yield* jsonSchemaIssues(value, patterns)
    } else if (typeof value === 'string' && PLUGINS.includes(plugin)) {
      found = yield* openApiIssues(value, plugin === 'validate' ? patterns : null, flaws)
    }
    const place = path.join('.')
    const placed = ({ path: inside, message }: Issue): Issue => ({
      path: place,
      message: inside === '' ? message : `${inside}: ${message}`,
    })
    issues.push(...found.map(placed))
    notes.push(...flaws.map(placed))
    if (parts > SCHEMA_PARTS_MAX) break
  }
  return issues
}

/** An operator's own plugin may mean something else by `openapi`. */
const PLUGINS = ['validate', 'reply']

const TOO_MANY_PARTS: Issue = {
  path: '',
  message: `makes the JSON Schemas of the definition larger than ${SCHEMA_PARTS_MAX} lists, objects and names (SCHEMA_PARTS_MAX)`,
}

/** `patterns`: null if only the responses are used. */
function* openApiIssues(
  text: string,
  patterns: PatternSet | null,
  notes: Issue[],
): Generator<undefined, readonly Issue[]> {
  const read = yield* readOpenApi(text)
  if (!read.ok) return read.issues
  return patterns === null ? [] : yield* requestIssues(read.openApi, patterns, notes)
}
