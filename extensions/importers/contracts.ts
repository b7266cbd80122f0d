import { z } from 'zod'
import { defineContracts, type ResponseOf } from '#shared/api/contract.ts'
import { URL_CHARS_MAX } from '#shared/base/bounds.ts'

/** The admin calls of importers. */
export const IMPORTS = defineContracts('Import', {
  convertOpenApi: {
    route: 'POST /v1/imports/openapi',
    isRepeatable: true,
    need: { right: 'write', kind: 'Api' },
    summary: 'Convert an OpenAPI document into definitions, without saving them',
    body: z.strictObject({
      document: z
        .string()
        .min(1)
        .describe('JSON or YAML text. References to other files and to URLs are not followed.'),
      target: z
        .string()
        .max(URL_CHARS_MAX)
        .optional()
        .describe('The target URL, for documents that specify none.'),
    }),
    response: z.strictObject({
      definitions: z.array(
        z.strictObject({ kind: z.string(), name: z.string(), spec: z.unknown() }),
      ),
      losses: z
        .array(
          z.strictObject({
            place: z.string(),
            kind: z.enum(['lost', 'changed']),
            text: z.string(),
          }),
        )
        .describe('What does not carry over. Paths that it may have protected respond with 503.'),
      notes: z.array(z.string()),
    }),
    errors: ['OVERLOADED'],
  },
})

/** The definitions for a document, and what does not carry over. */
export type Conversion = ResponseOf<typeof IMPORTS.convertOpenApi>
