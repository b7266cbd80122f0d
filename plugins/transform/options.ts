import { z } from 'zod'
import { bodyOptions } from 'raftway/schemas'
import { parseBodyTemplate } from './template/parse.ts'
import { CONTENT_TYPE_DEFAULT, outputFormat } from './output-format.ts'

/** Length of a `transform` template. @limit Other plugins */
const BODY_TEMPLATE_CHARS_MAX = 64 * 1_024

const bodySchema = z
  .strictObject({
    template: z
      .string()
      .min(1)
      .max(BODY_TEMPLATE_CHARS_MAX)
      .describe(
        'The new body. {{.name}} is a field of the old one, {{range .items}} … {{end}} a loop, {{if .name}} … {{else}} … {{end}} a condition. ' +
          'The guide "Change what passes" describes the rest. Values are escaped for `contentType`.',
      ),
    contentType: z
      .string()
      .max(256)
      .regex(/^[\w!#$&^.+-]+\/[\w!#$&^.+-]+(?:;[ -~]*)?$/, 'must be a content type')
      .optional()
      .describe('Content type of the new body. Default application/json.'),
  })
  .superRefine(({ template, contentType = CONTENT_TYPE_DEFAULT }, context) => {
    const parsed = parseBodyTemplate(template, outputFormat(contentType))
    if (!parsed.ok) context.addIssue({ code: 'custom', path: ['template'], message: parsed.reason })
  })

/** The options of the plugin. */
export const schema = z.strictObject({
  request: bodySchema
    .optional()
    .describe(
      'Changes request bodies that are JSON, XML or forms. Others are forwarded unchanged.',
    ),
  response: bodySchema
    .optional()
    .describe('The same for responses of the target with a status of 200 to 299.'),
  ...bodyOptions,
})

/** Options for the reference page and the console. */
export const example: z.input<typeof schema> = {
  response: {
    template:
      '{"orders": [{{range $i, $order := .orders.order}}{{if $i}}, {{end}}{{$order.id}}{{end}}]}',
    contentType: 'application/json',
  },
}

export type BodyOptions = NonNullable<z.infer<typeof schema>['request']>
