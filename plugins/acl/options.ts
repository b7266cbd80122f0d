import { z } from 'zod'
import { LABEL_CHARS_MAX } from 'raftway/schemas'

const ACL_RULES_MAX = 100
const ACL_VALUES_MAX = 1_000

const ruleSchema = z.strictObject({
  label: z.string().min(1).max(LABEL_CHARS_MAX),
  values: z
    .array(z.string().max(LABEL_CHARS_MAX))
    .min(1)
    .max(ACL_VALUES_MAX)
    .optional()
    .describe('The label must have one of these values. Omitted: any value.'),
})

const rulesSchema = z.array(ruleSchema).min(1).max(ACL_RULES_MAX)

/** Access by the labels of a client's Consumer. */
export const schema = z
  .strictObject({
    allow: rulesSchema
      .optional()
      .describe(
        'Only Consumers that match one of these rules may call. Omitted: all that `deny` does not reject.',
      ),
    deny: rulesSchema
      .optional()
      .describe('Consumers that match one of these rules may not call. Checked before `allow`.'),
  })
  .refine(({ allow, deny }) => allow !== undefined || deny !== undefined, {
    message: 'must have `allow` or `deny`',
  })

/** Options for the reference page and the console. */
export const example: z.input<typeof schema> = { allow: [{ label: 'team', values: ['orders'] }] }

export type AclOptions = z.infer<typeof schema>
export type AclRule = z.infer<typeof ruleSchema>
