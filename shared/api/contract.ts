import type { z } from 'zod'
import type { Kind } from '../definitions/kinds.ts'
import type { ErrorCode } from '../base/errors.ts'

/**
 * One call of the admin API. Routing, input validation, the OpenAPI document, and the types of the command line and
 * the console are all derived from it.
 */
export type Contract = {
  /** The operation id in the OpenAPI document. */
  readonly id: string
  readonly tag: string
  /** Method and path. `{name}` matches one segment. */
  readonly route: `${'GET' | 'PUT' | 'PATCH' | 'POST' | 'DELETE'} /${string}`
  readonly summary: string
  /** The right that the caller needs. It is checked before any input is validated. */
  readonly need: RequiredRight | ((line: RequestLine) => RequiredRight)
  /** Constraints on path parameters. Without one, a parameter is any string. */
  readonly params?: Fields
  /** Strings, integers, booleans, enums or arrays of strings. A name that ends in `.*` collects all with that prefix. */
  readonly query?: Fields
  readonly headers?: Fields
  /** A missing body is validated as `{}`. */
  readonly body?: z.ZodType
  /** The status on success. Default 200, or 204 if `response` is null. */
  readonly status?: number
  readonly response: Content
  /** Further responses that are not errors, by status. */
  readonly otherResponses?: Readonly<Record<number, Content>>
  /** Errors that are specific to this call. */
  readonly errors?: readonly ErrorCode[]
  /** Making the call twice does no harm, so clients repeat it after a lost response. Not needed for GET, or with an Idempotency-Key. */
  readonly isRepeatable?: true
  /** Only the console makes this call, so `raftway/client` omits it. */
  readonly isForConsole?: true
  /** Only gateways and nodes make this call, so the OpenAPI document omits it. */
  readonly isInternal?: true
  /** The response stays open, so its duration is not measured. */
  readonly isOpenEnded?: true
  /** Unknown query parameters are ignored instead of rejected. */
  readonly isLenient?: true
}

/** The `tag` of the calls of operators' extensions. */
export const CUSTOM_TAG = 'Custom extensions'

/** Schemas of parameters or headers, by name. */
export type Fields = Readonly<Record<string, z.ZodType>>

/** A response body: JSON with a schema, other media types, or null for none. */
export type Content =
  | z.ZodType
  | { readonly mediaTypes: readonly string[]; readonly schema?: z.ZodType }
  | null

/** What a required right may depend on. */
export type RequestLine = {
  readonly params: Readonly<Record<string, unknown>>
  readonly query: URLSearchParams
}

/**
 * What a call needs permission for:
 *
 * - discover: see the members
 * - metrics: read a node's metrics
 * - read: read definitions and their history
 * - observe: see which requests gateways have served
 * - watch: receive changes
 * - follow: watch as a gateway, with sealed secrets
 * - report: report what a gateway serves
 * - relay: report usage for many gateways, as nodes do
 * - enrol: get a certificate
 * - write: write definitions
 * - replace: replace all definitions at once
 * - rollback: return to an earlier config
 * - operate: manage members, leadership and keys
 */
export type Right =
  | 'discover'
  | 'metrics'
  | 'read'
  | 'observe'
  | 'watch'
  | 'follow'
  | 'report'
  | 'relay'
  | 'enrol'
  | 'write'
  | 'replace'
  | 'rollback'
  | 'operate'

/** Rights to act as a gateway. A call that needs one specifies the gateway. */
type GatewayRight = 'follow' | 'report'

/** The right that a call needs, limited to a kind or a gateway if the call concerns only one. `open` needs no right. */
export type RequiredRight =
  | 'open'
  | {
      readonly right: Exclude<Right, GatewayRight>
      readonly kind?: Kind
      readonly gateway?: undefined
      readonly group?: string | undefined
    }
  | {
      readonly right: GatewayRight
      readonly gateway: string
      readonly kind?: undefined
      /** The group that the gateway asks to join. Omitted: the one that it is in. */
      readonly group?: string | undefined
    }

/** Makes a type read-only at every level. */
export type Frozen<T> = T extends object ? { readonly [K in keyof T]: Frozen<T[K]> } : T

type ParamNames<Route> = Route extends `${string}{${infer Name}}${infer Rest}`
  ? Name | ParamNames<Rest>
  : never

/** The path parameters of a call. */
export type ParamsOf<C extends Pick<Contract, 'route'>> = Readonly<
  Record<ParamNames<C['route']>, string>
>

/** The validated query or headers of a call. */
export type FieldsOf<C, Part extends 'query' | 'headers'> =
  C extends Record<Part, infer F extends Fields> ? z.output<z.ZodObject<F>> : unknown

/** The validated body of a call. */
export type BodyOf<C> = C extends { body: infer B extends z.ZodType } ? z.output<B> : undefined

/** The JSON response of a call. */
export type ResponseOf<C> = C extends { response: infer R extends z.ZodType }
  ? Frozen<z.output<R>>
  : void

/** What a client sends with a call. */
export type InputOf<C extends Pick<Contract, 'route'>> = {
  readonly query?: C extends { query: infer F extends Fields }
    ? Frozen<z.input<z.ZodObject<F>>>
    : never
  readonly headers?: C extends { headers: infer F extends Fields } ? z.input<z.ZodObject<F>> : never
  readonly body?: C extends { body: infer B extends z.ZodType } ? Frozen<z.input<B>> : never
} & ([ParamNames<C['route']>] extends [never] ? unknown : { readonly params: ParamsOf<C> })

/** Declares a group of calls. Each key becomes the id of its call, and `tag` is their section in the OpenAPI document. */
export function defineContracts<const Group extends Record<string, Omit<Contract, 'id' | 'tag'>>>(
  tag: string,
  group: Group,
) {
  const entries = Object.entries(group).map(([id, contract]) => [id, { id, tag, ...contract }])
  // The keys are those of `group`.
  return Object.fromEntries(entries) as {
    readonly [Id in keyof Group]: Group[Id] & Pick<Contract, 'id' | 'tag'>
  }
}

/** Splits the route of a call. */
export function methodAndPath({ route }: Pick<Contract, 'route'>): {
  readonly method: string
  readonly path: string
} {
  const [method = '', path = ''] = route.split(' ')
  return { method, path }
}

/** Returns what happens if a call arrives twice: see `Repetition` in cli/client/transport.ts. */
export function repetitionOf(
  contract: Pick<Contract, 'route' | 'headers' | 'isRepeatable'>,
): 'harmless' | 'keyed' | 'unsafe' {
  if (contract.route.startsWith('GET') || contract.isRepeatable) return 'harmless'
  return contract.headers?.['Idempotency-Key'] === undefined ? 'unsafe' : 'keyed'
}

/** The status of a successful response. */
export function successStatus({ status, response }: Contract): number {
  return status ?? (response === null ? 204 : 200)
}

/**
 * Marks a schema that the OpenAPI document replaces with the named component. Definitions are declared this way:
 * loading their schemas would double the run time of `raftway get`, and nodes validate them in steps.
 */
export function documentedAs<S extends z.ZodType>(component: string, schema: S): S {
  return schema.meta({ 'x-component': component })
}
