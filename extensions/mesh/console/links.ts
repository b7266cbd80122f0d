import { ALL_GROUPS } from '#shared/base/groups.ts'
import type { Service, Traffic } from '../contracts.ts'

/** The calls of the last minute from one service to another. */
export type Calls = Traffic & { readonly from: string; readonly to: string }

/** A caller and a service. `from` may be `*`. `traffic` is null if calls are allowed, but there were none. */
export type Link = { readonly from: string; readonly to: string; readonly traffic: Traffic | null }

/** The part of the mesh that the map shows. Both lists are sorted by name, so that the layout is stable. */
export type Excerpt = {
  readonly names: readonly string[]
  readonly links: readonly Link[]
  readonly isComplete: boolean
}

/** A larger map is unreadable, and its layout would block the page. */
const NAMES_MAX = 30
const LINKS_MAX = 50

/** From the most urgent on. */
const LINK_STATES = ['failing', 'denied', 'active', 'idle'] as const

/** Returns the most urgent state that applies to some calls. */
export function classifyTraffic(traffic: Traffic | null): (typeof LINK_STATES)[number] {
  if (traffic === null) return 'idle'
  if (traffic.failing) return 'failing'
  return traffic.deniedPerSecond > 0 ? 'denied' : 'active'
}

/** Lists who calls whom, and who may. `callers: ["*"]` is one link, however many services there are. */
export function listLinks(services: readonly Service[], calls: readonly Calls[]): readonly Link[] {
  const links = new Map<string, Link>()
  for (const { name: to, callers } of services)
    for (const from of callers) links.set(formatLinkId({ from, to }), { from, to, traffic: null })
  for (const { from, to, ...traffic } of calls)
    if (traffic.callsPerSecond > 0) links.set(formatLinkId({ from, to }), { from, to, traffic })
  return [...links.values()]
}

/** Identifies a link. Names contain no spaces. */
export function formatLinkId({ from, to }: Pick<Link, 'from' | 'to'>): string {
  return `${from} ${to}`
}

/** Returns the links from and to any of these services. */
export function findLinks(links: readonly Link[], names: readonly string[]): readonly Link[] {
  const wanted = new Set(names)
  return links.filter(({ from, to }) => wanted.has(from) || wanted.has(to))
}

/** Selects as much as fits on a map: failing and denied calls first, then the busiest, then idle links, then services without links. */
export function selectExcerpt(services: readonly string[], all: readonly Link[]): Excerpt {
  const names = new Set<string>()
  const links: Link[] = []
  for (const link of all.toSorted(mostUrgentFirst)) {
    if (links.length === LINKS_MAX) break
    const added = new Set([link.from, link.to]).difference(names)
    if (names.size + added.size > NAMES_MAX) continue
    for (const name of added) names.add(name)
    links.push(link)
  }
  // If a link is missing, a service without lines would look as if it had no callers.
  if (links.length === all.length)
    for (const name of services) if (names.size < NAMES_MAX) names.add(name)
  return {
    names: [...names].toSorted(),
    links: links.toSorted(byName),
    isComplete: links.length === all.length && services.every((name) => names.has(name)),
  }
}

/** Orders links by their state. Rates count only by their order of magnitude, so that the order survives a refresh. */
export function mostUrgentFirst(a: Link, b: Link): number {
  const rank = ({ traffic }: Link): number => LINK_STATES.indexOf(classifyTraffic(traffic))
  const magnitude = ({ traffic }: Link): number =>
    Math.floor(Math.log10(traffic?.callsPerSecond ?? 1))
  return rank(a) - rank(b) || magnitude(b) - magnitude(a) || byName(a, b)
}

/** The name of a caller, for people. */
export function formatCaller(name: string): string {
  return name === ALL_GROUPS ? 'Any service' : name
}

function byName(a: Link, b: Link): number {
  return formatLinkId(a) < formatLinkId(b) ? -1 : 1
}
