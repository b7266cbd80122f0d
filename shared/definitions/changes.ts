import type { Definition, Kind } from './kinds.ts'

/** One change to the config: a definition written or deleted. */
export type DefinitionChange<D = Definition> =
  | { readonly op: 'put'; readonly definition: D }
  | { readonly op: 'delete'; readonly kind: Kind; readonly name: string }

/** Identifies a definition among all kinds. */
export function definitionKey(kind: string, name: string): string {
  return `${kind}/${name}`
}

/** Returns the kind and name in the key of a definition, or in that of an inline upstream, such as `Api/shop /orders`. */
export function splitKey(key: string): { readonly kind: string; readonly name: string } {
  const [kind = '', name = ''] = key.split(/[/ ]/, 2)
  return { kind, name }
}

/** The key of Defaults, of which there is one. */
export const DEFAULTS_KEY = definitionKey('Defaults', 'default')

/** The role in the origin of a revision that a caller of APIs has caused, by signing up or by sending a key that is adopted. There may be thousands per day. */
export const SELF_SERVICE_ROLE = 'self-service'

/** Whether a caller of APIs has caused a write or a revision. */
export function isSelfService(write: {
  readonly origin?: { readonly role?: string | null | undefined } | undefined
}): boolean {
  return write.origin?.role === SELF_SERVICE_ROLE
}
