import { allowedName, Names } from '../parts/names.ts'
import type { Field } from './field.ts'
import type { Target } from './model.ts'
import type { GroupsOf } from './segments.ts'

/** An API that requests enter by a `tyk://` address, as an internal Api. */
export type Loop = {
  readonly definition: Field
  /** The name of the internal Api. */
  readonly name: string
}

/** Resolves `tyk://` addresses, and records the APIs that they lead to. */
export class Loops {
  /** Names of all Apis. */
  readonly names = new Names()
  readonly #definitions: readonly Field[]
  readonly #groupsOf: GroupsOf
  readonly #used = new Map<Field, Loop>()

  constructor(definitions: readonly Field[], groupsOf: GroupsOf) {
    this.#groupsOf = groupsOf
    this.#definitions = definitions
  }

  get all(): readonly Loop[] {
    return [...this.#used.values()]
  }

  /** Returns the target for a `tyk://` address. Null: see `resolve`. */
  target(address: string, self: Field): Target | null {
    const found = this.resolve(address, self)
    return found && { upstream: { api: found.api }, path: found.path.replace(/\/+$/, '') }
  }

  /**
   * Returns the internal Api for an address, and the path in it. `self` is the definition that contains the address. Null: no file has
   * the API, it has versions, it is missing from a segment of `self`, or its target would get a different path
   * than in Tyk.
   */
  resolve(address: string, self: Field): { readonly api: string; readonly path: string } | null {
    const [, host = '', path = ''] = /^tyk:\/\/([^/?]+)(.*)$/.exec(address) ?? []
    const isNamed = (each: Field): boolean => {
      const { id, name } = readTraits(each)
      return id === host || (allowedName(host) !== '' && allowedName(name) === allowedName(host))
    }
    const definition = host === 'self' ? self : this.#definitions.find(isNamed)
    if (definition === undefined) return null
    // In Tyk, a loop cannot reach an API that the gateway has not loaded.
    const loaded = this.#groupsOf(definition)
    if (this.#groupsOf(self).some((group) => !loaded.includes(group))) return null
    const { name, listenPath, strips, hasVersions } = readTraits(definition)
    const front = listenPath.replace(/\/$/, '')
    const isInside = `${path}/`.startsWith(`${front}/`)
    if (hasVersions || listenPath.includes('{') || (!isInside && !strips)) return null
    const loop = this.#used.get(definition) ?? {
      definition,
      name: this.names.allocate(`${name}-internal`, 'internal'),
    }
    this.#used.set(definition, loop)
    return { api: loop.name, path: isInside ? path : `${front}${path}` }
  }
}

type Traits = Readonly<
  Record<'id' | 'name' | 'listenPath', string> & Record<'strips' | 'hasVersions', boolean>
>

function readTraits(field: Field): Traits {
  const tyk = field.at('x-tyk-api-gateway')
  const listen = tyk.at('server', 'listenPath')
  return {
    id: field.at('api_id').text || tyk.at('info', 'id').text,
    // Text after `#` is a category.
    name: (field.at('name').text || tyk.at('info', 'name').text).replace(/#.*/, ''),
    listenPath: field.at('proxy', 'listen_path').text || listen.at('value').text || '/',
    strips: field.at('proxy', 'strip_listen_path').isOn || listen.at('strip').isOn,
    hasVersions:
      field.at('version_data', 'not_versioned').value === false ||
      field.at('version_data', 'versions').members.length > 1 ||
      tyk.at('info', 'versioning', 'enabled').isOn,
  }
}
