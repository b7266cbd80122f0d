import { z } from 'zod'
import { EDITED_HEADERS_MAX, isEditable } from 'raftway/http'
import { headerNameSchema, openTemplateSchema, valueTemplateSchema } from 'raftway/schemas'

const nameSchema = headerNameSchema.refine(isEditable, {
  message: 'is a header that only the gateway sets',
})

function editsSchema(value: typeof valueTemplateSchema) {
  const values = z
    .record(nameSchema, value)
    .refine((headers) => Object.keys(headers).length <= EDITED_HEADERS_MAX, {
      message: `at most ${EDITED_HEADERS_MAX} headers (EDITED_HEADERS_MAX)`,
    })
  return z.strictObject({
    set: values.optional().describe('Replaces all headers with this name.'),
    add: values.optional().describe('Added to any existing headers with this name.'),
    default: values.optional().describe('Set only if there is no header with this name.'),
    replace: values
      .optional()
      .describe('Replaces all headers with this name, only if there is one.'),
    remove: z
      .array(nameSchema)
      .max(EDITED_HEADERS_MAX)
      .optional()
      .describe('Not forwarded. Applied first.'),
  })
}

/** The options of the plugin. */
export const schema = z.strictObject({
  request: editsSchema(valueTemplateSchema)
    .optional()
    .describe(
      'Headers for the target. Values may contain {{client.address}}, {{consumer.name}}, {{consumer.labels.NAME}}, {{claims.NAME}}, ' +
        '{{claims}} (all of them, as JSON in base64url), {{header.NAME}}, {{query.NAME}}, {{path.NAME}}, {{request.id}}, ' +
        '{{request.method}}, {{request.scheme}}, {{request.host}} (without port), {{request.origin}} (scheme and host), {{request.path}}, {{request.uri}} (path and query) and {{secret.NAME}}. A header whose variables are all ' +
        'empty is not sent.',
    ),
  response: editsSchema(openTemplateSchema)
    .optional()
    .describe(
      'Headers for the client, including on responses from the gateway itself. No {{secret.NAME}}.',
    ),
  success: editsSchema(openTemplateSchema)
    .optional()
    .describe('Like `response`, but only for statuses below 400. Applied after `response`.'),
})

/** Options for the reference page and the console. */
export const example: z.input<typeof schema> = {
  request: {
    set: { Authorization: 'Bearer {{secret.orders}}', 'X-Caller': '{{consumer.name}}' },
  },
  response: { default: { 'Cache-Control': 'no-store' }, remove: ['Server'] },
}

export type HeadersOptions = z.infer<typeof schema>
export type HeaderEdits = NonNullable<HeadersOptions['request']>

/** The console's form for the most common options. */
export const form = {
  fields: [
    { name: 'request', type: 'header-rules', label: 'Request headers' },
    { name: 'response', type: 'header-rules', label: 'Response headers' },
  ],
} as const
