import type { PluginSet } from '#shared/registry/schema.ts'
import type { RouteSpec } from '#shared/definitions/api.ts'
import type { KongConsumer } from './read/entities.ts'
import { withoutEmpty } from '../parts/values.ts'

type HeaderEdits = NonNullable<NonNullable<PluginSet['headers']>['request']>
type QueryEdits = NonNullable<NonNullable<RouteSpec['rewrite']>['query']>
type Values = Record<string, string>

/** Edits that plugins append to, in order. */
export type Edits = {
  readonly remove: Set<string>
  readonly replace: Values
  readonly set: Values
  readonly add: Values
  readonly default: Values
}

/** A plugin of Kong that identifies callers. */
export type Login = {
  readonly plugin: 'key-auth' | 'basic-auth' | 'jwt' | 'mtls'
  readonly place: string
  /** The consumer for callers without credentials. Null: they are rejected. */
  readonly anonymous: KongConsumer | null
  /** OPTIONS needs no credentials. */
  readonly isOpenToOptions: boolean
}

/** JavaScript for the value of a header or parameter. Undefined: it stays as it is. */
export type ComputedValue = {
  readonly field: 'headers' | 'querystring'
  readonly name: string
  readonly ifPresent: string | undefined
  readonly ifAbsent: string | undefined
}

/** The accumulated effect of Kong's plugins on a route. */
export type RouteDraft = {
  readonly plugins: PluginSet
  readonly request: Edits
  readonly response: Edits
  readonly query: Edits
  readonly logins: Login[]
  /** The plugin `oauth2`, if it issues tokens for client credentials. */
  oauth: {
    readonly place: string
    readonly scopes: readonly string[]
    readonly lifetimeSeconds: number
    /** Its tokens are also valid for other services. */
    readonly isGlobal: boolean
  } | null
  /** Groups of consumers, from `acl`. */
  groups: {
    readonly allow: readonly string[]
    readonly deny: readonly string[]
    readonly isHidden: boolean
  } | null
  /** The new path, with `$(uri_captures.NAME)`. */
  uri: { readonly text: string; readonly place: string } | null
  /** Headers and parameters whose values need a script. */
  readonly computed: ComputedValue[]
  /** Headers that are removed if they are blank. */
  readonly blank: string[]
  /** An internal API that receives the requests instead of the service, and the path within it. */
  internal: { readonly api: string; readonly path: string } | null
  method: string | null
  hostHeader: string | null
  /** Location of the plugin with a yearly limit, which requires a Consumer. */
  quotaPlace: string | null
  /** An unsupported setting that may have restricted access. Null: none. */
  closedBy: string | null
}

export function newDraft(): RouteDraft {
  return {
    plugins: {},
    request: newEdits(),
    response: newEdits(),
    query: newEdits(),
    logins: [],
    oauth: null,
    groups: null,
    uri: null,
    computed: [],
    blank: [],
    internal: null,
    method: null,
    hostHeader: null,
    quotaPlace: null,
    closedBy: null,
  }
}

function newEdits(): Edits {
  return { remove: new Set(), replace: {}, set: {}, add: {}, default: {} }
}

/** Returns the edits without empty groups. Undefined: there is none. */
export function headerEdits(edits: Edits): HeaderEdits | undefined {
  const groups = withoutEmpty({ ...edits, remove: [...edits.remove] })
  return Object.keys(groups).length === 0 ? undefined : groups
}

/** The same for the query, which cannot have a second value added. */
export function queryEdits(edits: Edits): QueryEdits | undefined {
  return headerEdits({ ...edits, add: {} })
}

/** Returns the script for the computed values of a route. Like Kong, it computes all of them before it changes any. */
export function scriptFor({ blank, computed }: RouteDraft): {
  readonly script?: { readonly source: string }
} {
  if (computed.length + blank.length === 0) return {}
  const edits = computed.map(({ field, name, ifPresent, ifAbsent }, at) => {
    const [owner, quoted] = [
      field === 'headers' ? 'request.headers' : 'query',
      JSON.stringify(name),
    ]
    const own = `${owner}.get(${quoted})`
    const value =
      ifPresent === ifAbsent
        ? ifPresent
        : `${own} !== null ? ${ifPresent ?? own} : ${ifAbsent ?? 'null'}`
    return {
      read: `const value${at} = ${value}`,
      write: `if (value${at}) ${owner}.set(${quoted}, value${at})\n  else ${owner}.delete(${quoted})`,
    }
  })
  const hasQuery = computed.some(({ field }) => field === 'querystring')
  const lines = [
    ...(edits.some(({ read }) => read.includes('query.get(')) || hasQuery
      ? ['const query = new URLSearchParams(request.query)']
      : []),
    ...edits.map(({ read }) => read),
    ...edits.map(({ write }) => write),
    ...(hasQuery ? ['request.query = query.toString()'] : []),
    ...blank.map(
      (name) =>
        `if (request.headers.get('${name}')?.trim() === '') request.headers.delete('${name}')`,
    ),
  ]
  return { script: { source: `function request(request) {\n  ${lines.join('\n  ')}\n}\n` } }
}
