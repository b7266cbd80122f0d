import { z } from 'zod'
import { parseValueTemplate, secretsIn } from '#shared/text/value-template.ts'

const HEADER_TEMPLATE_CHARS_MAX = 4_096

/** A single-line string with variables, such as `for {{client.address}}`. */
export const valueTemplateSchema = z
  .string()
  .max(HEADER_TEMPLATE_CHARS_MAX)
  .regex(/^[^\r\n\0]*$/, 'must be one line')
  .superRefine((text, context) => {
    const parsed = parseValueTemplate(text)
    if (!parsed.ok) context.addIssue({ code: 'custom', message: parsed.reason })
  })

/** The same without Secrets, for strings that are visible to parties other than the target. */
export const openTemplateSchema = valueTemplateSchema.refine(
  (text) => secretsIn(text).length === 0,
  { message: 'contains a Secret, which is allowed only in requests' },
)
