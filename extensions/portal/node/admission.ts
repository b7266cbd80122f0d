// The rules on writes that follow from the fact that anyone can sign up at a portal.
import { stagedDefinition, type Overlay } from '#control-plane/admission/overlay.ts'
import type { AdmissionRule } from '#control-plane/admission/rule.ts'
import type { StoredChange } from '#control-plane/ports.ts'
import { definitionKey } from '#shared/definitions/changes.ts'
import type { DefinitionInput, Kind } from '#shared/definitions/kinds.ts'
import { MANAGED_BY_LABEL } from '#shared/definitions/managed-by.ts'
import { parseAudience } from '#shared/routing/groups/audience.ts'
import type { CompileIssue } from '#shared/routing/types.ts'
import { listOffers } from '../settings.ts'

const REMEDY = 'add `access: [{api: NAME}]` to the Plan'

/** The Plans of a portal never open every API. */
export const SIGN_UP_RULE: AdmissionRule = {
  validate: ({ changes, stored }) => offeredPlanIssues(changes, stored),
}

/**
 * Issues of a write after which an API would offer a Plan without `access`, which allows every API, or that takes `access` from a Plan
 * that strangers have. Staged versions count too, because canaries serve them.
 * `config` has the definitions from before the changes. Yields after each API.
 */
function* offeredPlanIssues(
  changes: readonly StoredChange[],
  config: Pick<Overlay, 'get' | 'listOf' | 'listStaged' | 'audiences' | 'consumersIn'>,
): Generator<undefined, readonly CompileIssue[]> {
  const puts = changes.flatMap(({ kind, after }): readonly DefinitionInput[] => {
    if (after === null) return []
    if (kind === 'Api' || kind === 'Plan') return [after.value]
    // Until a rollout is promoted, strangers still get the Plans that the stable side offers.
    return kind === 'StagedChange' ? stagedDefinition(after.value).filter(allowsAll) : []
  })
  if (puts.length === 0) return []
  const written = new Map(
    changes.map(({ kind, name, after }) => [definitionKey(kind, name), after] as const),
  )
  const isWritten = ({ kind, name }: { kind: Kind; name: string }): boolean =>
    written.has(definitionKey(kind, name))
  const staged = config.listStaged().filter((each) => !isWritten(each))
  const opened = new Set(puts.filter(allowsAll).map(({ name }) => name))
  const isOpen = (name: string): boolean =>
    (isWritten({ kind: 'Plan', name }) ? opened.has(name) : allowsAll(config.get('Plan', name))) ||
    staged.some((each) => each.name === name && allowsAll(each))
  const issues: CompileIssue[] = []
  for (const api of puts) {
    yield
    for (const { path, plan } of offeredPlans(api).filter((each) => isOpen(each.plan))) {
      const message = `offers the Plan "${plan}", which has no \`access\`, so its keys would open every API: ${REMEDY}`
      issues.push({ kind: 'Api', name: api.name, path, message })
    }
  }
  if (opened.size === 0) return issues
  for (const api of [...config.listOf('Api').filter((each) => !isWritten(each)), ...staged]) {
    yield
    for (const { plan } of offeredPlans(api).filter((each) => opened.has(each.plan))) {
      const message = `is required, because the API "${api.name}" offers this Plan to the public, whose keys would open every API: ${REMEDY}`
      issues.push({ kind: 'Plan', name: plan, path: 'spec.access', message })
    }
  }
  return issues.length > 0 ? issues : yield* heldPlanIssues(changes, config)
}

/** Consumers keep a Plan that is no longer offered, even if it is deleted and created again. Yields after each Consumer. */
function* heldPlanIssues(
  changes: readonly StoredChange[],
  config: Pick<Overlay, 'audiences' | 'consumersIn'>,
): Generator<undefined, readonly CompileIssue[]> {
  const opened = changes.filter(
    ({ kind, before, after }) =>
      kind === 'Plan' && allowsAll(after?.value) && !allowsAll(before?.value),
  )
  if (opened.length === 0) return []
  // The caller decides about the Plans of the Consumers in this write.
  const written = new Set(changes.flatMap(({ kind, name }) => (kind === 'Consumer' ? name : [])))
  const holders = config
    .audiences()
    .keys()
    .filter((key) => opened.some(({ name }) => parseAudience(key).spec.plans?.includes(name)))
    .flatMap((key) => config.consumersIn(key))
  for (const consumer of holders) {
    yield
    if (consumer.kind !== 'Consumer' || written.has(consumer.name)) continue
    if (consumer.labels?.[MANAGED_BY_LABEL] !== 'portal') continue
    const held = opened.find(({ name }) => consumer.spec.plans?.includes(name))
    if (held === undefined) continue
    const message = `is required, because the Consumer "${consumer.name}" has this Plan and signed up in public, so its keys would open every API: ${REMEDY}, or first move such Consumers to another Plan`
    return [{ kind: 'Plan', name: held.name, path: 'spec.access', message }]
  }
  return []
}

function allowsAll(definition: DefinitionInput | undefined): boolean {
  return definition?.kind === 'Plan' && definition.spec.access === undefined
}

/** The Plans that visitors can get, with their paths in the API. Hidden Plans are left out, because only operators assign them. */
function offeredPlans(api: DefinitionInput) {
  return listPortalOptions(api).flatMap(({ path, options }) =>
    listOffers(options).flatMap(({ name, access }, at) =>
      access === 'hidden' ? [] : { path: `${path}.plans.${at}`, plan: name },
    ),
  )
}

/** The options of `portal` in an API and in its routes, with their paths. */
function listPortalOptions({ kind, spec }: DefinitionInput) {
  if (kind !== 'Api') return []
  return [spec, ...spec.routes].flatMap(({ plugins }, at) => {
    const options = plugins?.portal
    const place = at === 0 ? 'spec' : `spec.routes.${at - 1}`
    return options ? { path: `${place}.plugins.portal`, options } : []
  })
}
