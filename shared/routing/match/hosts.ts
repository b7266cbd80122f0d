/**
 * A parsed host pattern. `exact` is one name. `below` (`*.x`) is every name below `name`. `suffix` (`.x`) is the name and every name
 * below it. `any` applies to an API without hosts.
 */
export type HostPattern = {
  readonly type: 'exact' | 'below' | 'suffix' | 'any'
  /** Lower case, without the leading `.` or `*.`. Empty for `any`. */
  readonly name: string
  /** The text as users write it, in lower case: `api.example.com`, `.example.com`, `*.example.com`, `*`. */
  readonly text: string
}

export const ANY_HOST: HostPattern = { type: 'any', name: '', text: '*' }

/** The host of an internal API in the table. Client requests have lower-case hosts without a slash, so none has this one. */
export function internalHost(api: string): string {
  return `${INTERNAL}${api}`
}

/** Whether a host is that of an internal API, or of those with `callers`. */
export function isInternalHost(host: string): boolean {
  return host.startsWith(INTERNAL)
}

const INTERNAL = 'Api/'

/** The host of all APIs with `callers` in the table. No API has a name with `*`. */
export const MESH_HOST = `${INTERNAL}*callers`

/** Parses a host that the schema has accepted. */
export function parseHost(host: string): HostPattern {
  const text = host.toLowerCase()
  const type = text.startsWith('*.') ? 'below' : text.startsWith('.') ? 'suffix' : 'exact'
  const name = text.slice({ exact: 0, suffix: 1, below: 2 }[type])
  return { type, name, text }
}
