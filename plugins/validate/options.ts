import { z } from 'zod'
import { asObject, isObject, sizeOfJson, type JsonObject } from 'raftway/content'
import type { DocumentCheck, DocumentRules } from 'raftway/define'
import { readOpenApi } from 'raftway/openapi'
import type { Issue } from 'raftway/plugin'
import { enforceOption } from 'raftway/schemas'
import { requestDocument } from './openapi/request-document.ts'
import { PatternSet } from './json-schema/pattern.ts'
import { jsonSchemaIssues } from './json-schema/schema-issues.ts'
import { requestIssues } from './openapi/operation-rules.ts'

/**
 * Arrays, objects and names in all inline JSON Schemas of a definition. Every node and gateway parses them with the definition,
 * without a pause. OpenAPI documents have other limits.
 */
const SCHEMA_PARTS_MAX = 30_000

/** The highest `bodyBytesMax` of `validate`. @limit Request validation */
const VALIDATED_BYTES_MAX = 32 * 1_024 * 1_024

const TOO_MANY_PARTS: Issue = {
  path: '',
  message: `makes the JSON Schemas of the definition larger than ${SCHEMA_PARTS_MAX} lists, objects and names (SCHEMA_PARTS_MAX)`,
}

const jsonSchemaSchema = z.custom<JsonObject>(isObject, 'must be a JSON Schema: an object')

/** The options of the plugin. */
export const schema = z
  .strictObject({
    openapi: z
      .string()
      .meta({ contentMediaType: 'application/yaml' })
      .optional()
      .describe(
        'An OpenAPI document, version 3.0 to 3.2, as JSON or YAML text. Requests must conform to it. For the ' +
          'command line: {file: PATH}.',
      ),
    body: jsonSchemaSchema
      .optional()
      .describe(
        'JSON Schema (2020-12) of the body, which must be JSON. Without it, bodies are not checked.',
      ),
    query: jsonSchemaSchema
      .optional()
      .describe(
        'JSON Schema of an object with the query parameters. Numbers and lists are parsed from their text.',
      ),
    headers: jsonSchemaSchema
      .optional()
      .describe('JSON Schema of an object with the headers. Their names are case-insensitive.'),
    formats: z
      .union([z.boolean(), z.record(z.string().max(64), z.boolean())])
      .optional()
      .describe(
        'Check `format`, such as date-time, uri or int32. `{date-time: false}` turns off one format. Default true.',
      ),
    uncheckedTypes: z
      .array(
        z
          .string()
          .max(255)
          .regex(
            /^[a-z\d.+_-]+\/[a-z\d.+_-]+$/,
            'must be a media type in lower case, such as application/xml',
          ),
      )
      .max(32)
      .optional()
      .describe(
        'Media types in `openapi` that cannot be checked, such as application/xml, and whose bodies pass instead of getting 415.',
      ),
    skipUnsupportedPatterns: z
      .boolean()
      .optional()
      .describe(
        'Ignore each `pattern` in `openapi` that RE2 does not support, with a note, instead of rejecting the document. Default false.',
      ),
    bodyBytesMax: z
      .int()
      .min(1)
      .max(VALIDATED_BYTES_MAX)
      .optional()
      .describe(
        'The largest body that is checked. A larger one gets 413 BODY_TOO_LARGE. The limit on the work for one body grows with it. ' +
          'Default 1 MiB, and 16 MiB for multipart forms and plain text.',
      ),
    ...enforceOption,
  })
  .refine(
    ({ openapi, body, query, headers }) =>
      (openapi === undefined) !== ((body ?? query ?? headers) === undefined),
    {
      message: 'needs either `openapi`, or some of `body`, `query` and `headers`',
    },
  )

/** Options for the reference page and the console. */
export const example: z.input<typeof schema> = {
  body: {
    type: 'object',
    required: ['name'],
    properties: {
      name: { type: 'string', maxLength: 100 },
      age: { type: 'integer', minimum: 0 },
    },
  },
}

/** What nodes and the command line do with the documents in the options. */
export const documents: DocumentRules = {
  createDocumentCheck,
  shrinkDocument: requestDocument,
}

export type ValidateOptions = z.infer<typeof schema>

/** Creates the check for the documents of one definition. They share the limits on size and on patterns. */
function createDocumentCheck(): DocumentCheck {
  const patterns = new PatternSet()
  let parts = 0
  return function* ({ value, isSchema, options }, notes) {
    if (parts > SCHEMA_PARTS_MAX) return []
    if (isSchema && isObject(value)) {
      const { lists, names } = sizeOfJson(Buffer.from(JSON.stringify(value)))
      parts += lists + names
      return parts > SCHEMA_PARTS_MAX ? [TOO_MANY_PARTS] : yield* jsonSchemaIssues(value, patterns)
    }
    if (typeof value !== 'string') return []
    const read = yield* readOpenApi(value)
    return read.ok
      ? yield* requestIssues(read.openApi, patterns, notes, asObject(options))
      : read.issues
  }
}
