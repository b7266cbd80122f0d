import type { PluginSet } from '../../../shared/plugins/schema.ts'
import { METADATA_CHARS_MAX, ROLE_CHARS_MAX } from '../../../shared/limits.ts'
import { Names } from '../parts/names.ts'
import { textAt } from './read/fields.ts'
import type { KongConfig, KongConsumer } from './read/entities.ts'
import { TokenKeys } from './token-keys.ts'
import type { Remarks } from '../parts/remarks.ts'

type TargetHeaders = NonNullable<NonNullable<PluginSet['authentication']>['headers']>

/** Label of consumers in a group that some route refuses. */
const GROUP_LABEL = 'group/'

/** The names, groups and keys of consumers, in the form that other definitions need. */
export class Callers {
  readonly #config: KongConfig
  readonly #names = new Map<string, string>()
  readonly #roles = new Map<string, string>()
  readonly #denied = new Set<string>()
  readonly #groupsOf = new Map<string, readonly string[]>()
  readonly #tokenKeys: TokenKeys
  /** Consumers whose requests are all refused. */
  readonly #ended: ReadonlySet<string>
  /** Consumers that represent anonymous callers. */
  readonly #guests = new Set<string>()
  /** Whether Raftway names and roles already match what targets expect, so that no metadata is needed. */
  readonly #keepsNames: boolean
  readonly #keepsGroups: boolean
  readonly #hasIds: boolean
  readonly #hasCustomIds: boolean

  constructor(config: KongConfig, ended: ReadonlySet<string>, remarks: Remarks) {
    this.#config = config
    this.#ended = ended
    const names = new Names()
    for (const consumer of config.consumers) {
      this.#names.set(consumer.place, names.take(titleOf(consumer), 'consumer'))
    }
    for (const { owner, value } of config.credentials.get('acls') ?? []) {
      const group = textAt(value, 'group') || textAt(value, 'name')
      this.#groupsOf.set(owner.place, [...this.groupsOf(owner), group])
    }
    this.#tokenKeys = new TokenKeys(config, {
      nameOf: (consumer) => this.nameOf(consumer),
      remarks,
    })
    const { consumers } = config
    this.#keepsNames = consumers.every((each) => this.nameOf(each) === each.value['username'])
    // Kong writes a space between groups.
    this.#keepsGroups = [...this.#groupsOf.values()].every(
      (groups) => groups.length < 2 && groups.every((group) => this.roleOf(group) === group),
    )
    this.#hasIds = consumers.some(({ value }) => textAt(value, 'id') !== '')
    this.#hasCustomIds = consumers.some(({ value }) => textAt(value, 'custom_id') !== '')
  }

  get tokens(): TokenKeys {
    return this.#tokenKeys
  }

  /** Whether some consumers are in consumer groups. */
  get haveGroups(): boolean {
    return this.#config.members.length > 0
  }

  /** Finds the anonymous consumer of a plugin, by user name or by an id. */
  guest(reference: string): KongConsumer | null {
    const isIt = ({ value }: KongConsumer): boolean =>
      [value['username'], value['id'], value['custom_id']].includes(reference)
    const guest = this.#config.consumers.find(isIt) ?? null
    if (guest !== null) this.#guests.add(guest.place)
    return guest
  }

  nameOf({ place }: KongConsumer): string {
    return this.#names.get(place) ?? ''
  }

  /** Returns the values that consumers have in these fields, each with the name of its Consumer. */
  namesBy(fields: readonly string[]): readonly (readonly [value: string, consumer: string])[] {
    return fields
      .flatMap((field) =>
        this.#config.consumers.map(
          (each) => [textAt(each.value, field), this.nameOf(each)] as const,
        ),
      )
      .filter(([value]) => value !== '')
  }

  isEnded({ place }: KongConsumer): boolean {
    return this.#ended.has(place)
  }

  groupsOf({ place }: KongConsumer): readonly string[] {
    return this.#groupsOf.get(place) ?? []
  }

  /** Returns the role that represents a group. Two groups never share one. */
  roleOf(group: string): string {
    const known = this.#roles.get(group)
    if (known !== undefined) return known
    const taken = new Set(this.#roles.values())
    const allowed = group
      .replaceAll(/[^A-Za-z0-9._/-]+/g, '-')
      .slice(0, ROLE_CHARS_MAX - 4)
      .replaceAll(/^[^A-Za-z0-9]+|[^A-Za-z0-9]+$/g, '')
    const base = allowed === '' ? 'group' : allowed
    let role = base
    for (let count = 2; taken.has(role); count++) role = `${base}-${count}`
    this.#roles.set(group, role)
    return role
  }

  /** Returns the label that members of a group get, so that a route can refuse them. */
  deniedLabelOf(group: string): string {
    this.#denied.add(group)
    return `${GROUP_LABEL}${this.roleOf(group)}`.slice(0, 63).replace(/[^A-Za-z0-9]+$/, '')
  }

  /** Labels for the groups that `deniedLabelOf` was asked about. */
  labelsOf(consumer: KongConsumer): Readonly<Record<string, string>> {
    const groups = this.groupsOf(consumer).filter((group) => this.#denied.has(group))
    return Object.fromEntries(groups.map((group) => [this.deniedLabelOf(group), 'member']))
  }

  /** The identity headers for targets. Programs rely on Kong's names for them. */
  headersFor({
    hasGroups,
    hasGuest,
  }: Readonly<Record<'hasGroups' | 'hasGuest', boolean>>): TargetHeaders {
    const metadata = {
      ...(!this.#keepsNames && { username: 'X-Consumer-Username' }),
      ...(this.#hasIds && { id: 'X-Consumer-ID' }),
      ...(this.#hasCustomIds && { 'custom-id': 'X-Consumer-Custom-ID' }),
      ...(hasGuest && { anonymous: 'X-Anonymous-Consumer' }),
      ...(hasGroups && !this.#keepsGroups && { groups: 'X-Consumer-Groups' }),
    }
    return {
      ...(this.#keepsNames && { consumer: 'X-Consumer-Username' }),
      ...(hasGroups && this.#keepsGroups && { roles: 'X-Consumer-Groups' }),
      ...(Object.keys(metadata).length > 0 && { metadata }),
    }
  }

  /** The values for `headersFor`. */
  metadataOf(consumer: KongConsumer): Readonly<Record<string, string>> {
    const metadata = {
      username: this.#keepsNames ? '' : textAt(consumer.value, 'username'),
      id: textAt(consumer.value, 'id'),
      'custom-id': textAt(consumer.value, 'custom_id'),
      anonymous: this.#guests.has(consumer.place) ? 'true' : '',
      groups: this.#keepsGroups ? '' : this.groupsOf(consumer).join(', '),
    }
    const given = Object.entries(metadata).filter(([, value]) => value !== '')
    return Object.fromEntries(
      given.map(([name, value]) => [name, value.slice(0, METADATA_CHARS_MAX)]),
    )
  }
}

function titleOf({ value }: KongConsumer): string {
  return textAt(value, 'username') || textAt(value, 'custom_id') || textAt(value, 'id')
}
