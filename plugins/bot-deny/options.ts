import { z } from 'zod'
import { enforceOption, REGEX_CHARS_MAX } from 'raftway/schemas'

/** Length of a text that a value of a request is compared with. */
const PATTERN_CHARS_MAX = 1_024

const USER_AGENT_PATTERNS_MAX = 1_000

const agentSchema = z.union([
  z.string().min(1).max(PATTERN_CHARS_MAX),
  z.strictObject({ regex: z.string().min(1).max(REGEX_CHARS_MAX) }),
])

const agentsSchema = z.array(agentSchema).min(1).max(USER_AGENT_PATTERNS_MAX)

/** Refuses clients by their User-Agent. */
export const schema = z.strictObject({
  deny: agentsSchema.describe(
    'Text that the User-Agent contains, in any letter case, or {regex} in RE2 syntax: `(?i)^curl/`.',
  ),
  allow: agentsSchema.optional().describe('These may call. Checked before `deny`.'),
  missing: z
    .enum(['allow', 'deny'])
    .optional()
    .describe('What to do with requests that have no User-Agent. Default allow.'),
  status: z.int().min(400).max(499).optional().describe('Default 403.'),
  ...enforceOption,
})

/** Options for the reference page and the console. */
export const example: z.input<typeof schema> = {
  deny: ['scrapy', { regex: '(?i)^python-requests/' }],
}

export type BotDenyOptions = z.infer<typeof schema>
export type UserAgentPattern = z.infer<typeof agentSchema>
