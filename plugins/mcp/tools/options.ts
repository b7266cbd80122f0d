import { z } from 'zod'
import { nameSchema, rateLimitsSchema, ROLES_MAX, roleSchema } from 'raftway/schemas'

/** Tool names in one list of `mcp-tools`. @limit Other plugins */
const MCP_TOOLS_MAX = 1_000
const MCP_TOOL_RULES_MAX = 100
const MCP_TOOL_CHARS_MAX = 256

const toolsSchema = z
  .array(
    z
      .string()
      .min(1)
      .max(MCP_TOOL_CHARS_MAX)
      .regex(/^[^*]*\*?$/, 'must have `*` at its end only'),
  )
  .min(1)
  .max(MCP_TOOLS_MAX)
  .describe('Names of tools, as the server spells them. `orders_*`: all that begin with `orders_`.')

const ruleSchema = z.strictObject({
  tools: toolsSchema,
  consumers: z.array(nameSchema).min(1).max(MCP_TOOLS_MAX).optional(),
  roles: z.array(roleSchema).min(1).max(ROLES_MAX).optional(),
  plans: z.array(nameSchema).min(1).max(MCP_TOOLS_MAX).optional(),
})

/** The options of the plugin. */
export const schema = z.strictObject({
  allow: z
    .array(ruleSchema)
    .min(1)
    .max(MCP_TOOL_RULES_MAX)
    .describe(
      'Who may see and call which tools: callers that are in any of the lists `consumers`, `roles` and `plans`, or everyone if ' +
        'there is none. A tool that no rule allows is hidden, and cannot be called.',
    ),
  limits: z
    .array(z.strictObject({ tools: toolsSchema, limits: rateLimitsSchema }))
    .min(1)
    .max(MCP_TOOL_RULES_MAX)
    .optional()
    .describe(
      'How often tools may be called, in addition to `rate-limit`. Tools of one entry count together.',
    ),
})

/** Options for the reference page and the console. */
export const example: z.input<typeof schema> = {
  allow: [{ tools: ['search', 'read_*'] }, { tools: ['*'], roles: ['editor'] }],
  limits: [{ tools: ['search'], limits: [{ name: 'searches', limit: 60, window: '1m' }] }],
}

export type McpToolsOptions = z.infer<typeof schema>
