import { z } from 'zod'
import { ROLES_MAX, roleSchema } from 'raftway/schemas'

/** Groups of roles. A caller needs one role of each. */
const ROLE_GROUPS_MAX = 16

const rolesSchema = z.array(roleSchema).min(1).max(ROLES_MAX)

/** Roles that a client needs, from its Consumer and Plans together. */
export const schema = z
  .strictObject({
    all: rolesSchema.optional().describe('The caller needs all of these roles.'),
    any: z
      .union([rolesSchema, z.array(rolesSchema).min(1).max(ROLE_GROUPS_MAX)])
      .optional()
      .describe(
        'The caller needs one of these roles. With a list of lists: one role of each list.',
      ),
    mode: z
      .enum(['append', 'override'])
      .optional()
      .describe(
        'In a route. append (default): the roles of the API are also required. override: only these.',
      ),
  })
  .refine(({ all, any }) => all !== undefined || any !== undefined, {
    message: 'must have `all` or `any`; `roles: false` on a route requires none',
  })

/** Options for the reference page and the console. */
export const example: z.input<typeof schema> = { any: ['admin', 'support'] }

export type RolesOptions = z.infer<typeof schema>
