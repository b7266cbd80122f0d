import type { Definition } from '#shared/definitions/kinds.ts'
import { namedTargets, type NamedTarget } from '#shared/definitions/named-targets.ts'
import { isInScope } from '#shared/definitions/token-scope.ts'
import { compileTargets, parseDestination } from '#shared/addresses/destinations.ts'
import { placesOfCalls } from '#shared/routing/compile/api-calls.ts'
import type { CompileIssue } from '#shared/routing/types.ts'
import type { StoredChange, WriteRequest } from '../ports.ts'
import { serializeContent } from './expand.ts'
import type { Overlay } from './overlay.ts'

const NOT_LISTED = 'the --targets of this token'
const REMEDY = 'have an admin add it to the token'

/**
 * Issues of a write by a token with `targets`: every destination of a changed definition must be listed. It may use an Upstream whose
 * targets are listed, and any Upstream in its scope, because an admin must have written one that it could not. Other limited tokens
 * may connect to anything but peers. `config` has the
 * definitions from before the changes. Yields after each change.
 */
export function* targetIssues(
  changes: readonly StoredChange[],
  { groups, scope, targets }: Pick<WriteRequest, 'groups' | 'scope' | 'targets'>,
  config: Pick<Overlay, 'get'>,
): Generator<undefined, readonly CompileIssue[]> {
  if ((targets ?? scope ?? groups) === undefined) return []
  const isListed = compileTargets(targets ?? [])
  /** Many routes may use the same Upstream, which may have a thousand targets. Those of this write are checked themselves. */
  const usable = new Map(
    changes.flatMap((each) =>
      each.kind === 'Upstream' && changedBy(each) ? [[each.name, true]] : [],
    ),
  )
  const mayUse = (name: string): boolean => {
    const upstream = config.get('Upstream', name)
    if (upstream === undefined || (scope !== undefined && isInScope(scope, upstream))) return true
    return namedTargets(upstream).every((each) => faultOf(each) === null)
  }
  const faultOf = (target: NamedTarget): string | null => {
    if (targets === undefined && (target.type === 'url' || target.type === 'discovered'))
      return null
    if (target.type === 'discovered')
      return `discovers targets that may be outside ${NOT_LISTED}: list them in \`targets\`, or have an admin write an Upstream for you`
    if (target.type === 'upstream') {
      const { name } = target
      if (!usable.has(name)) usable.set(name, mayUse(name))
      return usable.get(name)
        ? null
        : `uses the Upstream "${name}", which has a target outside ${NOT_LISTED}: use another one, or ${REMEDY}`
    }
    const destination = parseDestination(target.url)
    if (destination !== null && isListed(destination)) return null
    if (target.type === 'peer')
      return `calls ${destination?.host} with the identity of the gateway, but it is not among ${NOT_LISTED}: ${REMEDY}`
    const place =
      destination === null
        ? target.url
        : [destination.host, destination.port ?? []].flat().join(':')
    return `connects to ${place}, which is not among ${NOT_LISTED}: use another target, or ${REMEDY}`
  }
  /** An internal API that no group uses is open to the token, but would then call its peers from the token's gateways. */
  const faultOfCall = (name: string, seen = new Set<string>()): string | null => {
    const api = config.get('Api', name)
    if (api?.kind !== 'Api' || seen.has(name)) return null
    seen.add(name)
    const faults = [
      ...namedTargets(api).flatMap(peersOf).map(faultOf),
      ...placesOfCalls(api.spec).map((call) => faultOfCall(call.api, seen)),
    ]
    return faults.find((fault) => fault !== null) ?? null
  }
  const peersOf = (target: NamedTarget): readonly NamedTarget[] => {
    const upstream = target.type === 'upstream' ? config.get('Upstream', target.name) : undefined
    return (upstream === undefined ? [target] : namedTargets(upstream)).filter(
      ({ type }) => type === 'peer',
    )
  }
  const issues: CompileIssue[] = []
  for (const change of changes) {
    yield
    const changed = changedBy(change)
    for (const target of changed === null ? [] : namedTargets(changed)) {
      const message = faultOf(target)
      if (message !== null)
        issues.push({ kind: change.kind, name: change.name, path: target.path, message })
    }
    // With a scope, it can call only its own APIs.
    if (changed?.kind !== 'Api' || scope !== undefined) continue
    const before = change.before?.value
    const granted = placesOfCalls(before?.kind === 'Api' ? before.spec : undefined).map(
      ({ api }) => api,
    )
    for (const { api, path } of placesOfCalls(changed.spec)) {
      const fault = granted.includes(api) ? null : faultOfCall(api)
      if (fault !== null)
        issues.push({
          kind: 'Api',
          name: change.name,
          path,
          message: `uses the API "${api}", which ${fault}`,
        })
    }
  }
  return issues
}

/** The new definition, or null if it is deleted or stays the same. */
function changedBy({ before, after }: StoredChange): Definition | null {
  if (after === null) return null
  return before !== null && serializeContent(before.value) === serializeContent(after.value)
    ? null
    : after.value
}
