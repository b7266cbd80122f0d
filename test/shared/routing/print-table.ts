import { allUpstreams, listQuarantined, type RoutingTable } from '#shared/routing/compile/draft.ts'
import { iterateHosts } from '#shared/routing/match/host-index.ts'
import { describePattern, type Pattern, type Predicate } from '#shared/routing/match/predicates.ts'
import { routesIn } from '#shared/routing/match/path-index.ts'
import type { CompiledRoute } from '#shared/routing/types.ts'
import type { RouteEntry } from '#shared/routing/match/route-entry.ts'
import { compareRoutes } from '#shared/routing/match/routes.ts'
import { describeSplit } from '#shared/routing/split.ts'
import { describeUpstreams, type CompiledStream } from '#shared/routing/streams.ts'
import type { CompiledUpstream } from '#shared/routing/types.ts'
import { unreachable } from '#shared/base/assert.ts'

/** Prints the whole table for golden files and debugging: hosts with their routes in order, then upstreams. */
export function printTable(table: RoutingTable): string {
  const lines = [`${table.routeCount} routes of ${table.definitionCount} definitions`]
  for (const [host, paths] of iterateHosts(table.hosts)) {
    lines.push('', `host ${host.text}`)
    for (const route of [...routesIn(paths)].sort(compareRoutes))
      lines.push(`  ${printRoute(route)}`)
  }
  const streams = [...table.streams.values()].toSorted(byPortAndName)
  if (streams.length > 0)
    lines.push('', 'streams', ...streams.map((each) => `  ${printStream(each)}`))
  const upstreams = allUpstreams(table).map((upstream) => `  ${printUpstream(upstream)}`)
  if (upstreams.length > 0) lines.push('', 'upstreams', ...upstreams)
  if (table.pending !== null) lines.push('', 'quarantined')
  for (const { key, reason } of listQuarantined(table)) lines.push(`  ${key}: ${reason}`)
  return `${lines.join('\n')}\n`
}

function byPortAndName(a: CompiledStream, b: CompiledStream): number {
  return a.port - b.port || (a.name < b.name ? -1 : 1)
}

function printStream(stream: CompiledStream): string {
  const { name, port, hosts, ...options } = stream
  const parts = [`port ${port} ${hosts.map(({ text }) => text).join(',')}`]
  if (options.acceptsProxyProtocol) parts.push('takes PROXY')
  if (options.proxyProtocol !== 'none') parts.push(`sends PROXY ${options.proxyProtocol}`)
  return `${parts.join(' | ')} -> ${describeUpstreams(stream)} (${name}); idle ${options.idleMs} ms`
}

function printRoute(route: RouteEntry): string {
  const parts = [`${route.traits.match} ${route.path}`]
  if (route.traits.methods !== null) parts.push(route.traits.methods.join(','))
  parts.push(...route.traits.headers.map((predicate) => printPredicate('header', predicate)))
  parts.push(...route.traits.query.map((predicate) => printPredicate('query', predicate)))
  if (route.traits.priority !== 0) parts.push(`priority ${route.traits.priority}`)
  if (route.traits.newAddress !== null) parts.push(`rewrite ${route.traits.newAddress}`)
  return `${parts.join(' | ')} -> ${goesTo(route)} (${placeOf(route)})`
}

function goesTo({ upstreamKey, traits: { split, mirrors } }: RouteEntry): string {
  const upstreams = split === null ? upstreamKey : describeSplit(split)
  return [upstreams, ...(mirrors ?? []).map((mirror) => mirror.upstreamKey)].join(', mirror ')
}

function printPredicate(what: string, { name, pattern }: Predicate): string {
  return `${what} ${name}${printPattern(pattern)}`
}

function printUpstream(upstream: CompiledUpstream): string {
  const targets = upstream.targets.map(({ origin, weight }) => `${origin} x${weight}`)
  const { connectMs, firstByteMs, idleMs, retries } = upstream
  const limits = `connect ${connectMs}, first byte ${firstByteMs}, idle ${idleMs} ms, retries ${retries}`
  return `${upstream.key}: ${upstream.balance} of ${targets.join(', ')}; ${limits}`
}

/** Prints a condition in short form. The text follows the name: `="a"`, `^="a"`, `~/a/`. */
function printPattern(pattern: Pattern): string {
  switch (pattern.type) {
    case 'exact':
      return `=${JSON.stringify(pattern.text)}`
    case 'default':
      return `=${JSON.stringify(pattern.text)} or absent`
    case 'prefix':
      return `^=${JSON.stringify(pattern.text)}`
    case 'regex':
      return `~${describePattern(pattern)}`
    case 'present':
      return ' present'
    case 'absent':
      return ' absent'
    default:
      return unreachable(pattern)
  }
}

/** Returns the API and the index of a route, such as `shop/0`. */
export function placeOf(route: CompiledRoute | null): string | undefined {
  return route === null ? undefined : `${route.api}/${route.at}`
}
