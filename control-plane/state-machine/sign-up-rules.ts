// Rules for the definitions that make the leader create Consumers for strangers.
import { definitionKey } from '../../shared/changes.ts'
import type { DefinitionInput, Kind } from '../../shared/definitions/kinds.ts'
import { adoptionsIn } from '../../shared/plugins/adopted-keys.ts'
import { offeredPlans } from '../../shared/plugins/creates-consumers.ts'
import type { CompileIssue } from '../../shared/routing/types.ts'
import type { StoredChange } from '../ports.ts'
import type { Overlay } from './overlay.ts'

const REMEDY = 'add `access: [{api: NAME}]` to the Plan'

/**
 * Issues of a write after which an API would offer a Plan without `access`, which allows every API. Staged versions count too, because
 * canaries serve them. `config` has the definitions from before the changes. Yields after each API.
 */
export function* offeredPlanIssues(
  changes: readonly StoredChange[],
  config: Pick<Overlay, 'get' | 'listOf'>,
): Generator<undefined, readonly CompileIssue[]> {
  const changed = changes.filter(({ kind }) => kind === 'Api' || kind === 'Plan')
  if (changed.length === 0) return []
  const written = new Map(
    changes.map(({ kind, name, after }) => [definitionKey(kind, name), after] as const),
  )
  const isWritten = ({ kind, name }: { kind: Kind; name: string }): boolean =>
    written.has(definitionKey(kind, name))
  const staged = config.listOf('StagedChange').flatMap((each) =>
    each.kind === 'StagedChange' && each.spec.op === 'put' && !isWritten(each)
      ? [each.spec.definition as DefinitionInput] // It was validated when its rollout started.
      : [],
  )
  const puts = changed.flatMap(({ after }) => after?.value ?? [])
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
  return issues
}

function allowsAll(definition: DefinitionInput | undefined): boolean {
  return definition?.kind === 'Plan' && definition.spec.access === undefined
}

/**
 * Issues of a write by a caller who is not an admin. Gateways create Consumers with the Plans of `adopt` and the labels of its API, so
 * such a caller may keep or remove `adopt`, but not change what it grants, or to which groups.
 */
export function adoptionIssues(changes: readonly StoredChange[]): readonly CompileIssue[] {
  const message =
    'adopts keys, and only an admin may add or change `adopt`, or change the labels or groups of an API that has it: ' +
    'use the token of an admin, or remove `adopt`'
  return changes.flatMap(({ kind, name, before, after }) => {
    if (kind !== 'Api' && kind !== 'Defaults') return []
    const isGranted = (grant: string): boolean => grantsOf(before?.value).includes(grant)
    return grantsOf(after?.value).every(isGranted) ? [] : [{ kind, name, path: '', message }]
  })
}

/** Definitions are canonical, so equal settings give equal text. */
function grantsOf(definition: DefinitionInput | undefined): readonly string[] {
  if (definition === undefined) return []
  const ofApi = definition.kind === 'Api' ? [definition.labels, definition.spec.groups] : null
  return adoptionsIn(definition).map((each) => JSON.stringify([each, ofApi]))
}
