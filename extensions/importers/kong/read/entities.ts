import { isObject, getOwnMember, asObject, type JsonObject } from '#shared/text/json.ts'
import { parseAllDocuments } from 'yaml'
import { describeError } from '#shared/base/errors.ts'
import { ImportFault, type ImportInput } from '../../source.ts'
import { textAt, splitNames, type Item } from './fields.ts'
import { fillPlaceholders, protectDeck } from './placeholders.ts'
import type { Remarks } from '../../parts/remarks.ts'

export type KongService = Item
export type KongRoute = Item & { readonly service: KongService | null }
export type KongConsumer = Item
type KongGroup = Item
export type KongUpstream = Item

export type KongPlugin = Item & {
  readonly name: string
  /** With the shared options of decK. */
  readonly config: JsonObject
  /** Where it applies. All null: everywhere. */
  readonly service: KongService | null
  readonly route: KongRoute | null
  readonly consumer: KongConsumer | null
  readonly group: KongGroup | null
}

/** Something that belongs to another entity: a key to a consumer, a target to an upstream. */
export type WithOwner<T> = Item & { readonly owner: T }

/** All entities in the files, at any nesting level. */
export type KongConfig = {
  /** Before format 3.0, a path with special characters is an expression. */
  readonly isBefore3: boolean
  /** decK wrote or reads the file. */
  readonly isDeck: boolean
  /** Passwords are in plain text. */
  readonly hasPlainPasswords: boolean
  readonly services: readonly KongService[]
  readonly routes: readonly KongRoute[]
  readonly plugins: readonly KongPlugin[]
  readonly consumers: readonly KongConsumer[]
  readonly groups: readonly KongGroup[]
  readonly members: readonly WithOwner<KongConsumer>[]
  readonly upstreams: readonly KongUpstream[]
  readonly targets: readonly WithOwner<KongUpstream>[]
  readonly certificates: readonly Item[]
  readonly snis: readonly WithOwner<Item>[]
  readonly authorities: readonly Item[]
  /** By the name of their list, such as `keyauth_credentials`. */
  readonly credentials: ReadonlyMap<string, readonly WithOwner<KongConsumer>[]>
}

const CREDENTIALS = splitNames(`
  acls keyauth_credentials keyauth_enc_credentials basicauth_credentials jwt_secrets
  hmacauth_credentials oauth2_credentials oauth2_tokens mtls_auth_credentials
`)

/** Entity lists that the reader parses. */
const ENTITIES = splitNames(`
  services routes consumers consumer_groups upstreams targets plugins
  certificates snis ca_certificates filter_chains
`)

/** Lists that affect neither routing nor access on their own. */
const HARMLESS = ['vaults', 'workspaces', 'keys', 'key_sets', 'licenses', 'parameters', 'tags']
const URL_PARTS = ['protocol', 'host', 'port', 'path']
const DECK_MARKS = ['_info', '_plugin_configs', '_konnect', '_workspace']

/** Reads Kong's declarative configuration, as Kong and decK do. Throws ImportFault if a file cannot be read. */
export function readKong({ files, isFolder, env }: ImportInput, remarks: Remarks): KongConfig {
  const documents = files.flatMap(({ name, text }): (Item & { readonly isDeck: boolean })[] => {
    const found = kongDocumentsIn(name, text, env)
    if (found.length === 0 && files.length === 1) throw new ImportFault(name, NOT_OF_KONG)
    if (found.length === 0) remarks.note(`${name} is left out: it ${NOT_OF_KONG}`)
    if (found.length > 1)
      throw new ImportFault(
        name,
        'contains several Kong configurations: put each into a file of its own',
      )
    return found.map((each) => ({ ...each, place: isFolder === true ? `${name}#` : '' }))
  })
  if (documents.length === 0) throw new ImportFault(files[0]?.name ?? '', NOT_OF_KONG)
  return new Reader(documents, remarks).read()
}

const NOT_OF_KONG = 'is not a Kong configuration: expected `_format_version` or a list `services`'

function isOfKong(value: unknown): value is JsonObject {
  if (!isObject(value)) return false
  const isEntities = (list: string): boolean => Array.isArray(value[list])
  return Object.hasOwn(value, '_format_version') || [...ENTITIES, ...CREDENTIALS].some(isEntities)
}

/** Finds the configurations among the YAML documents of a text, and in the files of its ConfigMaps and Secrets. */
function kongDocumentsIn(
  name: string,
  text: string,
  env: ImportInput['env'],
): readonly { readonly value: JsonObject; readonly isDeck: boolean }[] {
  const { text: safe, expressions } = protectDeck(text)
  return parseDocuments(name, safe).flatMap((given) => {
    const value = fillPlaceholders(given, expressions, env)
    if (isOfKong(value)) {
      const isDeck = expressions.length > 0 || DECK_MARKS.some((mark) => Object.hasOwn(value, mark))
      return { value, isDeck }
    }
    const files = { ConfigMap: 'data', Secret: 'stringData' }[String(getOwnMember(value, 'kind'))]
    return Object.entries(asObject(files && getOwnMember(value, files))).flatMap(([key, file]) =>
      typeof file === 'string' && /^\W*(?:_format_version|services)"?\s*:/m.test(file)
        ? kongDocumentsIn(`${name}#${key}`, file, env)
        : [],
    )
  })
}

function parseDocuments(name: string, text: string): readonly unknown[] {
  try {
    return parseAllDocuments(text, { merge: true, uniqueKeys: false }).map((document): unknown => {
      if (document.errors[0] !== undefined) throw document.errors[0]
      return document.toJS({ maxAliasCount: 10_000 })
    })
  } catch (error) {
    throw new ImportFault(name, describeError(error))
  }
}

class Reader {
  readonly #documents: readonly (Item & { readonly isDeck: boolean })[]
  readonly #remarks: Remarks
  readonly #shared: JsonObject
  readonly #defaults: JsonObject
  readonly #plugins: KongPlugin[] = []
  readonly #indexes = new Map<readonly Item[], ReadonlyMap<unknown, Item>>()

  constructor(documents: readonly (Item & { readonly isDeck: boolean })[], remarks: Remarks) {
    this.#documents = documents
    this.#remarks = remarks
    this.#shared = Object.assign({}, ...documents.map(({ value }) => value['_plugin_configs']))
    this.#defaults = Object.assign(
      {},
      ...documents.map(({ value }) => isObject(value['_info']) && value['_info']['defaults']),
    )
  }

  read(): KongConfig {
    const services = this.#all('services', 'service')
    const routes = this.#owned('routes', services, 'service', 'route')
    const consumers = this.#all('consumers')
    const groups = this.#all('consumer_groups')
    const upstreams = this.#all('upstreams', 'upstream')
    const certificates = this.#all('certificates')
    const owners = { service: services, route: routes, consumer: consumers, consumer_group: groups }
    this.#readPlugins(owners)
    const credentials = CREDENTIALS.map(
      (list) => [list, this.#owned(list, consumers, 'consumer').filter(hasOwner)] as const,
    )
    const config = {
      ...this.#flags(),
      services,
      routes: routes.map(({ owner, ...route }) => ({ ...route, service: owner })),
      consumers,
      groups,
      members: this.#members(groups, consumers),
      upstreams,
      targets: this.#owned('targets', upstreams, 'upstream', 'target').filter(hasOwner),
      certificates,
      snis: this.#owned('snis', certificates, 'certificate').filter(hasOwner),
      authorities: this.#all('ca_certificates'),
      credentials: new Map(credentials),
    }
    const routeOf = new Map(config.routes.map((route) => [route.place, route]))
    const plugins = this.#plugins.map((plugin) => ({
      ...plugin,
      route: plugin.route === null ? null : (routeOf.get(plugin.route.place) ?? null),
    }))
    this.#nameUnknown()
    return { ...config, plugins }
  }

  #flags(): Pick<KongConfig, 'isBefore3' | 'isDeck' | 'hasPlainPasswords'> {
    const values = this.#documents.map(({ value }) => value)
    return {
      isBefore3: values.some(({ _format_version: format }) => Number(format ?? 3) < 3),
      isDeck: this.#documents.some(({ isDeck }) => isDeck),
      hasPlainPasswords: values.every(({ _transform: transform }) => transform !== false),
    }
  }

  /** Returns the entities of a top-level list. */
  #all(list: string, kind?: string): readonly Item[] {
    return this.#documents.flatMap(({ place, value }) =>
      itemsIn({ place, value }, list).map((item) => this.#withDefaults(item, kind)),
    )
  }

  /** Returns the entities of a list that are nested in their owners, and top-level ones that reference an owner. */
  #owned(
    list: string,
    owners: readonly Item[],
    field: string,
    kind?: string,
  ): readonly (Item & { readonly owner: Item | null })[] {
    const nested = owners.flatMap((owner) =>
      itemsIn(owner, list).map((item) => ({ ...this.#withDefaults(item, kind), owner })),
    )
    const apart = this.#all(list, kind).map((item) => ({
      ...item,
      owner: this.#refer(item, field, owners),
    }))
    return [...nested, ...apart]
  }

  #withDefaults(item: Item, kind: string | undefined): Item {
    const usual = kind === undefined ? undefined : this.#defaults[kind]
    if (!isObject(usual)) return item
    const given = Object.entries(item.value).filter(([, value]) => value !== null)
    // A URL specifies all parts of an address.
    const hasUrl = isGiven(item.value['url'])
    const left = Object.entries(usual).filter(([name]) => !hasUrl || !URL_PARTS.includes(name))
    return { ...item, value: Object.fromEntries([...left, ...given]) }
  }

  /** Entities refer to each other by name, by id, or as `{name: …}`. Null: the field is absent, or the reference is dangling. */
  #refer(item: Item, field: string, owners: readonly Item[]): Item | null {
    const reference = item.value[field]
    if (reference === undefined || reference === null) return null
    const wanted = isObject(reference) ? Object.values(reference) : [reference]
    const index = this.#indexes.get(owners) ?? buildIndex(owners)
    this.#indexes.set(owners, index)
    const [found] = wanted.flatMap((name) => index.get(name) ?? [])
    if (found === undefined) {
      this.#remarks.lost(item.place, `there is no ${field} ${String(wanted[0])} for it`)
    }
    return found ?? null
  }

  #readPlugins(
    owners: Readonly<Record<'service' | 'route' | 'consumer' | 'consumer_group', readonly Item[]>>,
  ): void {
    const take = (item: Item, holder: Partial<Record<string, Item>>): void => {
      const own = (field: keyof typeof owners): Item | null =>
        holder[field] ?? this.#refer(item, field, owners[field])
      const [service, route] = [own('service'), own('route') as KongRoute | null]
      const [consumer, group] = [own('consumer'), own('consumer_group')]
      const scope = { service, route, consumer, group }
      // A dangling reference must not turn the plugin into a global one.
      const found = { service, route, consumer, consumer_group: group }
      if (Object.entries(found).some(([field, each]) => !each && isGiven(item.value[field]))) return
      const { config, _config: shared } = item.value
      const usual = typeof shared === 'string' ? this.#shared[shared] : undefined
      const whole = { ...(isObject(usual) && usual), ...(isObject(config) && config) }
      this.#plugins.push({ ...item, ...scope, name: textAt(item.value, 'name'), config: whole })
    }
    for (const [field, items] of Object.entries(owners)) {
      for (const holder of items) {
        for (const item of itemsIn(holder, 'plugins')) take(item, { [field]: holder })
      }
    }
    for (const item of this.#all('plugins')) take(item, {})
    // A WebAssembly filter may reject requests, like a custom plugin.
    const takeChain = (item: Item, holder: Partial<Record<string, Item>>): void =>
      take({ ...item, value: { ...item.value, name: 'filter chain' } }, holder)
    for (const item of this.#all('filter_chains')) takeChain(item, {})
    for (const field of ['service', 'route'] as const) {
      for (const holder of owners[field]) {
        for (const item of itemsIn(holder, 'filter_chains')) takeChain(item, { [field]: holder })
      }
    }
  }

  /** Consumers of groups: `groups` of a consumer, or `consumers` of a group. */
  #members(
    groups: readonly KongGroup[],
    consumers: readonly KongConsumer[],
  ): readonly WithOwner<KongConsumer>[] {
    const listed = (holder: Item, field: string, all: readonly Item[]): readonly Item[] =>
      itemsIn(holder, `${field}s`).flatMap(
        ({ place, value }) => this.#refer({ place, value: { [field]: value } }, field, all) ?? [],
      )
    return [
      ...consumers.flatMap((owner) =>
        listed(owner, 'group', groups).map((group) => ({ ...group, owner })),
      ),
      ...groups.flatMap((group) =>
        listed(group, 'consumer', consumers).map((owner) => ({ ...group, owner })),
      ),
    ]
  }

  #nameUnknown(): void {
    const known = new Set([...ENTITIES, ...CREDENTIALS, ...HARMLESS])
    for (const { place, value } of this.#documents) {
      for (const [name, list] of Object.entries(value)) {
        const isEmpty = !Array.isArray(list) || list.length === 0
        if (known.has(name) || /^(_|x-|rbac_)/.test(name) || isEmpty) continue
        this.#remarks.lost(`${place}${name}`, 'has no counterpart')
      }
    }
  }
}

/** Indexes entities by every key that a reference may use. An id wins over a name, and a user name over a custom id. */
function buildIndex(items: readonly Item[]): ReadonlyMap<unknown, Item> {
  return new Map(
    ['custom_id', 'username', 'name', 'id'].flatMap((field) =>
      items.flatMap((item) => (isGiven(item.value[field]) ? [[item.value[field], item]] : [])),
    ),
  )
}

function itemsIn({ place, value }: Item, list: string): readonly Item[] {
  const items = value[list]
  if (!Array.isArray(items)) return []
  const before = place === '' || place.endsWith('#') ? place : `${place}.`
  return items.map((item: unknown, at) => ({
    place: `${before}${list}.${at}`,
    // Some lists may hold plain names.
    value: isObject(item) ? item : { name: item },
  }))
}

function isGiven(value: unknown): boolean {
  return value !== undefined && value !== null
}

function hasOwner<T extends { readonly owner: Item | null }>(item: T): item is T & { owner: Item } {
  return item.owner !== null
}
