import { createPublicKey } from 'node:crypto'
import type { PluginSet } from '#shared/registry/schema.ts'
import { METADATA_CHARS_MAX, ROLE_CHARS_MAX } from '#shared/base/bounds.ts'
import { NAME_PATTERN } from '#shared/schemas/common.ts'
import { Names } from '../parts/names.ts'
import { Fields, textAt } from './read/fields.ts'
import type { KongConfig, KongConsumer, WithOwner } from './read/entities.ts'
import type { Remarks } from '../parts/remarks.ts'
import type { ImportedDefinition } from '../source.ts'

/** As in the plugin `jwt`. */
const SHARED_KEY_BYTES_MIN = 32

type TargetHeaders = NonNullable<NonNullable<PluginSet['authentication']>['headers']>

/** Label of consumers in a group that some route refuses. */
const GROUP_LABEL = 'group/'

/** The names, groups and keys of consumers, in the form that other definitions need. */
export class Callers {
  readonly tokens: TokenKeys
  readonly #config: KongConfig
  readonly #names = new Map<string, string>()
  readonly #roles = new Map<string, string>()
  readonly #denied = new Set<string>()
  readonly #groupsOf = new Map<string, readonly string[]>()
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
    // An OAuth client sends the name of its Consumer as its id.
    for (const { owner, value } of config.credentials.get('oauth2_credentials') ?? []) {
      const id = textAt(value, 'client_id')
      if (NAME_PATTERN.test(id) && !this.#names.has(owner.place))
        this.#names.set(owner.place, names.allocate(id, 'consumer'))
    }
    for (const consumer of config.consumers) {
      if (this.#names.has(consumer.place)) continue
      this.#names.set(consumer.place, names.allocate(formatTitle(consumer), 'consumer'))
    }
    for (const { owner, value } of config.credentials.get('acls') ?? []) {
      const group = textAt(value, 'group') || textAt(value, 'name')
      this.#groupsOf.set(owner.place, [...this.groupsOf(owner), group])
    }
    this.tokens = new TokenKeys(config, this, remarks)
    const { consumers } = config
    this.#keepsNames = consumers.every((each) => this.nameOf(each) === each.value['username'])
    // Kong writes a space between groups.
    this.#keepsGroups = [...this.#groupsOf.values()].every(
      (groups) => groups.length < 2 && groups.every((group) => this.roleForGroup(group) === group),
    )
    this.#hasIds = consumers.some(({ value }) => textAt(value, 'id') !== '')
    this.#hasCustomIds = consumers.some(({ value }) => textAt(value, 'custom_id') !== '')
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
  roleForGroup(group: string): string {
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
  deniedLabelForGroup(group: string): string {
    this.#denied.add(group)
    return `${GROUP_LABEL}${this.roleForGroup(group)}`.slice(0, 63).replace(/[^A-Za-z0-9]+$/, '')
  }

  /** Labels for the groups that `deniedLabelForGroup` was asked about. */
  buildLabels(consumer: KongConsumer): Readonly<Record<string, string>> {
    const groups = this.groupsOf(consumer).filter((group) => this.#denied.has(group))
    return Object.fromEntries(groups.map((group) => [this.deniedLabelForGroup(group), 'member']))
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
  buildMetadata(consumer: KongConsumer): Readonly<Record<string, string>> {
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

function formatTitle({ value }: KongConsumer): string {
  return textAt(value, 'username') || textAt(value, 'custom_id') || textAt(value, 'id')
}

type Key = NonNullable<NonNullable<PluginSet['jwt']>['keys']>[number]

/** The keys with which consumers sign tokens, and the Secrets for them. */
class TokenKeys {
  readonly #credentials: readonly WithOwner<KongConsumer>[]
  readonly #callers: Callers
  readonly #remarks: Remarks
  readonly #names = new Names()
  /** By the place of their credential. */
  readonly #secrets = new Map<string, ImportedDefinition>()

  constructor(config: KongConfig, callers: Callers, remarks: Remarks) {
    this.#credentials = config.credentials.get('jwt_secrets') ?? []
    this.#callers = callers
    this.#remarks = remarks
  }

  /** The Secrets that the keys from `keysFor` reference. */
  get definitions(): readonly ImportedDefinition[] {
    return [...this.#secrets.values()]
  }

  /** No consumer has a key, not even one that cannot be read. */
  get isEmpty(): boolean {
    return this.#credentials.length === 0
  }

  /** Returns the keys of all consumers. Each is only for tokens that name it in `claim`, so no consumer can sign for another. */
  keysFor(claim: string, isBase64: boolean): Key[] {
    return this.#credentials.flatMap((credential) => {
      const fields = new Fields(credential)
      const name = fields.text('key')
      const found = this.#convertKey(credential, fields, isBase64)
      const [missing] = fields.missing
      if (name === undefined || name === '' || found === null || missing !== undefined) {
        const reason = missing === undefined ? 'cannot be read' : `lacks ${missing}`
        this.#remarks.lost(credential.place, `the key for tokens ${reason}`)
        return []
      }
      const named = claim === 'iss' ? { issuer: name } : { claims: { [claim]: name } }
      return [{ ...found, ...named, consumer: this.#callers.nameOf(credential.owner) }]
    })
  }

  #convertKey(credential: WithOwner<KongConsumer>, fields: Fields, isBase64: boolean): Key | null {
    const algorithm = fields.text('algorithm') ?? 'HS256'
    if (!algorithm.startsWith('HS')) {
      const pem = fields.text('rsa_public_key')?.replaceAll('\\n', '\n').trim()
      return pem === undefined || !isPublicKey(pem) ? null : { pem: `${pem}\n` }
    }
    const text = fields.text('secret')
    if (text === undefined || text === '' || fields.missing.length > 0) return null
    const { place } = credential
    const bytes = Buffer.byteLength(text, isBase64 ? 'base64' : 'utf8')
    const consumer = this.#callers.nameOf(credential.owner)
    if (bytes < SHARED_KEY_BYTES_MIN) {
      this.#remarks.note(
        `${place}: the secret of ${consumer} has only ${bytes} bytes, so it can be guessed: give it a new one`,
      )
    }
    const name = this.#secrets.get(place)?.name ?? this.#names.allocate(`jwt-${consumer}`, 'jwt')
    this.#secrets.set(place, { kind: 'Secret', name, spec: { value: text, hosts: [] } })
    return { secret: name, ...(isBase64 && { encoding: 'base64' as const }) }
  }
}

function isPublicKey(pem: string): boolean {
  try {
    return !pem.includes('PRIVATE KEY') && createPublicKey(pem).type === 'public'
  } catch {
    return false
  }
}
