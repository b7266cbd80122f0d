import type { z } from 'zod'
import { registered } from '../registry.ts'
import { findMember } from './spec-member.ts'

// No schemas here, so that gateways can load this file.

/** The access lists of extensions, by name. Each is a list of names. Its extension adds it with `declare module`. */
export interface AccessLists {}

/**
 * A member of an API and of its routes that lists who may call them. `*` stands for all. The list of a route replaces that of its API.
 * Such an API is served only on a port of the extension, which checks the list: see `PortOptions`.
 */
type AccessList = {
  /** Loads the zod schema for an API. */
  readonly schema: () => Promise<z.ZodType>
  /** Loads the zod schema for a route. */
  readonly routeSchema: () => Promise<z.ZodType>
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
  // The schema of every access list accepts only lists of names.
  return found && { name: found.name, entries: found.options as readonly string[] }
}
