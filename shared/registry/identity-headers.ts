import { normalHeaderName } from '../text/name-spellings.ts'
import { listPluginRules } from './sections.ts'

/** The request headers from which the targets of an API learn who calls, besides the default ones. Names are normalized and sorted. */
export type IdentityHeaders = {
  /** The gateway sets them. */
  readonly set: readonly string[]
  /** Clients send them, and only a route that has verified them may forward them. */
  readonly verified: readonly string[]
  /** The same for schemes of Authorization, which other routes may use for other credentials. */
  readonly schemes: readonly string[]
}

/** Shared by all APIs without such headers. */
export const NO_IDENTITY_HEADERS: IdentityHeaders = { set: [], verified: [], schemes: [] }

/** Returns `before` with the identity headers that the manifests declare for these plugins. It is the same object if they add none. */
export function withIdentityHeaders(
  before: IdentityHeaders,
  plugins: object | null | undefined,
): IdentityHeaders {
  if (plugins === undefined) return before
  const all = listPluginRules(plugins).map(({ rules, options }) => rules.identityHeaders?.(options))
  const join = (kind: keyof IdentityHeaders): readonly string[] => {
    const own = all.flatMap((each) => each?.[kind] ?? []).map(normalHeaderName)
    const names = new Set([...before[kind], ...own])
    return names.size === before[kind].length ? before[kind] : [...names].toSorted()
  }
  const [set, verified, schemes] = [join('set'), join('verified'), join('schemes')]
  const isSame = set === before.set && verified === before.verified && schemes === before.schemes
  return isSame ? before : { set, verified, schemes }
}
