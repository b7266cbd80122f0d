import type { PluginSet } from '../../../plugins/schema.ts'
import { METADATA_CHARS_MAX, ROLE_CHARS_MAX } from '../../../shared/limits/limits.ts'
import { Names } from '../parts/names.ts'
import { textAt } from './read/fields.ts'
import type { KongConfig, KongConsumer } from './read/entities.ts'
import { TokenKeys } from './token-keys.ts'
import type { Remarks } from './read/remarks.ts'

type TokenKeyList = NonNullable<PluginSet['jwt']>['keys']
type TargetHeaders = NonNullable<NonNullable<PluginSet['authentication']>['headers']>

/** Label of consumers in a group that some route refuses. */
const GROUP_LABEL = 'group/'

/** Who the callers are: names, groups and keys of consumers, as other definitions need them. */
export class Callers {
  readonly #config: KongConfig
  readonly #names = new Map<string, string>()
  readonly #roles = new Map<string, string>()
  readonly #denied = new Set<string>()
  readonly #groupsOf = new Map<string, readonly string[]>()
  readonly #tokenKeys: TokenKeys
  /** Consumers whose requests are all refused. */
  readonly #ended: ReadonlySet<string>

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
      isEnded: (consumer) => ended.has(consumer.place),
      remarks,
    })
  }

  get tokens(): TokenKeys {
    return this.#tokenKeys
  }

  /** Whether consumers have limits of their own. Those count only on routes with `rate-limit`. */
  get haveLimits(): boolean {
    return this.#config.plugins.some(
      ({ name, consumer, group }) =>
        name.startsWith('rate-limiting') && (consumer !== null || group !== null),
    )
  }

  /** Finds a consumer as plugins name it: by user name, or by an id. */
  find(reference: string): KongConsumer | null {
    const isIt = ({ value }: KongConsumer): boolean =>
      [value['username'], value['id'], value['custom_id']].includes(reference)
    return this.#config.consumers.find(isIt) ?? null
  }

  nameOf({ place }: KongConsumer): string {
    return this.#names.get(place) ?? ''
  }

  isEnded({ place }: KongConsumer): boolean {
    return this.#ended.has(place)
  }

  groupsOf({ place }: KongConsumer): readonly string[] {
    return this.#groupsOf.get(place) ?? []
  }

  /** Returns the role that stands for a group. Two groups never share one. */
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

  tokenKeys(claim: string, isBase64: boolean): TokenKeyList {
    return this.#tokenKeys.keysFor(claim, isBase64)
  }

  /** What targets read of the caller. Kong has names for these headers that programs rely on. */
  headersFor({ hasGroups }: { readonly hasGroups: boolean }): TargetHeaders {
    const metadata = {
      ...(!this.#keepsNames && { username: 'X-Consumer-Username' }),
      ...(this.#hasCustomIds && { 'custom-id': 'X-Consumer-Custom-ID' }),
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
    const groups = this.groupsOf(consumer)
    const customId = textAt(consumer.value, 'custom_id')
    const metadata = {
      ...(!this.#keepsNames && { username: titleOf(consumer) }),
      ...(this.#hasCustomIds && customId !== '' && { 'custom-id': customId }),
      ...(!this.#keepsGroups && groups.length > 0 && { groups: groups.join(', ') }),
    }
    return Object.fromEntries(
      Object.entries(metadata).map(([name, value]) => [name, value.slice(0, METADATA_CHARS_MAX)]),
    )
  }

  get #keepsNames(): boolean {
    return this.#config.consumers.every((consumer) => this.nameOf(consumer) === titleOf(consumer))
  }

  get #hasCustomIds(): boolean {
    return this.#config.consumers.some(({ value }) => textAt(value, 'custom_id') !== '')
  }

  /** Kong writes a space between groups. */
  get #keepsGroups(): boolean {
    return this.#config.consumers.every((consumer) => {
      const groups = this.groupsOf(consumer)
      return groups.length < 2 && groups.every((group) => this.roleOf(group) === group)
    })
  }
}

/** The name of a consumer as targets know it. */
function titleOf({ value }: KongConsumer): string {
  return textAt(value, 'username') || textAt(value, 'custom_id') || textAt(value, 'id')
}
