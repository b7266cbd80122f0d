import { z } from 'zod'
import { pluginsSchema } from '../plugins/schema.ts'
import { apiErrorsSchema } from './api-errors.ts'

/** The spec of Defaults: settings that apply to every API unless it overrides them. */
export const defaultsSpecSchema = z.strictObject({
  plugins: pluginsSchema
    .optional()
    .describe(
      'Plugins by name, for every Api but `internal` ones. An Api or a route can replace a plugin, or switch it off with false. `headers` and ' +
        '`roles` add to theirs.',
    ),
  errors: apiErrorsSchema
    .optional()
    .describe(
      'How errors of the gateway look to clients of Apis without `errors`, and to those whose request matches no Api.',
    ),
})

export type DefaultsSpec = z.infer<typeof defaultsSpecSchema>
