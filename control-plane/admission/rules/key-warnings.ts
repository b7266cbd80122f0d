// A key works only where both its Consumer and one of its Plans are delivered. These warnings point out the likely mistakes.
import { definitionKey } from '#shared/definitions/changes.ts'
import type { Definition, DefinitionInput } from '#shared/definitions/kinds.ts'
import { groupsOutside, groupsText, shareGroup, unionOfGroups } from '#shared/base/groups.ts'
import { listPluginRules } from '#shared/registry/sections.ts'
import {
  allowedGroups,
  groupsLine,
  parseAudience,
  type Credential,
} from '#shared/routing/groups/credential-groups.ts'
import { servingGroups, plansAssignedBy } from '#shared/routing/groups/references.ts'
import { filterInSteps } from '#shared/base/steps.ts'
import type { Overlay } from '../overlay.ts'
import type { ProposedConfig } from '../proposed-config.ts'
import type { Warning } from '../rule.ts'

type Consumer = Extract<Definition, { kind: 'Consumer' }>
type Api = Extract<Definition, { kind: 'Api' }>

/** An import may write thousands of Consumers, which mostly resemble each other. */
const CONSUMERS_CHECKED_MAX = 100

/**
 * Warns about written Consumers, Plans and APIs whose groups keep a key from working where it is meant to. `authenticating` lists the
 * groups that authenticate clients before the write. Yields after each definition.
 */
export function* findKeyWarnings(
  config: ProposedConfig,
  consumers: Pick<Overlay, 'audiences'>,
  authenticating: readonly string[],
): Generator<undefined, readonly Warning[]> {
  const apis = config.edited.filter((each) => each.kind === 'Api')
  const written = config.edited.filter((each) => each.kind === 'Consumer')
  const keyed = yield* filterInSteps(apis, (api) => admitsOnlyConsumers(api, config))
  const groups = unionOfGroups([
    ...authenticating,
    ...keyed.flatMap((api) => servingGroups(api) ?? []),
  ])
  const warnings: Warning[] = []
  for (const consumer of written.slice(0, CONSUMERS_CHECKED_MAX)) {
    warnings.push(...warningsOfConsumer(consumer, groups, config))
    yield
  }
  const moved = new Set(apis.filter((api) => hasMoved(api, config)).map(({ name }) => name))
  const plans = moved.size > 0 ? config.listOf('Plan') : config.edited
  for (const plan of plans.filter((each) => each.kind === 'Plan')) {
    const names = (plan.spec.access ?? []).map(({ api }) => api)
    const affected = names.filter((name) => config.isEdited(plan) || moved.has(name))
    warnings.push(...unreachedApis(plan, affected, config))
    yield
  }
  for (const api of apis) {
    for (const plan of [...new Set(plansAssignedBy(api))].map((name) => config.after('Plan', name)))
      if (plan?.kind === 'Plan') warnings.push(...unreachedApis(plan, [api.name], config))
    yield
  }
  const unused = yield* filterInSteps(
    keyed,
    (api) => hasMoved(api, config) || !admitsOnlyConsumers(config.before('Api', api.name), config),
  )
  if (unused.length === 0) return warnings
  const audiences = [...consumers.audiences().keys()].map(parseAudience)
  const valid = unionOfGroups(
    [...audiences, ...written.map(({ spec }) => spec)].flatMap((each) =>
      allowedGroups(each, config.after),
    ),
  )
  return [...warnings, ...unused.flatMap((api) => warningsOfApi(api, valid))]
}

function warningsOfConsumer(
  consumer: Consumer,
  authenticating: readonly string[],
  config: ProposedConfig,
): readonly Warning[] {
  const { spec } = consumer
  if (spec.enabled === false) return []
  const plans = (spec.plans ?? [])
    .map((name) => config.after('Plan', name))
    .filter((each) => each?.kind === 'Plan')
  const ofKeys = (spec.credentials?.keys ?? []).flatMap(({ apis = [] }) => apis)
  const ofPlans = plans.flatMap((plan) => (plan.spec.access ?? []).map(({ api }) => api))
  const unreached = unreachedApis(consumer, [...ofKeys, ...ofPlans], config)
  if (unreached.length > 0) return unreached
  const allowed = allowedGroups(spec, config.after)
  const key = definitionKey('Consumer', consumer.name)
  const [first] = plans
  const withoutPlan = groupsOutside(allowed, allowedGroups({ plans: spec.plans }, config.after))
  if (first !== undefined && withoutPlan.length > 0) {
    const line = groupsLine(allowedGroups(first.spec, config.after), withoutPlan)
    const text = `${key} may call nothing in ${groupsText(withoutPlan)}, because none of its Plans is delivered there: set ${line} in the Plan "${first.name}"`
    return [{ subject: consumer, text }]
  }
  if (authenticating.length === 0 || shareGroup(allowed, authenticating)) return []
  const text = `${key} is valid only in ${groupsText(allowed)}, where no API authenticates clients: ${remedyFor(consumer, [], authenticating.slice(0, 5), config)}`
  return [{ subject: consumer, text }]
}

/** Warns about each of these APIs that is served in none of the groups that may receive the credential. */
export function unreachedApis(
  credential: Credential,
  names: readonly string[],
  config: ProposedConfig,
): Warning[] {
  const allowed = allowedGroups(credential.spec, config.after)
  return [...new Set(names)].flatMap((name) => {
    const api = config.after('Api', name)
    const groups = api && servingGroups(api)
    if (!groups || shareGroup(groups, allowed)) return []
    const text = `${definitionKey(credential.kind, credential.name)} cannot be used with the API "${name}", because it is not delivered to ${groupsText(groups)}: ${remedyFor(credential, allowed, groups, config)}`
    return { subject: credential, text }
  })
}

function remedyFor(
  { kind, spec }: Credential,
  kept: readonly string[],
  missing: readonly string[],
  config: ProposedConfig,
): string {
  const inherits = kind === 'Consumer' && spec.groups === undefined
  const plan = inherits ? spec.plans?.find((name) => config.after('Plan', name)) : undefined
  return `set ${groupsLine(kept, missing)} in ${plan === undefined ? 'its spec' : `its Plan "${plan}"`}`
}

/** `valid` lists the groups in which any Consumer is valid. A cluster without Consumers gets no warning. */
function warningsOfApi(api: Api, valid: readonly string[]): readonly Warning[] {
  const groups = servingGroups(api)
  if (groups === null || valid.length === 0 || shareGroup(groups, valid)) return []
  const text = `${definitionKey('Api', api.name)} accepts no key yet, because no Consumer is valid in ${groupsText(groups)}: set ${groupsLine([], groups)} in Consumers or their Plans`
  return [{ subject: api, text }]
}

function hasMoved(api: Api, config: ProposedConfig): boolean {
  const before = config.before('Api', api.name)
  return before === undefined || servingGroups(before)?.join() !== servingGroups(api)?.join()
}

function admitsOnlyConsumers(api: DefinitionInput | undefined, config: ProposedConfig): boolean {
  if (api?.kind !== 'Api') return false
  const defaults = config.after('Defaults', 'default')
  const inherited = {
    ...(defaults?.kind === 'Defaults' && defaults.spec.plugins),
    ...api.spec.plugins,
  }
  return [...new Set(api.spec.routes.map(({ plugins }) => plugins))].some((own) =>
    listPluginRules({ ...inherited, ...own }).some(({ rules, options }) =>
      rules.admitsOnlyConsumers?.(options),
    ),
  )
}
