import type { ApiSpec } from '../../definitions/api.ts'
import { splitPath } from '../../definitions/destinations.ts'
import { compilePath, type CompiledPath } from '../compile/compile-route.ts'
import { parseHost, type HostPattern } from '../match/hosts.ts'

/** An entry of the `hosts` of a Team. `prefix` is a path without a trailing slash; empty for the whole host. */
export type ServedHost = { readonly host: HostPattern; readonly prefix: string }

/** Parses an entry of the `hosts` of a Team. */
export function parseServedHost(text: string): ServedHost {
  const { host, path } = splitPath(text)
  // Compiled like a route's path, so that equal paths give equal text.
  const [prefix] = compilePath({ path }, ignore)?.texts ?? [path]
  return { host: parseHost(host), prefix }
}

/** The path prefixes that may be served on every name that `host` matches. The empty prefix allows all paths. */
export function prefixesOn(host: string, served: readonly ServedHost[]): readonly string[] {
  const pattern = parseHost(host)
  return served.flatMap((each) => (covers(each.host, pattern) ? [each.prefix] : []))
}

/** Whether a route certainly matches only paths below one of the prefixes, in whole segments. An invalid path is refused elsewhere. */
export function isBelowAny(route: ApiSpec['routes'][number], prefixes: readonly string[]): boolean {
  const path = compilePath(route, ignore)
  return path === null || prefixes.some((prefix) => isBelow(path, prefix))
}

/** Whether a request can match both entries. Many servers ignore the case of a path. */
export function overlap(a: ServedHost, b: ServedHost): boolean {
  const [x, y] = [`${a.prefix}/`.toLowerCase(), `${b.prefix}/`.toLowerCase()]
  return (covers(a.host, b.host) || covers(b.host, a.host)) && (x.startsWith(y) || y.startsWith(x))
}

/** Whether `outer` matches every name that `inner` matches. */
function covers(outer: HostPattern, inner: HostPattern): boolean {
  if (inner.name.endsWith(`.${outer.name}`)) return outer.type !== 'exact'
  if (inner.name !== outer.name) return false
  return outer.type === 'suffix' || outer.type === inner.type
}

function isBelow({ texts: [first, ...further], end }: CompiledPath, prefix: string): boolean {
  if (first.startsWith(`${prefix}/`)) return true
  return first === prefix && further.length === 0 && (end === 'end' || end === 'segment')
}

function ignore(): void {}
