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
