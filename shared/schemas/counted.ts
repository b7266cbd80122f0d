import { z } from 'zod'
import { hasFractions, toParts } from './model-counts.ts'
import { FRACTIONAL_LIMIT_MAX, MODEL_NAME_CHARS_MAX } from '../base/bounds.ts'

/** Model names in one list: `models` or `prices` of the plugin, or `models` of a limit or quota. @limit Other plugins */
export const MODELS_MAX = 1_000

/** The name of a model, as clients or providers write it. */
export const modelNameSchema = z.string().min(1).max(MODEL_NAME_CHARS_MAX)

/** The fields of limits and quotas that select what they count. */
export const COUNTED_FIELDS = {
  count: z
    .enum(['requests', 'tokens', 'input-tokens', 'output-tokens', 'cost', 'query-cost'])
    .optional()
    .describe(
      'What `limit` counts. Default requests. Tokens count on routes with the plugin `model`: a call passes while a token is ' +
        'left, and its usage is counted when it ends. So does `cost`, in the unit of that plugin’s `prices`, and only it allows fractions. `query-cost` counts on routes with a plugin that calculates the cost of queries: a query passes if its whole cost is left.',
    ),
  models: z
    .array(modelNameSchema)
    .min(1)
    .max(MODELS_MAX)
    .optional()
    .describe(
      'Applies only to calls of these models, by the names that clients send. They count together. Omitted: to all requests.',
    ),
}

/** Returns why an amount is not valid in a unit, or null. */
export function findAmountIssue(amount: number, count: CountedUnit['count']): string | null {
  if (!hasFractions(count))
    return Number.isInteger(amount) ? null : `must be a whole number of ${count ?? 'requests'}`
  if (amount > 0 && toParts(amount, count) === 0) return 'must be at least 0.000000001'
  return amount > FRACTIONAL_LIMIT_MAX
    ? `must be at most ${FRACTIONAL_LIMIT_MAX} (FRACTIONAL_LIMIT_MAX): use a larger unit for prices and limits, such as thousands`
    : null
}

/** What a limit or quota counts. */
export type CountedUnit = z.infer<z.ZodObject<typeof COUNTED_FIELDS>>
