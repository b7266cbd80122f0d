import type { Definition } from '#shared/definitions/kinds.ts'
import { APP } from '#shared/definitions/upstreams/application.ts'
import { namedTargets, type NamedTarget } from './named-targets.ts'
import { isInScope } from '#shared/definitions/token-scope.ts'
import { compileTargets, parseDestination } from '#shared/definitions/destinations.ts'
import { placesOfCalls } from '#shared/routing/compile/api-calls.ts'
import type { CompileIssue } from '#shared/routing/types.ts'
import type { StoredChange, WriteRequest } from '../../ports.ts'
import { serializeContent } from '../expand.ts'
import type { Overlay } from '../overlay.ts'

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
      if (name === APP)
        return targets === undefined || targets.includes(APP)
          ? null
          : `uses the application of a sidecar, but "${APP}" is not among ${NOT_LISTED}: ${REMEDY}`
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
  const issues: CompileIssue[] = []
  for (const change of changes) {
    yield
    const changed = changedBy(change)
    if (changed === null) continue
    // With a scope, a token can call only its own APIs.
    const borrowed =
      scope === undefined ? listBorrowedPeers(changed, change.before?.value, config) : []
    for (const target of [...namedTargets(changed), ...borrowed]) {
      const message = faultOf(target)
      if (message !== null)
        issues.push({ kind: change.kind, name: change.name, path: target.path, message })
    }
  }
  return issues
}

/** The peers behind the internal APIs that an API newly calls. They would be called with the identity of its gateways. */
function listBorrowedPeers(
  after: Definition,
  before: Definition | undefined,
  config: Pick<Overlay, 'get'>,
): NamedTarget[] {
  const callsOf = (each?: Definition) => placesOfCalls(each?.kind === 'Api' ? each.spec : undefined)
  const seen = new Set(callsOf(before).map(({ api }) => api))
  const listTargets = (name: string): readonly NamedTarget[] => {
    const api = config.get('Api', name)
    if (api === undefined || seen.has(name)) return []
    seen.add(name)
    const own = namedTargets(api).flatMap((target) => {
      const upstream = target.type === 'upstream' ? config.get('Upstream', target.name) : undefined
      return upstream === undefined ? target : namedTargets(upstream)
    })
    return [...own, ...callsOf(api).flatMap((call) => listTargets(call.api))]
  }
  return callsOf(after).flatMap(({ api, path }) =>
    listTargets(api).flatMap((target) => (target.type === 'peer' ? { ...target, path } : [])),
  )
}

/** The new definition, or null if it is deleted or stays the same. */
function changedBy({ before, after }: StoredChange): Definition | null {
  if (after === null) return null
  return before !== null && serializeContent(before.value) === serializeContent(after.value)
    ? null
    : after.value
}
