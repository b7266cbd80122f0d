import type { Issue } from '../../shared/errors.ts'
import { readOpenApi } from '../../shared/openapi/document.ts'
import { isObject } from '../../shared/text/json.ts'
import type { DocumentCheck } from '../../shared/plugins/declare.ts'
import { sizeOfJson } from '../../shared/text/json-size.ts'
import { PatternSet } from './json-schema/pattern.ts'
import { jsonSchemaIssues } from './json-schema/schema-issues.ts'
import { requestIssues } from './openapi/operation-rules.ts'

/**
 * Arrays, objects and names in all inline JSON Schemas of a definition. Every node and gateway parses them with the definition,
 * without a pause. OpenAPI documents have other limits.
 */
const SCHEMA_PARTS_MAX = 30_000

const TOO_MANY_PARTS: Issue = {
  path: '',
  message: `makes the JSON Schemas of the definition larger than ${SCHEMA_PARTS_MAX} lists, objects and names (SCHEMA_PARTS_MAX)`,
}

/** Creates the check for the documents of one definition. They share the limits on size and on patterns. */
export function createDocumentCheck(): DocumentCheck {
  const patterns = new PatternSet()
  let parts = 0
  return function* ({ value, isSchema }, notes) {
    if (parts > SCHEMA_PARTS_MAX) return []
    if (isSchema && isObject(value)) {
      const { lists, names } = sizeOfJson(Buffer.from(JSON.stringify(value)))
      parts += lists + names
      return parts > SCHEMA_PARTS_MAX ? [TOO_MANY_PARTS] : yield* jsonSchemaIssues(value, patterns)
    }
    if (typeof value !== 'string') return []
    const read = yield* readOpenApi(value)
    return read.ok ? yield* requestIssues(read.openApi, patterns, notes) : read.issues
  }
}
