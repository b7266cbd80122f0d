import { catalog } from '../registry/catalog.ts'
import type { DefinitionInput } from './kinds.ts'
import { findReferences, listPluginRules } from '../registry/sections.ts'

/** Whether a definition has a plugin that makes the leader or the gateways create Consumers. */
export function createsConsumers(definition: DefinitionInput): boolean {
  return makesLeaderCreateConsumers(definition) || findConsumerGrants(definition).length > 0
}

/** Whether a definition is an API with a plugin that makes the leader create Consumers. */
export function makesLeaderCreateConsumers(definition: DefinitionInput | undefined): boolean {
  if (definition?.kind !== 'Api') return false
  return [definition.spec, ...definition.spec.routes].some(({ plugins }) =>
    listPluginRules(plugins).some(({ rules }) => rules.createsConsumers?.by === 'leader'),
  )
}

/** The Plans that strangers can get through the plugins of an API, with their paths in the definition. */
export function offeredPlans(
  definition: DefinitionInput,
): readonly { readonly path: string; readonly plan: string }[] {
  if (definition.kind !== 'Api') return []
  return [definition.spec, ...definition.spec.routes].flatMap(({ plugins }, at) =>
    listPluginRules(plugins).flatMap(({ name, options }) => {
      const base = `spec.${at === 0 ? '' : `routes.${at - 1}.`}plugins.${name}`
      return (findReferences(name, options).plans ?? []).flatMap(({ plan, offeredAt }) =>
        offeredAt === undefined ? [] : { path: `${base}.${offeredAt}`, plan },
      )
    }),
  )
}

/** What the plugins of an API or of Defaults grant to the Consumers that gateways create: see `createsConsumers` of a manifest. */
export function findConsumerGrants({ kind, spec }: DefinitionInput): readonly {
  readonly plugin: string
  readonly grant: object
  readonly adminOnlyMessage: string
}[] {
  if (kind !== 'Api' && kind !== 'Defaults') return []
  return (kind === 'Api' ? [spec, ...spec.routes] : [spec])
    .flatMap(({ plugins }) => (plugins === undefined ? [] : listPluginRules(plugins)))
    .flatMap(({ name, rules: { createsConsumers: rule }, options }) => {
      if (rule?.by !== 'gateways') return []
      const grant = rule.grant(options)
      return grant ? { plugin: name, grant, adminOnlyMessage: rule.adminOnlyMessage } : []
    })
}

/** Whether a Consumer with this name was created by a gateway. */
export function isCreatedByGateway(consumer: string): boolean {
  return catalog()
    .rules.values()
    .some(
      ({ createsConsumers: rule }) =>
        rule?.by === 'gateways' && consumer.startsWith(rule.namePrefix),
    )
}
