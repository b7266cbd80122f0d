import { DEFAULTS_KEY } from '#shared/definitions/changes.ts'
import type { Definition } from '#shared/definitions/kinds.ts'
import { teamOf } from '#shared/definitions/ownership.ts'
import type { SealKeys, SecretLocation } from '#shared/definitions/secrets/seal.ts'
import { maySendTo, toSecretHost } from '#shared/definitions/secrets/secret-hosts.ts'
import {
  findGatewaySecretUses,
  NAMED_UPSTREAM,
  type SecretUse,
} from '#shared/definitions/secrets/secret-uses.ts'
import type { SecretSpec } from '#shared/definitions/secrets/secret.ts'
import { describeError } from '#shared/base/errors.ts'
import { isolateRoute, referencedKeys } from '#shared/routing/groups/references.ts'
import { findApi, findRoute, type RoutingTable } from '#shared/routing/table.ts'
import { iterateValues } from '#shared/routing/hash-map.ts'
import type { CompiledRoute, QuarantinedDefinition } from '#shared/routing/types.ts'
import type { ApiSpec, RouteSpec } from '#shared/definitions/api.ts'
import { getOrCreate } from '#shared/base/get-or-create.ts'
import { configKey, nameOfKey, type ParsedChange } from '../../base/definition-text.ts'
import { decryptSecret } from '#shared/definitions/secrets/opened-secret.ts'

const KINDS_OF_TRAFFIC = ['Api', 'Defaults', 'Upstream', 'Stream']

/**
 * The Secrets that a worker can decrypt, by name. A Secret that cannot be decrypted is reported as quarantined. So is every API with a
 * plugin that needs a missing one: such a plugin refuses all requests.
 */
export class Secrets {
  readonly #keys: SealKeys
  readonly #opened = new Map<string, DecryptedSecret>()
  /** Name → why the Secret cannot be decrypted. */
  readonly #unusable = new Map<string, string>()
  /** Key of a definition → the Secrets that its plugins and upstreams need. */
  readonly #needs = new Map<string, readonly SecretUse[]>()
  /** The Secrets that definitions need, but that this gateway has not received. Nearly always empty. */
  #missing: ReadonlySet<string> = new Set()
  /** Results of `findMissing` since the last config change. */
  #missingByRoute = new WeakMap<CompiledRoute, string | null>()
  #version = 0
  #quarantined: readonly QuarantinedDefinition[] = []

  constructor(keys: SealKeys) {
    this.#keys = keys
  }

  /** Changes whenever any Secret changes. Results based on older Secrets are then invalid. */
  get version(): number {
    return this.#version
  }

  /**
   * Returns the text of a Secret for local use. Null if it is missing or cannot be decrypted: then refuse the request.
   * To send a Secret to a server, use `getFor`. To send it to the target of a request, use `RequestSecrets`.
   */
  get(name: string): string | null {
    return this.#opened.get(name)?.text ?? null
  }

  /** Returns the team that owns a Secret, or null if `get` does. The options of other teams may only have it sent. */
  ownerOf(name: string): string | null {
    return this.#opened.get(name)?.team ?? null
  }

  /** Returns a Secret to send to a URL. Null also if its `hosts` lack that host, or a name that is sent in Host or SNI. */
  getFor(name: string, url: string, names?: readonly string[]): string | null {
    const opened = this.#opened.get(name)
    return opened !== undefined && maySendTo(opened.hosts, url, names) ? opened.text : null
  }

  /** Returns the text of a Consumer's secret, such as a result of `host.consumers` for HMAC. Null: it cannot be decrypted. */
  decrypt({
    place,
    secret,
  }: {
    readonly place: SecretLocation
    readonly secret: unknown
  }): string | null {
    try {
      return decryptSecret(this.#keys, place, secret)
    } catch {
      return null
    }
  }

  /** Returns a Secret that a route needs, but that does not exist or is withheld from this gateway's group. Null if there is none. */
  findMissing(table: RoutingTable, route: CompiledRoute): string | null {
    if (this.#missing.size === 0) return null
    return getOrCreate(this.#missingByRoute, route, () => {
      const api = findApi(table, route.api)?.definition
      const spec = api?.spec.routes[findRoute(table, route.name)?.at ?? -1]
      return api && spec ? this.#missingFor(table, api, spec) : null
    })
  }

  /** Leaves out Defaults if they only lack Secrets that no route inherits. All groups receive Defaults, but not their Secrets. */
  withoutUnusedDefaults(
    quarantined: readonly QuarantinedDefinition[],
    table: RoutingTable,
  ): readonly QuarantinedDefinition[] {
    const needed = (this.#needs.get(DEFAULTS_KEY) ?? []).filter(
      (each) => this.#whyUnusable(each) !== null,
    )
    if (needed.length === 0 || needed.some(({ secret }) => !this.#missing.has(secret)))
      return quarantined
    for (const { definition: api } of iterateValues(table.apis))
      for (const route of api.spec.routes) {
        const missing = this.#missingFor(table, api, route)
        if (needed.some(({ secret }) => secret === missing)) return quarantined
      }
    return quarantined.filter(({ kind }) => kind !== 'Defaults')
  }

  #missingFor(
    table: RoutingTable,
    api: { name: string; spec: ApiSpec },
    route: RouteSpec,
  ): string | null {
    const names = referencedKeys(isolateRoute(api, route, table.defaults.definition)).flatMap(
      (key) => {
        const { kind, name } = nameOfKey(key)
        if (kind === 'Upstream') return (this.#needs.get(key) ?? []).map(({ secret }) => secret)
        // The routes of an internal API are checked when they are called.
        return kind === 'Secret' ? name : []
      },
    )
    return names.find((name) => this.#missing.has(name)) ?? null
  }

  /** Extracts Secrets, and the APIs that use them, from changed definitions. Returns the unusable ones. Never throws. */
  adopt({ puts, deletes, mentioningSecrets }: ParsedChange): readonly QuarantinedDefinition[] {
    let isChanged = false
    for (const { kind, name } of deletes) {
      if (kind === 'Secret') isChanged = this.#forget(name) || isChanged
      isChanged = this.#needs.delete(configKey({ kind, name })) || isChanged
    }
    for (const definition of puts) {
      if (definition.kind === 'Secret') {
        this.#put(definition.name, definition.spec, teamOf(definition))
        isChanged = true
      } else if (KINDS_OF_TRAFFIC.includes(definition.kind)) {
        const uses = mentioningSecrets?.has(definition) === false ? [] : secretsNeeded(definition)
        isChanged = this.#need(configKey(definition), uses) || isChanged
      }
    }
    this.#missingByRoute = new WeakMap()
    if (!isChanged) return this.#quarantined
    const needed = this.#needs.values().flatMap((uses) => uses.map(({ secret }) => secret))
    this.#missing = new Set(
      needed.filter((name) => !this.#opened.has(name) && !this.#unusable.has(name)),
    )
    this.#quarantined = [...this.#findUnusable()]
    return this.#quarantined
  }

  #put(name: string, spec: SecretSpec, team: string): void {
    this.#forget(name)
    this.#version += 1
    try {
      const place = { kind: 'Secret', name, path: 'spec.value' }
      const text = decryptSecret(this.#keys, place, spec.value)
      this.#opened.set(name, { text, hosts: spec.hosts, team })
    } catch (error) {
      // The previous version is not used: it may have been replaced because it leaked.
      this.#unusable.set(name, describeError(error))
    }
  }

  #forget(name: string): boolean {
    const isUnusable = this.#unusable.delete(name)
    const isKnown = this.#opened.delete(name)
    if (isKnown) this.#version += 1
    return isKnown || isUnusable
  }

  /** Returns whether the definition needs Secrets now, or did before. */
  #need(key: string, uses: readonly SecretUse[]): boolean {
    if (uses.length === 0) return this.#needs.delete(key)
    this.#needs.set(key, uses)
    return true
  }

  *#findUnusable(): Generator<QuarantinedDefinition> {
    for (const [name, reason] of this.#unusable) yield { kind: 'Secret', name, reason }
    for (const [key, needed] of this.#needs) {
      const use = needed.find((each) => this.#whyUnusable(each) !== null)
      if (use === undefined) continue
      const user = use.path.endsWith('.tls.clientCertificate')
        ? '`tls.clientCertificate`'
        : 'a plugin'
      yield {
        ...nameOfKey(key),
        reason: `${user} needs the Secret ${this.#whyUnusable(use)}: requests are refused`,
      }
    }
  }

  #whyUnusable({ secret, sentTo }: SecretUse): string | null {
    if (this.#missing.has(secret))
      return `"${secret}", which does not exist, or which this gateway may not receive`
    if (!this.#opened.has(secret)) return `"${secret}", which cannot be used here`
    // The destination of a named Upstream is only known at request time.
    if (sentTo === null || sentTo.url.startsWith(NAMED_UPSTREAM)) return null
    if (this.getFor(secret, sentTo.url) !== null) return null
    return `"${secret}", whose \`hosts\` do not include ${toSecretHost(sentTo.url)}`
  }
}

type DecryptedSecret = {
  readonly text: string
  readonly hosts: SecretSpec['hosts']
  readonly team: string
}

/** Empty for an invalid definition. */
function secretsNeeded(definition: Definition): readonly SecretUse[] {
  try {
    return findGatewaySecretUses(definition)
  } catch {
    // The compiler reports the error.
    return []
  }
}
