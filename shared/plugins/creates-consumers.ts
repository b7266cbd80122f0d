import { catalog } from './catalog.ts'
import type { DefinitionInput } from '../definitions/kinds.ts'
import { listPluginRules } from './sections.ts'

/** Whether a definition is an API with a plugin that makes the leader write Consumers. */
export function createsConsumers(definition: DefinitionInput | undefined): boolean {
  if (definition?.kind !== 'Api') return false
  return [definition.spec, ...definition.spec.routes].some(
    ({ plugins }) =>
      plugins !== undefined && listPluginRules(plugins).some(({ rules }) => rules.createsConsumers),
  )
}

/** The Plans that strangers can get through the plugins of an API, with their paths in the definition. */
export function offeredPlans(
  definition: DefinitionInput,
): readonly { readonly path: string; readonly plan: string }[] {
  if (definition.kind !== 'Api') return []
  return [definition.spec, ...definition.spec.routes].flatMap(({ plugins }, at) =>
    listPluginRules(plugins).flatMap(({ name, rules, options }) =>
      (rules.offeredPlans?.(options) ?? []).map(({ path, plan }) => ({
        path: `spec.${at === 0 ? '' : `routes.${at - 1}.`}plugins.${name}.${path}`,
        plan,
      })),
    ),
  )
}

/** What the plugins of an API or of Defaults grant to the Consumers that gateways create: see `gatewayConsumers` of a manifest. */
export function findConsumerGrants({ kind, spec }: DefinitionInput): readonly {
  readonly plugin: string
  readonly grant: object
  readonly adminOnlyMessage: string
}[] {
  if (kind !== 'Api' && kind !== 'Defaults') return []
  return (kind === 'Api' ? [spec, ...spec.routes] : [spec])
    .flatMap(({ plugins }) => (plugins === undefined ? [] : listPluginRules(plugins)))
    .flatMap(({ name, rules: { gatewayConsumers: rule }, options }) => {
      const grant = rule?.grant(options) ?? null
      return rule && grant ? { plugin: name, grant, adminOnlyMessage: rule.adminOnlyMessage } : []
    })
}

/** Whether a Consumer with this name was created by a gateway. */
export function isCreatedByGateway(consumer: string): boolean {
  return catalog()
    .rules.values()
    .some(
      ({ gatewayConsumers: rule }) => rule !== undefined && consumer.startsWith(rule.namePrefix),
    )
}
