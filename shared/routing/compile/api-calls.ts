import { definitionKey } from '../../definitions/changes.ts'
import type { ApiSpec } from '../../definitions/api.ts'
import { API_CALLS_MAX, ISSUES_MAX, SUGGESTION_NAMES_MAX } from '../../base/bounds.ts'
import { suggest } from '../../text/suggest.ts'
import { iterateValues } from '../hash-map.ts'
import type { CompileIssue, RoutingChange } from '../types.ts'
import { findApi, listApiCallers, type RoutingTable } from './draft.ts'
import { listUpstreamLocations } from '../../definitions/upstreams/upstream-locations.ts'

type Changes = ReadonlyMap<string, RoutingChange>

/**
 * Reports calls between APIs that the changes make impossible: the called API is missing or not internal, the calls form a cycle, or a
 * request would exceed API_CALLS_MAX calls.
 */
export function issuesOfCalls(table: RoutingTable, latest: Changes): readonly CompileIssue[] {
  const issues: CompileIssue[] = []
  if (table.users === null) return issues
  for (const change of latest.values()) {
    if (issues.length >= ISSUES_MAX) break
    const { kind, name } = change.op === 'put' ? change.definition : change
    if (kind !== 'Api') continue
    const callers = listApiCallers(table, name)
    const calls = findApi(table, name)?.calls ?? []
    if (calls.length + callers.length === 0) continue
    issues.push(...issuesOfApi(table, name))
    for (const caller of callers) {
      if (!latest.has(definitionKey('Api', caller))) issues.push(...impossibleCalls(table, caller))
    }
  }
  return issues
}

function issuesOfApi(table: RoutingTable, name: string): readonly CompileIssue[] {
  const impossible = impossibleCalls(table, name)
  if (impossible.length > 0) return impossible
  const below = callsFrom(name, (api) => findApi(table, api)?.calls ?? [])
  const above = callsFrom(name, (api) => listApiCallers(table, api))
  if (below + above <= API_CALLS_MAX) return []
  const message =
    below === Infinity
      ? 'leads back to this API, so requests would loop forever'
      : `makes a chain of more than ${API_CALLS_MAX} calls from API to API (API_CALLS_MAX)`
  const path = placesOfCalls(findApi(table, name)?.definition.spec)[0]?.path ?? 'spec.internal'
  return [{ kind: 'Api', name, path, message }]
}

/** The length of the longest call chain that starts at an API. Infinity if the chain is a cycle. */
function callsFrom(name: string, next: (api: string) => readonly string[]): number {
  let reached: ReadonlySet<string> = new Set([name])
  for (let length = 0; length <= API_CALLS_MAX; length++) {
    reached = new Set([...reached].flatMap(next))
    if (reached.size === 0) return length
    if (reached.has(name)) return Infinity
  }
  return API_CALLS_MAX + 1
}

function impossibleCalls(table: RoutingTable, name: string): readonly CompileIssue[] {
  return placesOfCalls(findApi(table, name)?.definition.spec).flatMap(({ path, api }) => {
    const called = findApi(table, api)
    if (called?.definition.spec.internal === true) return []
    const message =
      called === undefined
        ? `no Api "${api}"${guessApi(table, api)}`
        : `Api "${api}" is not internal: give it \`internal: true\`, or specify its upstream here`
    return [{ kind: 'Api', name, path, message }]
  })
}

function guessApi(table: RoutingTable, name: string): string {
  const known: string[] = []
  for (const { definition } of iterateValues(table.apis)) {
    if (definition.spec.internal === true) known.push(definition.name)
    if (known.length === SUGGESTION_NAMES_MAX) break
  }
  const meant = suggest(name, known)
  return meant === null ? '' : `, did you mean "${meant}"?`
}

/** Lists every location where an API calls another one. */
export function placesOfCalls(
  spec: ApiSpec | undefined,
): readonly { readonly path: string; readonly api: string }[] {
  if (spec === undefined) return []
  const own = typeof spec.upstream === 'object' ? (spec.upstream.api ?? null) : null
  const ofRoutes = spec.routes.flatMap((route, at) =>
    listUpstreamLocations(route).flatMap(({ path, upstream }) =>
      typeof upstream === 'object' && upstream.api !== undefined
        ? [{ path: `spec.routes.${at}.${path}.api`, api: upstream.api }]
        : [],
    ),
  )
  return own === null ? ofRoutes : [{ path: 'spec.upstream.api', api: own }, ...ofRoutes]
}
