import type { ApiSpec } from '#shared/definitions/api.ts'
import { splitList } from '../components/format.ts'

/** The inputs of the form that adds an API. */
export type NewApi = {
  readonly name: string
  /** Host and path, or one of them: `api.example.com/shop/`, `/shop/`. */
  readonly address: string
  /** `http://10.0.0.7:9000`, with a path if the target serves the API under one. */
  readonly target: string
  readonly access: 'open' | 'key'
  /** Gateway groups, separated by commas. Omitted or empty: the default group. */
  readonly groups?: string
  /** Omitted or empty: that of the user's token, or the default one. */
  readonly team?: string
}

export type ApiDraft = {
  readonly kind: 'Api'
  readonly name: string
  readonly team?: string
  readonly spec: ApiSpec
}

/** Derives a valid name from user input: `Pet Store` becomes `pet-store`. */
export function nameFrom(text: string): string {
  return text
    .toLowerCase()
    .replace(/[^a-z0-9.]+/g, '-')
    .replace(/^[.-]+|[.-]+$/g, '')
}

/** Builds the definition from the inputs. The node validates it. */
export function draftApi({
  name,
  address,
  target,
  access,
  groups: list = '',
  team = '',
}: NewApi): ApiDraft {
  const groups = splitList(list)
  const { host, path } = splitAddress(address, name)
  const { origin, prefix } = splitTarget(target)
  return {
    kind: 'Api',
    name,
    ...(team === '' ? {} : { team }),
    spec: {
      ...(groups.length === 0 ? {} : { groups }),
      ...(host === '' ? {} : { hosts: [host] }),
      routes: [{ path, ...(prefix === null ? {} : { rewrite: { prefix } }) }],
      upstream: { targets: [{ url: origin }] },
      ...(access === 'key' ? { plugins: { 'key-auth': {} } } : {}),
    },
  }
}

/** Splits `https://api.example.com/shop/`, in which each part is optional. Without a path, the API serves the whole host. */
function splitAddress(
  address: string,
  name: string,
): { readonly host: string; readonly path: string } {
  const text = address.trim().replace(/^https?:\/\//i, '')
  if (text === '') return { host: '', path: `/${name}/` }
  const [, host = '', path = ''] = /^([^/]*)(.*)$/s.exec(text) ?? []
  return { host: host.replace(/:\d+$/, '').toLowerCase(), path: path === '' ? '/' : path }
}

/**
 * Splits the address of a target. `prefix` replaces the beginning of the path that clients call; null if the address has
 * no path, not even `/`: then the path stays as it is.
 */
function splitTarget(target: string): {
  readonly origin: string
  readonly prefix: string | null
} {
  const text = target.trim()
  const whole = /^[a-z]+:\/\//i.test(text) || text === '' ? text : `http://${text}`
  const [, origin = whole, path = ''] = /^([a-z]+:\/\/[^/?#]*)(\/[^?#]*)?/i.exec(whole) ?? []
  return { origin, prefix: path === '' ? null : path }
}

/** Shows with an example what the target gets: `/shop/x` → `http://10.0.0.7:9000/v2/x`. */
export function buildExample(api: NewApi): { readonly from: string; readonly to: string } {
  const { host, path } = splitAddress(api.address, api.name)
  const { origin, prefix } = splitTarget(api.target)
  const rest = path.endsWith('/') ? 'x' : '/x'
  const sent =
    prefix === null ? path + rest : prefix.replace(/\/$/, '') + `/${rest.replace(/^\//, '')}`
  return { from: `${host}${path}${rest}`, to: `${origin}${sent}` }
}
