import { z } from 'zod'
import { sizeOfJson } from '#sdk/content/json-size.ts'
import { readRoot } from '#sdk/openapi/document.ts'
import { runToEnd } from '#shared/base/steps.ts'
import { nameSchema, remoteUrlSchema } from '#shared/schemas/common.ts'
import { headerNameSchema } from '#shared/schemas/key-source.ts'

/** Arrays and objects in the OpenAPI document of a Publication. @limit Developer portal */
const SHOWN_OPENAPI_LISTS_MAX = 400_000

/** The spec of a Publication. Everything in it is public, except the `servers` of the document. */
export const publicationSchema = z.strictObject({
  api: nameSchema.describe('The API. It must belong to the same team.'),
  title: z.string().min(1).max(200).describe('The name of the API in the catalog.'),
  summary: z.string().max(1_000).optional().describe('One or two sentences, as plain text.'),
  url: remoteUrlSchema
    // The origin becomes part of a content security policy.
    .regex(
      /^https?:\/\/[\w.-]+(:\d+)?(\/[^?\s]*)?$/,
      'must be a URL such as https://api.example.com/v1, with a host name and without a query',
    )
    .optional()
    .describe(
      'The public base URL, to which the paths of the document are appended. Default: derived from the hosts and routes of the ' +
        'API. Set it if the gateways of the portal do not serve the API.',
    ),
  keyHeader: z
    .union([headerNameSchema, z.literal(false)])
    .optional()
    .describe(
      'The header in which the reference and the sample commands send the key. false: the security schemes of the document apply. Default: as in ' +
        '`key-auth` of the API, or X-Api-Key if the gateways of the portal do not serve the API.',
    ),
  openapi: z
    .string()
    .superRefine((text, context) => {
      for (const message of checkDocument(text)) context.addIssue({ code: 'custom', message })
    })
    .meta({ contentMediaType: 'application/yaml' })
    .optional()
    .describe(
      'An OpenAPI 3 document for the reference page, as JSON or YAML. In a file, write `{file: PATH}`. It keeps its descriptions. ' +
        'The public address replaces its `servers`.',
    ),
})

export type PublicationSpec = z.infer<typeof publicationSchema>

declare module '#shared/registry/kind-spec.ts' {
  interface Specs {
    Publication: z.infer<typeof publicationSchema>
  }
}

/** Checks only the syntax and the version of an OpenAPI document. That is enough for one that is shown to people, and routes no requests. */
function checkDocument(text: string): readonly string[] {
  if (sizeOfJson(Buffer.from(text)).lists > SHOWN_OPENAPI_LISTS_MAX)
    return [`has more than ${SHOWN_OPENAPI_LISTS_MAX} lists and objects (SHOWN_OPENAPI_LISTS_MAX)`]
  const read = runToEnd(readRoot(text))
  if (read.ok) return []
  return read.issues.map(({ path, message }) => (path === '' ? message : `${path}: ${message}`))
}
