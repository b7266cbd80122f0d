import { z } from 'zod'
import { LABEL_CHARS_MAX } from '#shared/limits.ts'
import { declarePlugin } from '#shared/plugins/declare.ts'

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
const aclSchema = z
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

export const declaration = declarePlugin({
  name: 'acl',
  group: 'Access control',
  summary: 'Allows or refuses clients by the labels of their Consumer.',
  example: { allow: [{ label: 'team', values: ['orders'] }] },
  codes: ['ACCESS_DENIED'],
  options: aclSchema,
})

export type AclOptions = z.infer<typeof aclSchema>
export type AclRule = z.infer<typeof ruleSchema>
