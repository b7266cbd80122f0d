import { z } from 'zod'
import { PATH_CHARS_MAX, ROUTES_PER_API_MAX } from '../base/bounds.ts'
import { methodsSchema, nameSchema } from './common.ts'

/** Access rules of one Consumer or Plan. @limit Consumers and rate limits */
const ACCESS_RULES_MAX = 1_000

/** Selects requests by API, and optionally by route and method. */
const accessRuleSchema = z.strictObject({
  api: nameSchema,
  routes: z
    .array(z.string().min(1).max(PATH_CHARS_MAX))
    .min(1)
    .max(ROUTES_PER_API_MAX)
    .optional()
    .describe('The `path` of routes, as written in the API. Omitted: all routes.'),
  methods: methodsSchema.optional().describe('Omitted: every method.'),
})

export const accessRulesSchema = z.array(accessRuleSchema).min(1).max(ACCESS_RULES_MAX)

export type AccessRule = z.infer<typeof accessRuleSchema>
