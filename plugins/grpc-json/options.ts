import { z } from 'zod'
import { READ_BODY_BYTES_MAX } from 'raftway/content'
import type { DocumentRules } from 'raftway/define'
import { compileRules, findOverlaps } from './rules.ts'

/** Characters in `descriptors` of `grpc-json`, which is base64. That allows a file of 720 KiB. @limit Other plugins */
const DESCRIPTORS_CHARS_MAX = 960 * 1_024
/** Entries in `services` of `grpc-json`. @limit Other plugins */
const GRPC_SERVICES_MAX = 1_000

/** The options of the plugin. */
export const schema = z
  .strictObject({
    descriptors: z
      .string()
      .max(DESCRIPTORS_CHARS_MAX, {
        error: `is larger than 720 KiB: omit --include_source_info of protoc, or add --exclude-source-info to buf build`,
        abort: true,
      })
      .describe(
        'A FileDescriptorSet with all its imports, as base64. For the command line: {file: PATH}, the output of protoc or buf.',
      ),
    services: z
      .array(z.string().min(1).max(512))
      .min(1)
      .max(GRPC_SERVICES_MAX)
      .optional()
      .describe(
        'The full names of the services that REST clients may call, such as library.v1.Library. Default: all in `descriptors`.',
      ),
    dialect: z
      .enum(['grpc-gateway', 'grpc-gateway-v2', 'google'])
      .optional()
      .describe(
        "Adopts the habits of version 1 or 2 of grpc-gateway, or those that Google's generated REST clients expect. Default: none.",
      ),
    emitDefaults: z
      .boolean()
      .optional()
      .describe(
        'Responses contain the fields that have their default value, such as 0 or an empty list. Default false, except with the dialect grpc-gateway-v2.',
      ),
    bodyBytesMax: z
      .int()
      .min(1)
      .max(READ_BODY_BYTES_MAX)
      .optional()
      .describe(
        'The largest request body, and the largest message of a response. Larger ones get 413 BODY_TOO_LARGE and 502 RESPONSE_TOO_LARGE. Default 1 MiB.',
      ),
  })
  .superRefine((options, context) => {
    const rules = compileRules(options)
    for (const { path, message } of 'issues' in rules ? rules.issues : [])
      context.addIssue({ code: 'custom', path: [...path], message })
  })

/** Adds a note for rules that overlap. The schema reports everything else. */
export const documents: DocumentRules = {
  createDocumentCheck: () =>
    function* ({ options }, notes) {
      yield
      const { data } = z.object(schema.shape).safeParse(options)
      const rules = data && compileRules(data)
      if (rules !== undefined && 'byVerb' in rules)
        notes.push(...findOverlaps(rules).map((message) => ({ path: '', message })))
      return []
    },
}

/** Options for the reference page and the console. The service `library.v1.Library` has one method, for `GET /v1/books/{id}`. */
export const example: z.input<typeof schema> = {
  descriptors:
    'CqMBCg1saWJyYXJ5LnByb3RvEgpsaWJyYXJ5LnYxIiwKBEJvb2sSDgoCaWQYASABKANSAmlkEhQKBXRpdGxlGAIgASgJUgV0aXRsZTJQCgdMaWJyYXJ5EkUKB0dldEJvb2sSEC5saWJyYXJ5LnYxLkJvb2saEC5saWJyYXJ5LnYxLkJvb2siFoLT5JMCEBIOL3YxL2Jvb2tzL3tpZH1iBnByb3RvMw==',
}
