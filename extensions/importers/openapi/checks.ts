import { isObject, type JsonObject } from '#shared/text/json.ts'
import { toList } from './servers.ts'
import type { ApiDocument, Operation } from './document.ts'

/** A security scheme that the old gateway checked. */
export type Scheme =
  | { readonly type: 'key'; readonly in: 'header' | 'query' | 'cookie'; readonly name: string }
  | { readonly type: 'token'; readonly token: Token }
  /** Something that has no equivalent here, with its location. */
  | { readonly type: 'unknown'; readonly place: string; readonly text: string }

/** Tokens of one issuer, and where clients send them. */
type Token = {
  readonly issuer: string
  readonly jwks: string
  readonly audiences: readonly string[]
  readonly places: { readonly header?: string | false; readonly query?: string }
}

export type Fault = { readonly place: string; readonly text: string }

export type Plugins = Readonly<Record<string, unknown>>

/** Plugins that enforce an operation's requirements, or the reason why there are none. */
export type Checks =
  | { readonly ok: true; readonly plugins: Plugins; readonly faults: readonly Fault[] }
  | { readonly ok: false; readonly faults: readonly Fault[] }

/** Schemes that are all required. */
type Item = readonly Scheme[]

/**
 * Converts `security` to plugins: one item must be satisfied, with all of its schemes. An item that cannot be checked is omitted if
 * another one remains, which admits fewer clients, never more.
 */
export function convertSecurity(
  { root, placeOf }: ApiDocument,
  operation: Operation,
  schemeOf: (name: string) => Scheme,
): Checks {
  const own = operation.value['security']
  const place = own === undefined ? placeOf('security') : `${operation.place}.security`
  const given = toList(own ?? root['security']).map((item) =>
    Object.keys(isObject(item) ? item : {}),
  )
  const items = given
    .filter((names) => names.length > 0)
    // An item that requires a key and a token is redundant if a key alone is enough.
    .filter((names) => !given.some((other) => isSubset(other, names)))
    .map((names) => names.map(schemeOf))
  const isOptional = given.some((names) => names.length === 0)
  const faults = items.flat().flatMap((scheme) => (scheme.type === 'unknown' ? [scheme] : []))
  const usable = items.filter((item) => item.every(({ type }) => type !== 'unknown'))
  if (usable.length === 0) {
    return faults.length === 0 ? { ok: true, plugins: {}, faults } : { ok: false, faults }
  }
  const plugins = buildPlugins(usable, isOptional)
  if (plugins !== null) return { ok: true, plugins, faults }
  const text = 'no plugin can require these credentials together'
  return { ok: false, faults: [...faults, { place, text }] }
}

function isSubset(names: readonly string[], others: readonly string[]): boolean {
  const isSmaller = names.length > 0 && names.length < others.length
  return isSmaller && names.every((name) => others.includes(name))
}

/** Null: no combination of plugins is as strict as these items. */
function buildPlugins(items: readonly Item[], isOptional: boolean): Plugins | null {
  const keys = unique(items.flat().flatMap((scheme) => (scheme.type === 'key' ? [scheme] : [])))
  const tokens = unique(
    items.flat().flatMap((scheme) => (scheme.type === 'token' ? [scheme.token] : [])),
  )
  const isAny = items.every((item) => item.length === 1)
  // Each key with each token, or the plugins would let other pairs pass.
  const isAll =
    !isOptional &&
    items.every((item) => item.length === 2 && new Set(item.map(({ type }) => type)).size === 2) &&
    items.length === keys.length * tokens.length
  const keyAuth = keyOptions(keys)
  const jwt = tokenOptions(tokens)
  if (!(isAny || isAll) || keyAuth === null || jwt === null) return null
  return {
    ...(isOptional && { authentication: { require: 'none' } }),
    // A key identifies the program, and a token its user.
    ...(isAll && { authentication: { require: 'all', agreeOn: false } }),
    ...(keys.length > 0 && { 'key-auth': keyAuth }),
    ...(tokens.length > 0 && { jwt }),
  }
}

function unique<T>(values: readonly T[]): readonly T[] {
  return [...new Map(values.map((value) => [JSON.stringify(value), value])).values()]
}

/** Null: the plugin supports only one parameter and one cookie. */
function keyOptions(keys: readonly Extract<Scheme, { type: 'key' }>[]): JsonObject | null {
  const namesIn = (place: string): readonly string[] =>
    keys.flatMap((key) => (key.in === place ? [key.name] : []))
  const [headers, queries, cookies] = ['header', 'query', 'cookie'].map(namesIn)
  if ((queries?.length ?? 0) > 1 || (cookies?.length ?? 0) > 1) return null
  const [header = false, ...others] = headers ?? []
  const isUsual = header !== false && header.toLowerCase() === 'x-api-key'
  return {
    ...(others.length > 0 ? { header: headers } : !isUsual && { header }),
    ...(queries?.[0] !== undefined && { query: queries[0] }),
    ...(cookies?.[0] !== undefined && { cookie: cookies[0] }),
    keep: true,
  }
}

/** Null: the plugin looks for all tokens in the same places. */
function tokenOptions(tokens: readonly Token[]): JsonObject | null {
  const [first, ...others] = tokens
  if (first === undefined) return {}
  const places = JSON.stringify(first.places)
  if (others.some((token) => JSON.stringify(token.places) !== places)) return null
  const common = { consumer: { required: false }, ...first.places, keep: true }
  if (others.length === 0) {
    const { issuer, jwks, audiences } = first
    return { keys: [{ jwks }], issuers: [issuer], audiences, ...common }
  }
  const keys = tokens.map(({ issuer, jwks, audiences }) => ({ jwks, issuer, audiences }))
  return { keys, ...common }
}
