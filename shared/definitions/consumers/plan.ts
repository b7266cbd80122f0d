import { z } from 'zod'
import { DESCRIPTION_CHARS_MAX, PRIORITY_MAX, ROLES_MAX } from '../../base/bounds.ts'
import { accessRulesSchema } from '../../schemas/access-rule.ts'
import { roleSchema } from '../../schemas/common.ts'
import { quotasSchema } from '../../schemas/quota.ts'
import { rateLimitsSchema, replaceLimitsSchema } from '../../schemas/rate-limit.ts'

const SCOPE_CHARS_MAX = 256

/** The spec of a Plan: what its Consumers may do. */
export const planSpecSchema = z.strictObject({
  priority: z
    .int()
    .min(-PRIORITY_MAX)
    .max(PRIORITY_MAX)
    .optional()
    .describe(
      'If several Plans have a limit of the same name, the highest priority wins, then the first by name. Default 0.',
    ),
  access: accessRulesSchema
    .optional()
    .describe(
      'APIs and routes that Consumers with this Plan may call. The rules of all their Plans add up. Omitted: everything.',
    ),
  scope: z
    .string()
    .max(SCOPE_CHARS_MAX)
    .regex(
      /^[\x21\x23-\x5b\x5d-\x7e]+$/,
      'must be one scope of RFC 6749: visible ASCII without `"` and `\\`, such as orders:read',
    )
    .optional()
    .describe(
      'The name of the Plan in the OAuth tokens that this cluster issues. Omitted: its own name.',
    ),
  limits: rateLimitsSchema.optional().describe('How often Consumers with this Plan may call.'),
  replaceLimits: replaceLimitsSchema,
  quotas: quotasSchema
    .optional()
    .describe('How much Consumers with this Plan may use in a period.'),
  roles: z.array(roleSchema).max(ROLES_MAX).optional().describe('Added to those of the Consumer.'),
  description: z.string().max(DESCRIPTION_CHARS_MAX).optional().describe('A free-form note.'),
})

export type PlanSpec = z.infer<typeof planSpecSchema>
