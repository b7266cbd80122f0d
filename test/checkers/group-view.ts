// A second, slow implementation of what a gateway group receives, written from the documentation. It searches the text of a
// definition for references, and computes everything from scratch. It does not handle Purges, Certificates of teams, or
// wildcards, paths and networks in the lists of a Team.
import { ConfigHash } from '#shared/definitions/config-hash.ts'
import type { Definition } from '#shared/definitions/kinds.ts'
import type { WatchLine } from '#shared/protocols/watch-protocol.ts'
import { KEY_AUTH } from '../kit/key-plugin.ts'

type Api = Extract<Definition, { kind: 'Api' }>
type Config = readonly Definition[]

const REFERENCES = {
  Upstream: /"upstream":"(.+?)"/g,
  Api: /"api":"(.+?)"/g,
  Secret: /(?:"secret":"|\{\{secret\.)([^"}]+)/g,
}

/** The definitions that a group must have, as texts by key. An API with closed routes has their indexes in `closed.routes`. */
export function groupView(config: Iterable<Definition>, group: string): Map<string, string> {
  const all = [...config]
  const hasTeams = all.some(({ team }) => team !== undefined)
  const served = all.flatMap((each): Definition[] => {
    if (!hasTeams) return [each]
    if (each.kind !== 'Api') return isWithheld(each, all) ? [] : [each]
    const routes = closedRoutes(each, all)
    return [routes.length === 0 ? each : { ...each, closed: { routes, reason: '' } }]
  })
  const view = new Set(served.filter((each) => isServedBy(each, group, all)))
  // This also visits the members that it adds.
  for (const member of view)
    for (const each of served) if (needs(member, each, group, all)) view.add(each)
  return new Map([...view].map((each) => [`${each.kind}/${each.name}`, JSON.stringify(each)]))
}

/** The config hash of a view. */
export function hashOfView(view: ReadonlyMap<string, string>): string {
  const sum = new ConfigHash()
  for (const text of view.values()) sum.add(text)
  return sum.toHex()
}

/** Groups and plugins for an API, which vary with a number. APIs with these move between groups, and bring the Consumers along. */
export function placementOf(number: number): object {
  const groups = [undefined, ['a'], ['b'], ['a', 'b'], ['a'], ['*'], ['b', 'default']][number % 7]
  return { ...(groups && { groups }), ...(number % 5 === 0 && { plugins: { [KEY_AUTH]: {} } }) }
}

/** The groups that `placementOf` uses, and one that it does not. */
export const PLACED_GROUPS = ['a', 'b', 'default', 'other'] as const

/** Follows the watch lines of a gateway, and compares each state with the expected view. */
export class GroupWatchChecker {
  readonly problems: string[] = []
  hash = ''
  readonly #group: string
  readonly #configAt: (revision: number) => Iterable<Definition>
  #view = new Map<string, string>()
  #incoming = new Map<string, string>()

  constructor(group: string, configAt: (revision: number) => Iterable<Definition>) {
    this.#group = group
    this.#configAt = configAt
  }

  take(line: WatchLine): void {
    if (line.type === 'snapshot') this.#incoming = new Map()
    if (line.type === 'definition') put(this.#incoming, line.definition)
    if (line.type === 'snapshot-end') this.#view = this.#incoming
    for (const change of line.type === 'change' ? line.changes : []) {
      if (change.op === 'put') put(this.#view, change.definition)
      else if (!this.#view.delete(`${change.kind}/${change.name}`))
        this.problems.push(`it learns of ${change.kind}/${change.name}, which it never had`)
    }
    if (line.type !== 'snapshot-end' && line.type !== 'change' && line.type !== 'bookmark') return
    const wanted = hashOfView(groupView(this.#configAt(line.revision), this.#group))
    if (line.type === 'change' && line.hash === this.hash)
      this.problems.push(`revision ${line.revision} does not concern ${this.#group}`)
    if (line.type !== 'bookmark') this.hash = line.hash
    if (wanted === this.hash && wanted === hashOfView(this.#view)) return
    const keys = [...this.#view.keys()].join()
    this.problems.push(
      `${this.#group} has the wrong view after ${line.type} ${line.revision}: ${keys}`,
    )
  }
}

function put(view: Map<string, string>, definition: Definition): void {
  view.set(`${definition.kind}/${definition.name}`, JSON.stringify(definition))
}

function ownerOf({ team = 'default' }: Definition): string {
  return team
}

function mayUse(team: string, definition: Definition): boolean {
  return [ownerOf(definition), ...(definition.sharedWith ?? [])].some(
    (each) => each === team || each === '*',
  )
}

function listsOf(definition: Definition, all: Config) {
  return all.filter((each) => each.kind === 'Team').find(({ name }) => name === ownerOf(definition))
    ?.spec
}

function covers(groups: readonly string[] | undefined, group: string): boolean {
  return groups?.some((each) => each === group || each === '*') === true
}

function groupsOf({ kind, spec }: Definition): readonly string[] {
  if (kind !== 'Api' && kind !== 'Listener' && kind !== 'Stream' && kind !== 'Certificate')
    return []
  return spec.groups ?? ('internal' in spec ? [] : ['default'])
}

function refersTo(part: unknown, { kind, name }: Definition): boolean {
  if (kind !== 'Upstream' && kind !== 'Api' && kind !== 'Secret') return false
  return JSON.stringify(part)
    .matchAll(REFERENCES[kind])
    .some(([, found]) => found === name)
}

/** The routes of an API, with what they inherit. */
function routesOf({ spec }: Api, all: Config) {
  const defaults = spec.internal
    ? undefined
    : all.find((each) => each.kind === 'Defaults')?.spec.plugins
  return spec.routes.map((route) => ({
    upstream: spec.upstream,
    ...route,
    plugins: { ...defaults, ...spec.plugins, ...route.plugins },
  }))
}

/** Whether a part of a definition refers or connects to something that its team may not use. */
function overreaches(definition: Definition, part: unknown, all: Config): boolean {
  const { targets = [] } = listsOf(definition, all) ?? {}
  const hosts = JSON.stringify(part).matchAll(/"url":"\w+:\/\/([^:/"]+)/g)
  if (definition.team !== undefined && hosts.some(([, host = '']) => !targets.includes(host)))
    return true
  return all.some(
    (other) =>
      refersTo(part, other) &&
      (!mayUse(ownerOf(definition), other) ||
        (other.kind === 'Upstream' && isWithheld(other, all))),
  )
}

/** Whether a definition serves more than the `hosts` of its Team in a group that it shares. */
function takesHosts(definition: Definition, all: Config): boolean {
  const others = all.flatMap((each) =>
    each.kind === 'Team' && each.name !== definition.team ? (each.spec.groups ?? []) : [],
  )
  const isShared = groupsOf(definition).some(
    (group) => group === '*' || covers(['default', ...others], group),
  )
  const hosts = definition.kind === 'Api' ? definition.spec.hosts : undefined
  const isWithin = hosts?.every((host) => listsOf(definition, all)?.hosts?.includes(host))
  return definition.team !== undefined && isShared && isWithin !== true
}

function mayServeIn(definition: Definition, group: string, all: Config): boolean {
  return definition.team === undefined || covers(listsOf(definition, all)?.groups, group)
}

function closedRoutes(api: Api, all: Config): number[] {
  const isMisplaced =
    takesHosts(api, all) || !groupsOf(api).every((group) => mayServeIn(api, group, all))
  return routesOf(api, all).flatMap((route, at) =>
    isMisplaced || overreaches(api, route, all) ? at : [],
  )
}

function isWithheld(definition: Definition, all: Config): boolean {
  if (['Defaults', 'Plan', 'Consumer', 'Team'].includes(definition.kind)) return false
  return takesHosts(definition, all) || overreaches(definition, definition.spec, all)
}

/** The kinds of extensions that this checker knows. A build may lack them, and then has no such definitions. */
type Subscriber =
  | { kind: 'Sink'; spec: { only?: { apis?: string[]; labels?: Record<string, string> } } }
  | { kind: 'Webhook'; spec: { apis?: string[]; events: string[] } }

function asSubscriber(definition: { kind: string }): Subscriber | null {
  return ['Sink', 'Webhook'].includes(definition.kind) ? (definition as Subscriber) : null
}

function isServedBy(definition: Definition, group: string, all: Config): boolean {
  const subscriber = asSubscriber(definition)
  if (subscriber !== null && definition.team === undefined) {
    const { kind, spec } = subscriber
    if (kind === 'Sink') return spec.only?.apis === undefined && spec.only?.labels === undefined
    return spec.apis === undefined && spec.events.includes('auth-failed')
  }
  if (definition.kind === 'Defaults') return true
  // An API stays, so that its requests reach no other route.
  return (
    covers(groupsOf(definition), group) &&
    (definition.kind === 'Api' || mayServeIn(definition, group, all))
  )
}

function needs(member: Definition, other: Definition, group: string, all: Config): boolean {
  if (member.kind !== 'Api')
    return !['Defaults', 'Plan', 'Consumer'].includes(member.kind) && refersTo(member.spec, other)
  const open = routesOf(member, all).filter((_, at) => !member.closed?.routes.includes(at))
  if (open.length === 0) return false
  if (refersTo(member.closed ? open : [open, member.spec], other)) return true
  const subscriber = asSubscriber(other)
  if (subscriber !== null)
    return (other.team === undefined || other.team === member.team) && selects(subscriber, member)
  if (!open.some(({ plugins }) => plugins[KEY_AUTH])) return false
  const accepted = [ownerOf(member), ...(listsOf(member, all)?.accept ?? [])]
  if (other.kind === 'Team') return other.name === ownerOf(member)
  if (other.kind === 'Plan') return accepted.some((team) => mayUse(team, other))
  if (other.kind !== 'Consumer' || !accepted.includes(ownerOf(other))) return false
  const { groups = ['*'], plans = [] } = other.spec
  const isAllowed = all.some(
    (plan) =>
      plan.kind === 'Plan' &&
      plans.includes(plan.name) &&
      mayUse(ownerOf(other), plan) &&
      (plan.spec.access?.some(({ api }) => api === member.name) ?? true),
  )
  // The default group and internal APIs also know the Consumers that they refuse.
  const isKnown = member.spec.internal === true || (group === 'default' && other.team === undefined)
  return covers(groups, group) && (plans.length === 0 || isAllowed || isKnown)
}

function selects({ kind, spec }: Subscriber, { name, labels: given }: Api): boolean {
  if (kind === 'Webhook')
    return spec.events.includes('auth-failed') && (spec.apis?.includes(name) ?? true)
  const { apis = [name], labels = {} } = spec.only ?? {}
  return (
    apis.includes(name) && Object.entries(labels).every(([key, value]) => given?.[key] === value)
  )
}
