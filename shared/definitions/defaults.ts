import { z } from 'zod'
import { DEFAULT_CURRENCY } from '../schemas/model-counts.ts'
import { pluginsSchema } from '../registry/schema.ts'
import { apiErrorsSchema } from './api-errors.ts'
import { rolloutRuleSchema } from './rollout.ts'
import { lazy } from '../base/lazy.ts'

/** The spec of Defaults: settings that apply to every API unless it overrides them. */
export const defaultsSpecSchema = lazy(() =>
  z.strictObject({
    plugins: pluginsSchema()
      .optional()
      .describe(
        'Plugins by name, for every API except `internal` ones. An API or a route can replace a plugin, or disable it with false. `headers` and ' +
          '`roles` are merged with theirs.',
      ),
    errors: apiErrorsSchema
      .optional()
      .describe(
        'How errors of the gateway look to clients of APIs without `errors`, and to those whose request matches no API.',
      ),
    rollout: rolloutRuleSchema
      .optional()
      .describe(
        'Turns every write that affects gateways into a rollout. Only an admin may set, change or remove it.',
      ),
    currency: z
      .string()
      .regex(/^\p{L}{1,16}$/u, 'must be up to 16 letters, such as EUR or credits')
      .optional()
      .describe(
        `The unit in which prices and budgets are written, such as EUR or credits. It labels amounts, and converts none. Default ${DEFAULT_CURRENCY}.`,
      ),
  }),
)

export type DefaultsSpec = z.infer<ReturnType<typeof defaultsSpecSchema>>
