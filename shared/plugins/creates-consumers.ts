import type { DefinitionInput } from '../definitions/kinds.ts'
import { withRules } from './manifests.ts'

/** Whether a definition is an API with a plugin that makes the leader write Consumers. */
export function createsConsumers(definition: DefinitionInput | undefined): boolean {
  if (definition?.kind !== 'Api') return false
  return [definition.spec, ...definition.spec.routes].some(
    ({ plugins }) =>
      plugins !== undefined && withRules(plugins).some(({ rules }) => rules.createsConsumers),
  )
}

/** The Plans that strangers can get through the plugins of an API, with their paths in the definition. */
export function offeredPlans(
  definition: DefinitionInput,
): readonly { readonly path: string; readonly plan: string }[] {
  if (definition.kind !== 'Api') return []
  return [definition.spec, ...definition.spec.routes].flatMap(({ plugins }, at) =>
    withRules(plugins).flatMap(({ name, rules, options }) =>
      (rules.offeredPlans?.(options) ?? []).map(({ path, plan }) => ({
        path: `spec.${at === 0 ? '' : `routes.${at - 1}.`}plugins.${name}.${path}`,
        plan,
      })),
    ),
  )
}
