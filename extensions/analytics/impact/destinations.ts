import { splitKey } from '#shared/definitions/changes.ts'
import { findApi, upstreamAt } from '#shared/routing/compile/draft.ts'
import type { RouteEntry } from '#shared/routing/match/route-entry.ts'
import { sameJson } from '#shared/routing/same-json.ts'
import { enforcedOn, unknown, type Verdict } from './checks.ts'
import type { Proposal, ConfigSide } from './proposal.ts'
import type { Move } from './request-classes.ts'

/** Whether the caller may see the API of a route. */
export function isShown({ sees }: Proposal, { table }: ConfigSide, { api }: RouteEntry): boolean {
  return sees(findApi(table, api)?.definition ?? { kind: 'Api' })
}

/** Returns where requests would go instead, or null if they stay. */
export function newDestination(proposal: Proposal, move: Move): Verdict | null {
  const { before, after } = proposal
  const { from, to, isRewritten } = move
  if (to === null) return { effect: 'unrouted', detail: 'would get 404' }
  if (!isShown(proposal, after, to)) return rerouted('go to another API')
  if (to.api !== from.api) return rerouted(`go to the API ${to.api}`)
  const [replied, reply] = [enforcedOn(before, from).reply, enforcedOn(after, to).reply]
  // Error responses are refusals.
  if (reply !== undefined && (reply.status ?? 200) < 400 && !sameJson(replied, reply))
    return rerouted('get the response of the plugin reply')
  if (reply !== undefined) return null
  if (
    replied !== undefined ||
    !sameJson(resolveDestination(before, from), resolveDestination(after, to))
  ) {
    const [was, now] = [from, to].map((route) => listKeys(route).map(upstreamName).join(', '))
    return rerouted(was === now ? `go to other targets of ${now}` : `go to ${now}`)
  }
  if (isRewritten || !sameJson(resolveRewrite(before, from), resolveRewrite(after, to)))
    return rerouted('reach their target with another path or query')
  return callsChanged(proposal, to, new Set())
    ? unknown('they pass through an internal API that the change concerns')
    : null
}

function rerouted(what: string): Verdict {
  return { effect: 'rerouted', detail: `would ${what}` }
}

function listKeys({ traits: { split }, upstreamKey }: RouteEntry): readonly string[] {
  return split?.branches.map((branch) => branch.upstreamKey) ?? [upstreamKey]
}

/** The key of an inline upstream contains the name of its route, which the effect already shows. */
function upstreamName(key: string): string {
  const { kind, name } = splitKey(key)
  return `${kind}/${name}`
}

function resolveDestination(side: ConfigSide, route: RouteEntry): unknown {
  const upstreams = listKeys(route).map((key) => {
    const { targets, discovery, spec } = upstreamAt(side.table, key) ?? {}
    const origins = targets?.map(({ origin }) => origin).toSorted()
    return [upstreamName(key), origins ?? null, discovery ?? null, spec?.api ?? null]
  })
  return [upstreams, route.traits.split === null ? null : resolveSpec(side, route)?.split]
}

function resolveSpec({ table }: ConfigSide, { api, at }: RouteEntry) {
  return findApi(table, api)?.definition.spec.routes[at]
}

function resolveRewrite(side: ConfigSide, route: RouteEntry): unknown {
  return route.traits.rewrite === null ? null : [route.path, resolveSpec(side, route)?.rewrite]
}

/** Whether the change concerns an internal API that a route calls, directly or not. Records do not show what happens in there. */
function callsChanged(proposal: Proposal, route: RouteEntry, seen: Set<string>): boolean {
  const { before, after, changesCallers } = proposal
  return listKeys(route).some((key) => {
    const name = upstreamAt(after.table, key)?.spec.api
    if (name === undefined || seen.has(name)) return false
    seen.add(name)
    const [was, now] = [findApi(before.table, name), findApi(after.table, name)]
    if (changesCallers || !sameJson(was?.definition.spec, now?.definition.spec)) return true
    return (now?.routes ?? []).some(
      (inner) =>
        !sameJson(resolveDestination(before, inner), resolveDestination(after, inner)) ||
        callsChanged(proposal, inner, seen),
    )
  })
}
