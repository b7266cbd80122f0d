import { z } from 'zod'
import { isObject, type JsonObject } from '../../shared/text/json.ts'
import { declarePlugin } from '../../shared/plugins/declare.ts'
import { createDocumentCheck } from './document-check.ts'
import { requestDocument } from './openapi/request-document.ts'

const jsonSchemaSchema = z.custom<JsonObject>(isObject, 'must be a JSON Schema: an object')

const validateSchema = z
  .strictObject({
    openapi: z
      .string()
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
      .boolean()
      .optional()
      .describe('Check `format`, such as date-time, uri or int32. Default true.'),
  })
  .refine(
    ({ openapi, body, query, headers }) =>
      (openapi === undefined) !== ((body ?? query ?? headers) === undefined),
    {
      message: 'needs either `openapi`, or some of `body`, `query` and `headers`',
    },
  )

export const declaration = declarePlugin({
  name: 'validate',
  summary: 'Rejects requests that do not conform to an OpenAPI document or a JSON Schema.',
  example: {
    body: {
      type: 'object',
      required: ['name'],
      properties: {
        name: { type: 'string', maxLength: 100 },
        age: { type: 'integer', minimum: 0 },
      },
    },
  },
  codes: ['REQUEST_INVALID', 'UNSUPPORTED_MEDIA_TYPE'],
  options: validateSchema,
  createDocumentCheck,
  shrinkDocument: requestDocument,
})

export type ValidateOptions = z.infer<typeof validateSchema>
