// A second, slow implementation of what a gateway group receives, written from the documentation. It searches the text of a
// definition for references, and computes everything from scratch. It does not handle Purges.
import { ConfigHash } from '#shared/definitions/config-hash.ts'
import type { Definition } from '#shared/definitions/kinds.ts'
import type { WatchLine } from '#shared/protocols/watch-protocol.ts'
import { KEY_AUTH } from '../kit/key-plugin.ts'

const REFERENCES = {
  Upstream: /"upstream":"(.+?)"/g,
  Api: /"api":"(.+?)"/g,
  Secret: /"secret":"(.+?)"/g,
}

/** The definitions that a group must have, as texts by key. */
export function groupView(config: Iterable<Definition>, group: string): Map<string, string> {
  const all = [...config]
  const view = new Set(all.filter((each) => isServedBy(each, group)))
  for (let size = -1; size < view.size;) {
    size = view.size
    const members = [...view]
    for (const each of all) if (members.some((member) => needs(member, each, all))) view.add(each)
  }
  const allowed = [...view].filter((each) => mayReceive(group, each, all))
  return new Map(allowed.map((each) => [`${each.kind}/${each.name}`, JSON.stringify(each)]))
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

function mayReceive(
  group: string,
  { kind, spec }: Definition,
  all: readonly Definition[],
): boolean {
  if (kind !== 'Secret' && kind !== 'Consumer' && kind !== 'Plan') return true
  const plans = all.filter(
    (each) => each.kind === 'Plan' && kind === 'Consumer' && spec.plans?.includes(each.name),
  )
  if (spec.groups === undefined && plans.length > 0)
    return plans.some((plan) => mayReceive(group, plan, all))
  const groups = spec.groups ??
    all.find((each) => each.kind === 'Defaults')?.spec.credentialGroups ?? ['default']
  return groups.includes(group) || groups.includes('*')
}

/** The kinds of extensions that this checker knows. A build may lack them, and then has no such definitions. */
type Subscriber =
  | { kind: 'Sink'; spec: { only?: { apis?: string[]; labels?: Record<string, string> } } }
  | { kind: 'Webhook'; spec: { apis?: string[]; events: string[] } }

function asSubscriber(definition: { kind: string }): Subscriber | null {
  return ['Sink', 'Webhook'].includes(definition.kind) ? (definition as Subscriber) : null
}

function isServedBy(definition: Definition, group: string): boolean {
  const subscriber = asSubscriber(definition)
  if (subscriber !== null) {
    const { kind, spec } = subscriber
    if (kind === 'Sink') return spec.only?.apis === undefined && spec.only?.labels === undefined
    return spec.apis === undefined && spec.events.includes('auth-failed')
  }
  const { kind, spec } = definition
  if (kind !== 'Api' && kind !== 'Listener' && kind !== 'Stream' && kind !== 'Certificate')
    return kind === 'Defaults'
  const groups = spec.groups ?? ('internal' in spec ? [] : ['default'])
  return groups.includes(group) || groups.includes('*')
}

function needs(member: Definition, other: Definition, all: readonly Definition[]): boolean {
  if (other.kind === 'Upstream' || other.kind === 'Api' || other.kind === 'Secret') {
    const text =
      member.kind === 'Plan' || member.kind === 'Consumer' ? '' : JSON.stringify(member.spec)
    return text.matchAll(REFERENCES[other.kind]).some(([, name]) => name === other.name)
  }
  if (member.kind !== 'Api') return false
  const subscriber = asSubscriber(other)
  if (subscriber?.kind === 'Webhook')
    return (
      subscriber.spec.events.includes('auth-failed') &&
      subscriber.spec.apis?.includes(member.name) === true
    )
  if (subscriber?.kind === 'Sink') {
    const { apis = [member.name], labels = {} } = subscriber.spec.only ?? {}
    return (
      apis.includes(member.name) &&
      Object.entries(labels).every(([key, value]) => member.labels?.[key] === value)
    )
  }
  if (other.kind !== 'Consumer' && other.kind !== 'Plan') return false
  const { internal, plugins, routes } = member.spec
  const defaults = internal ? undefined : all.find((each) => each.kind === 'Defaults')?.spec.plugins
  return routes.some((route) => ({ ...defaults, ...plugins, ...route.plugins })[KEY_AUTH])
}
