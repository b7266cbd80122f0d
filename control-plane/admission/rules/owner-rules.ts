import { lazy } from '#shared/base/lazy.ts'
import { definitionKey } from '#shared/definitions/changes.ts'
import { extensionKinds, owningApiOf, type Kind } from '#shared/definitions/kinds.ts'
import type { CompileIssue } from '#shared/routing/types.ts'
import type { StoredChange } from '../../ports/state.ts'
import type { Overlay } from '../overlay.ts'

const ownedKinds = lazy(() =>
  extensionKinds().flatMap(([kind, { belongsToApi }]) =>
    belongsToApi === true ? [kind as Kind] : [],
  ),
)

/**
 * Issues of a write that leaves a definition without the API that it belongs to. Another team could then create an API of that
 * name. `config` has the definitions from before the changes.
 */
export function ownerIssues(
  changes: readonly StoredChange[],
  config: Pick<Overlay, 'get' | 'listOf'>,
): readonly CompileIssue[] {
  const apis = new Map(
    changes.flatMap(({ kind, name, after }) => (kind === 'Api' ? [[name, after]] : [])),
  )
  const issues: CompileIssue[] = []
  const written = new Set<string>()
  for (const { kind, name, after } of changes) {
    if (!ownedKinds().includes(kind)) continue
    written.add(definitionKey(kind, name))
    const api = after === null ? null : owningApiOf(after.value)
    if (api === null || (apis.has(api) ? apis.get(api) : config.get('Api', api))) continue
    const message = `references the API "${api}", which does not exist: create it first, or in the same request`
    issues.push({ kind, name, path: 'spec.api', message })
  }
  if (!apis.values().some((after) => after === null)) return issues
  for (const each of ownedKinds().flatMap((kind) => config.listOf(kind))) {
    const api = owningApiOf(each) ?? ''
    if (apis.get(api) !== null || written.has(definitionKey(each.kind, each.name))) continue
    const message = `is still referenced by ${each.kind} "${each.name}": delete that first, or in the same request`
    issues.push({ kind: 'Api', name: api, path: '', message })
  }
  return issues
}
