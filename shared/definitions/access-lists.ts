import type { z } from 'zod'
import { unionOfGroups } from '../groups.ts'
import { registered } from '../registry.ts'
import { findMember } from './spec-member.ts'

// No schemas here, so that gateways can load this file.

/** The access lists of extensions, by name. Each is a list of gateway groups. Its extension adds it with `declare module`. */
export interface AccessLists {}

/**
 * A member of an API and of its routes that lists the services that may call them, by their gateway groups. `*` stands for all. The list of a route replaces that of its API.
 * Such an API is served only on a port of the extension, which checks the list: see `PortOptions`.
 */
export type AccessList = {
  /** Loads the zod schema for an API. */
  readonly schema: () => Promise<z.ZodType>
  /** Loads the zod schema for a route. */
  readonly routeSchema: () => Promise<z.ZodType>
  /** The status and code for a caller that is not listed: `403 CALLER_NOT_ALLOWED`. */
  readonly refusal: string
  /** The field of access records that contains the calling group. `hop` tells which side has written a record. */
  readonly callerField: string
  /** The field that contains the called group. */
  readonly calleeField: string
  /** The request header that contains the calling group, in lower case. Routes can match on it. */
  readonly callerHeader: string
  /** Applications call a group by its name as the host, with or without this suffix. */
  readonly hostSuffix: string
  /** The member of `discover` with which a route calls a group. Its value is the name of the group. */
  readonly provider: string
}

declare module '../extension.ts' {
  interface Extension {
    /** Members of APIs and routes. Add their types to `AccessLists`. */
    readonly accessLists?: { readonly [Name in keyof AccessLists]?: AccessList }
  }
}

/** The access lists of all extensions, by name. */
export const ACCESS_LISTS: ReadonlyMap<string, AccessList> = new Map(
  registered().extensions.flatMap(({ accessLists = {} }) =>
    Object.entries<AccessList>(accessLists),
  ),
)

/** Returns the access list that the spec of an API or a route has itself. Null: it has none. */
export function findAccessList(
  spec: Readonly<Record<string, unknown>>,
): { readonly name: string; readonly entries: readonly string[] } | null {
  const found = findMember(ACCESS_LISTS, spec)
  // The schema of every access list accepts only lists of groups.
  return found && { name: found.name, entries: found.options as readonly string[] }
}

/** Returns the access list of an API, with everyone who may call any of its routes. Null: it has none. */
export function mergeAccessLists(
  spec: Readonly<Record<string, unknown>> & {
    readonly routes: readonly Readonly<Record<string, unknown>>[]
  },
): ReturnType<typeof findAccessList> {
  const own = findAccessList(spec)
  if (own === null) return null
  const entries = spec.routes.flatMap((route) => (findAccessList(route) ?? own).entries)
  return { name: own.name, entries: unionOfGroups(entries) }
}
