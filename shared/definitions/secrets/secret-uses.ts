import type { Definition, DefinitionInput } from '../kinds.ts'
import { destinationsOf } from '../sinks/destinations.ts'
import { secretsInScript } from '../../text/script-names.ts'
import { secretsIn } from '../../text/value-template.ts'

// No schemas here, so that gateways can load this file.

/** One place where a definition uses a Secret. Paths begin at the definition: `spec.authorization`. */
export type SecretUse = {
  /** Name of the Secret. */
  readonly secret: string
  readonly path: string
  /**
   * The URL that receives the value, and the path of that URL in the definition. Null: the value stays in the process.
   */
  readonly sentTo: SentTo | null
}

/** Before the name of an Upstream, in place of the URLs of its targets. */
export const NAMED_UPSTREAM = 'upstream:'

type SentTo = { readonly url: string; readonly path: string }

/**
 * The path of a `{secret: NAME}`, with `*` for every element. `sentTo` is the member beside it that holds the receiving
 * URL.
 */
type Place = { readonly at: string; readonly sentTo: string | null }

/**
 * Places in the spec of a kind. A test compares this table and PLUGIN_PLACES with the schemas, so that no field is
 * forgotten.
 */
const SPEC_PLACES: Readonly<Record<string, readonly Place[]>> = {
  Webhook: [{ at: 'authorization', sentTo: 'url' }],
}

/** Places in the options of a plugin, on an Api or a route. */
const PLUGIN_PLACES: Readonly<Record<string, readonly Place[]>> = {
  jwt: [{ at: 'keys.*', sentTo: null }],
  'oauth2-introspection': [{ at: 'clientSecret', sentTo: 'url' }],
  oidc: [
    { at: 'clientSecret', sentTo: 'issuer' },
    { at: 'sessionSecret', sentTo: null },
  ],
}

/** Finds the Secrets that a definition names. */
export function secretUsesOf(definition: Definition | DefinitionInput): readonly SecretUse[] {
  const uses: SecretUse[] = []
  const { kind, spec } = definition
  collect({ value: spec, path: 'spec' }, SPEC_PLACES[kind], uses)
  if (kind === 'Sink') {
    const found: SecretUse[] = []
    collectAll({ value: spec, path: 'spec' }, found)
    sendTo(destinationsOf(spec), found, uses)
  }
  if (kind !== 'Api' && kind !== 'Defaults') return uses
  if (kind === 'Defaults') {
    collectPlugins({ value: spec.plugins, path: 'spec.plugins' }, [], uses)
    return uses
  }
  collectPlugins({ value: spec.plugins, path: 'spec.plugins' }, targetsOfApi(spec), uses)
  for (const [at, route] of spec.routes.entries()) {
    const path = `spec.routes.${at}`
    const root = { value: route.plugins, path: `${path}.plugins` }
    collectPlugins(root, targetsOfRoute(route, path, spec), uses)
  }
  return uses
}

type ApiPart = Pick<Extract<DefinitionInput, { kind: 'Api' }>['spec'], 'plugins' | 'upstream'>
type RoutePart = ApiPart & { readonly split?: unknown }

/** The targets that get the headers of an Api for certain. A route may have another upstream, or plugins that change this. */
function targetsOfApi(spec: ApiPart & { readonly routes: readonly RoutePart[] }): SentTo[] {
  const isPlain = ({ plugins, split, upstream }: RoutePart): boolean =>
    plugins === undefined && split === undefined && upstream === undefined
  return spec.plugins?.reply || !spec.routes.some(isPlain) ? [] : targetsOf(spec, 'spec')
}

function targetsOfRoute(route: RoutePart, path: string, api: ApiPart): SentTo[] {
  const reply = route.plugins?.reply ?? api.plugins?.reply
  if (reply || route.split !== undefined) return []
  return route.upstream === undefined ? targetsOf(api, 'spec') : targetsOf(route, path)
}

function targetsOf({ upstream }: ApiPart, path: string): SentTo[] {
  if (upstream === undefined) return []
  if (typeof upstream === 'string')
    return [{ url: `${NAMED_UPSTREAM}${upstream}`, path: `${path}.upstream` }]
  // A Secret with `hosts` never goes from one Api to another.
  if (upstream.api !== undefined)
    return [{ url: `api:${upstream.api}`, path: `${path}.upstream.api` }]
  const targets = upstream.targets ?? []
  return targets.map(({ url }, at) => ({ url, path: `${path}.upstream.targets.${at}.url` }))
}

/** `targets` get the headers for requests. */
function collectPlugins(
  { value: plugins, path }: Placed,
  targets: readonly SentTo[],
  uses: SecretUse[],
): void {
  for (const [name, value] of Object.entries(plugins ?? {})) {
    const root = { value, path: `${path}.${name}` }
    const read = SECRETS_IN_TEXT[name]
    if (read !== undefined) {
      const found: SecretUse[] = []
      collectTexts(root, read, found)
      sendTo(name === 'headers' ? targets : [], found, uses)
      continue
    }
    if (name === 'model') {
      collectProviders(root, targets, uses)
      continue
    }
    for (const key of name === 'jwt' ? valuesAt(root, 'keys.*') : []) {
      const sentTo = memberOf(key, 'jwks').value === undefined ? 'issuer' : 'jwks'
      collect(key, [{ at: 'token', sentTo }], uses)
    }
    const places = PLUGIN_PLACES[name]
    if (places === undefined) collectAll(root, uses)
    else collect(root, places, uses)
  }
}

/** The keys of the plugin `model`. Its own goes to `targets`, that of a provider to the provider's Upstream. */
function collectProviders(root: Placed, targets: readonly SentTo[], uses: SecretUse[]): void {
  const keyOf = (holder: Placed): SecretUse[] => {
    const found: SecretUse[] = []
    collectAll(memberOf(holder, 'key'), found)
    return found
  }
  sendTo(targets, keyOf(root), uses)
  const providers = memberOf(root, 'providers')
  for (const name of Object.keys(providers.value ?? {})) {
    const provider = memberOf(providers, name)
    const { value, path } = memberOf(provider, 'upstream')
    const servers = typeof value === 'string' ? [{ url: `${NAMED_UPSTREAM}${value}`, path }] : []
    sendTo(servers, keyOf(provider), uses)
  }
}

/** Adds each use once for every server that gets the value. */
function sendTo(servers: readonly SentTo[], found: readonly SecretUse[], uses: SecretUse[]): void {
  for (const use of found) {
    if (servers.length === 0) uses.push(use)
    for (const sentTo of servers) uses.push({ ...use, sentTo })
  }
}

/** Plugins whose texts name Secrets, and how to find the names. */
const SECRETS_IN_TEXT: Readonly<Record<string, (text: string) => readonly string[]>> = {
  headers: secretsIn,
  script: secretsInScript,
}

/** Finds Secrets that texts name. */
function collectTexts(
  { value, path }: Placed,
  read: (text: string) => readonly string[],
  uses: SecretUse[],
): void {
  if (typeof value === 'string') {
    for (const secret of read(value)) uses.push({ secret, path, sentTo: null })
    return
  }
  if (value === null || typeof value !== 'object') return
  for (const [key, member] of Object.entries(value)) {
    collectTexts({ value: member, path: `${path}.${key}` }, read, uses)
  }
}

/**
 * Finds every `{secret: NAME}` in the options of a plugin without listed places. Operators' own plugins may use one
 * anywhere.
 */
function collectAll({ value, path }: Placed, uses: SecretUse[]): void {
  if (value === null || typeof value !== 'object') return
  for (const [key, member] of Object.entries(value)) {
    if (key === 'secret' && typeof member === 'string') {
      uses.push({ secret: member, path, sentTo: null })
    } else collectAll({ value: member, path: `${path}.${key}` }, uses)
  }
}

type Placed = { readonly value: unknown; readonly path: string }

function collect(root: Placed, places: readonly Place[] = [], uses: SecretUse[]): void {
  for (const { at, sentTo } of places) {
    const target = sentTo === null ? null : memberOf(root, sentTo)
    const url = target?.value
    const goesTo = typeof url === 'string' ? { url, path: target?.path ?? '' } : null
    for (const { value, path } of valuesAt(root, at)) {
      const secret = memberOf({ value, path }, 'secret').value
      if (typeof secret === 'string') uses.push({ secret, path, sentTo: goesTo })
    }
  }
}

function valuesAt(root: Placed, at: string): readonly Placed[] {
  if (!at.endsWith('.*')) return [memberOf(root, at)]
  const { value, path } = memberOf(root, at.slice(0, -2))
  return Array.isArray(value)
    ? value.map((each: unknown, place) => ({ value: each, path: `${path}.${place}` }))
    : []
}

/** Returns an undefined value if the parent is no object, such as the `false` that disables a plugin. */
function memberOf({ value, path }: Placed, name: string): Placed {
  const isThere = value !== null && typeof value === 'object' && Object.hasOwn(value, name)
  const member = isThere ? (value as Readonly<Record<string, unknown>>)[name] : undefined
  return { value: member, path: `${path}.${name}` }
}
