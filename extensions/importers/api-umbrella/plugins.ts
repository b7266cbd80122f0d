import type { PluginSet } from '#shared/registry/schema.ts'
import { headersOptions } from './headers.ts'
import type { Protection } from './protection.ts'
import type { Settings } from './settings.ts'

/** All plugins that apply to a route, by name. */
export type Plugins = Readonly<Record<string, unknown>>

/** Where requests may carry a key: members of `key-auth`. */
export type KeyLocations = NonNullable<PluginSet['key-auth']>

/** Settings shared by all backends. */
export type PluginParts = {
  readonly keyLocations: KeyLocations
  /** Stores credentials for a target as a Secret, and returns its name. */
  readonly secretFor: (value: string) => string
}

/** The plugins of a route with this protection. Everything else follows from the settings. */
export function buildPlugins(
  { needsKey, ...protection }: Protection,
  settings: Settings,
  { keyLocations, secretFor }: PluginParts,
): Plugins {
  const { roles, networks, referers, limits } = protection
  const basic = settings.http_basic_auth ?? ''
  const headers = headersOptions(
    settings,
    basic === '' ? null : `Basic {{secret.${secretFor(basic)}}}`,
  )
  const plugins: { readonly [Name in keyof PluginSet]: PluginSet[Name] | null } = {
    'require-https': requireHttps(protection),
    'ip-allow': networks && { networks: [...networks] },
    'referer-allow': referers && { referers: [...referers] },
    'key-auth': {
      ...keyLocations,
      ...emailVerified(protection),
      ...(passesKey(settings) ? { keep: true } : {}),
    },
    authentication: {
      ...(needsKey ? {} : { require: 'none' }),
      headers: { consumer: 'X-Api-User-Id', roles: 'X-Api-Roles' },
    },
    roles: roles.length === 0 ? null : { all: [...roles] },
    'rate-limit': {
      headers: 'x-ratelimit',
      ...(limits.length === 0 ? {} : { limits: [...limits] }),
    },
    headers,
    cache: { perCaller: false },
  }
  return Object.fromEntries(Object.entries(plugins).filter(([, options]) => options !== null))
}

function passesKey(settings: Settings): boolean {
  return settings.pass_api_key_header === true || settings.pass_api_key_query_param === true
}

function requireHttps({
  httpsFromMs,
  redirects,
}: Pick<Protection, 'httpsFromMs' | 'redirects'>): PluginSet['require-https'] | null {
  if (httpsFromMs === Infinity) return null
  if (httpsFromMs !== -Infinity) return { from: momentText(httpsFromMs) }
  return redirects ? { action: 'redirect' } : {}
}

function emailVerified({
  verifiedFromMs,
}: Pick<Protection, 'verifiedFromMs'>): Pick<KeyLocations, 'emailVerified'> {
  if (verifiedFromMs === Infinity) return {}
  return {
    emailVerified: verifiedFromMs === -Infinity ? true : { from: momentText(verifiedFromMs) },
  }
}

function momentText(ms: number): string {
  return new Date(ms).toISOString().replace('.000Z', 'Z')
}

/**
 * Moves shared plugins into the API. `common` is what most routes have. Returns each route's overrides, with `false` for a plugin that
 * it lacks.
 */
export function differences(common: Plugins, own: Plugins): Plugins {
  const names = new Set([...Object.keys(common), ...Object.keys(own)])
  const changed = [...names].flatMap((name): [string, unknown][] => {
    if (JSON.stringify(common[name]) === JSON.stringify(own[name])) return []
    if (name === 'roles') return [[name, rolesBeside(common[name], own[name])]]
    return [[name, own[name] ?? false]]
  })
  return Object.fromEntries(changed)
}

type Roles = { readonly all: readonly string[] }

/** A route's roles add to those of its API, unless the route overrides them. */
function rolesBeside(common: unknown, own: unknown): unknown {
  if (own === undefined) return false
  if (common === undefined) return own
  const [ofApi, ofRoute] = [common as Roles, own as Roles]
  const isMore = ofApi.all.every((role) => ofRoute.all.includes(role))
  if (!isMore) return { all: ofRoute.all, mode: 'override' }
  return { all: ofRoute.all.filter((role) => !ofApi.all.includes(role)) }
}

/** Whether the API and its routes can both have `headers`. A header of the API also applies to routes that do not override it. */
export function mayShareHeaders(common: Plugins, others: readonly Plugins[]): boolean {
  const names = headerNames(common['headers'])
  return others.every((own) => names.isSubsetOf(headerNames(own['headers'])))
}

function headerNames(options: unknown): ReadonlySet<string> {
  const { request, response } = (options ?? {}) as NonNullable<PluginSet['headers']>
  return new Set(
    Object.entries({ request, response }).flatMap(([part, edits]) =>
      [...Object.keys({ ...edits?.set, ...edits?.default }), ...(edits?.remove ?? [])].map(
        (name) => `${part} ${name.toLowerCase()}`,
      ),
    ),
  )
}
