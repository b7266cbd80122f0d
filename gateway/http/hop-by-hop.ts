import { FIELD, type FieldId } from './http1/field-names.ts'
import type { Fields } from './http1/fields.ts'

/** Hop-by-hop fields (RFC 9110 7.6.1), and the credentials for a proxy. The gateway never forwards them. */
const HOP_BY_HOP: readonly FieldId[] = [
  FIELD.CONNECTION,
  FIELD.KEEP_ALIVE,
  FIELD.PROXY_CONNECTION,
  FIELD.PROXY_AUTHENTICATE,
  FIELD.PROXY_AUTHORIZATION,
  FIELD.TE,
  FIELD.TRANSFER_ENCODING,
  FIELD.UPGRADE,
]

const IS_HOP_BY_HOP: readonly boolean[] = Array.from({ length: 32 }, (_, id) =>
  HOP_BY_HOP.some((hop) => hop === id),
)

/** Whether the gateway never forwards a field. */
export function isHopByHop(id: FieldId): boolean {
  return IS_HOP_BY_HOP[id] === true
}

/**
 * Adds the lower-case names in a Connection field to `before`. They are hop-by-hop too. Null: none so far, because the usual values
 * `keep-alive` and `close` list no field.
 */
export function namedByConnection(
  value: string,
  before: readonly string[] | null,
): readonly string[] | null {
  const lower = value.toLowerCase()
  if (lower === 'keep-alive' || lower === 'close') return before
  return [...(before ?? []), ...lower.split(',').map((name) => name.trim())]
}

/**
 * Removes the end-to-end fields that a request's Connection field lists. The target will not receive them, so routes, plugins and the
 * cache must not see them either.
 */
export function removeNamedByConnection(fields: Fields): void {
  const named = namedByConnection(fields.get('connection') ?? '', null) ?? []
  fields.keep((i) => !END_TO_END.has(fields.idAt(i)) || !fields.isNamed(i, named))
}

/** The gateway reads or replaces all other fields itself. */
const END_TO_END: ReadonlySet<FieldId> = new Set([
  FIELD.OTHER,
  FIELD.DATE,
  FIELD.TRAILER,
  FIELD.OF_PROXIES,
])

/** Removes the header lines with one of these lower-case names. */
export function without(lines: string, names: readonly string[]): string {
  let kept = ''
  // Copies runs of lines, not single lines.
  let run = 0
  for (let at = 0; at < lines.length;) {
    const end = lines.indexOf('\n', at) + 1
    if (isNamed(lines, at, names)) {
      kept += lines.slice(run, at)
      run = end
    }
    at = end
  }
  return run === 0 ? lines : kept + lines.slice(run)
}

const COLON = 58

/** Looks for the colon first: most lines have a name of another length, and then no string is created. */
function isNamed(lines: string, at: number, names: readonly string[]): boolean {
  for (const name of names) {
    const end = at + name.length
    if (lines.charCodeAt(end) === COLON && lines.slice(at, end).toLowerCase() === name) return true
  }
  return false
}

/** The gateway's entry in Via, for requests and responses. */
export const VIA = '1.1 raftway'
