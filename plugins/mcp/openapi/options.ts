import { z } from 'zod'
import { getOwnMember } from 'raftway/content'
import type { DocumentRules } from 'raftway/define'
import { durationSchema } from 'raftway/schemas'
import { selectedDocument } from './selected-document.ts'
import { readTools } from './tools.ts'

/** Entries in `tools` of `mcp-from-openapi`. @limit Other plugins */
const OPENAPI_TOOLS_MAX = 2_500
const LARGE_SCHEMA_CHARS = 4_000

const toolsSchema = z
  .array(
    z
      .string()
      .min(1)
      .max(1_024)
      .regex(/^[^*]*\*?$/, 'must have `*` at its end only'),
  )
  .min(1)
  .max(OPENAPI_TOOLS_MAX)

/** The options of the plugin. */
export const schema = z.strictObject({
  openapi: z
    .string()
    .meta({ contentMediaType: 'application/yaml' })
    .describe(
      'An OpenAPI document, version 3.0 to 3.2, as JSON or YAML text. For the command line: {file: PATH}.',
    ),
  tools: toolsSchema
    .optional()
    .describe(
      'The operations that become tools, each by its `operationId` or as `POST /pets`. `*` at the end matches any text, as in ' +
        '`GET *`. Default: the operations that only read.',
    ),
  basePath: z
    .string()
    .max(1_024)
    .regex(/^(?:\/|(?:\/[\w~%@:+-][\w.~%@:+-]*)+\/?)$/, 'must be a path, such as /v1')
    .optional()
    .describe(
      "What clients of the gateway write before the document's paths. Default: the path of its first server.",
    ),
  instructions: z
    .string()
    .max(8_192)
    .optional()
    .describe('Tells models how to use the tools. Clients receive it when they connect.'),
  responseBytesMax: z
    .int()
    .min(1)
    .max(4 * 1_024 * 1_024)
    .optional()
    .describe('A larger response is truncated, and the model is told so. Default 100000.'),
  timeout: durationSchema(1, 3_600_000)
    .optional()
    .describe('How long a tool call may take in total. Default 50s.'),
})

/** Options for the reference page and the console. */
export const example: z.input<typeof schema> = {
  openapi:
    '{"openapi":"3.1.0","paths":{"/pets":{"get":{"operationId":"listPets","summary":"List all pets"}}}}',
  tools: ['listPets'],
}

/** What nodes and the command line do with the documents in the options. */
export const documents: DocumentRules = {
  createDocumentCheck: () =>
    function* ({ value, options }, notes) {
      const tools = toolsSchema.optional().safeParse(getOwnMember(options, 'tools'))
      if (typeof value !== 'string' || !tools.success) return []
      const read = yield* readTools({ openapi: value, tools: tools.data })
      if (!read.ok) return read.issues
      const large = [...read.tools].filter(
        ([, { json }]) => json.length - json.indexOf('"inputSchema":') > LARGE_SCHEMA_CHARS,
      )
      const names =
        large
          .slice(0, 10)
          .map(([name]) => name)
          .join(', ') + (large.length > 10 ? ' and more' : '')
      const message = `has tools with schemas above 4 KB, whose field descriptions Codex does not pass to the model: ${names}. Put what matters into the description of the operation`
      if (large.length > 0) notes.push({ path: '', message })
      return []
    },
  selectFromDocument(text, options) {
    const tools = toolsSchema.optional().safeParse(getOwnMember(options, 'tools'))
    return tools.success ? selectedDocument(text, tools.data) : null
  },
}

export type McpFromOpenapiOptions = z.infer<typeof schema>
