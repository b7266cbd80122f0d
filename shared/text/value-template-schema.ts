import { z } from 'zod'
import { parseValueTemplate, secretsIn } from './value-template.ts'

const HEADER_TEMPLATE_CHARS_MAX = 4_096

/** A text of one line with variables, such as `for {{client.address}}`. */
export const valueTemplateSchema = z
  .string()
  .max(HEADER_TEMPLATE_CHARS_MAX)
  .regex(/^[^\r\n\0]*$/, 'must be one line')
  .superRefine((text, context) => {
    const parsed = parseValueTemplate(text)
    if (!parsed.ok) context.addIssue({ code: 'custom', message: parsed.reason })
  })

/** The same for texts that others than the target may see: without Secrets. */
export const openTemplateSchema = valueTemplateSchema.refine(
  (text) => secretsIn(text).length === 0,
  { message: 'has a Secret, which only requests may have' },
)
