type Parameters = ReadonlyMap<string, readonly string[]>

const NONE: readonly string[] = []
const EMPTY: Parameters = new Map()

let lastQuery = ''
let lastParameters = EMPTY

/**
 * Returns all values of a query parameter, in order. `+` is a space, and malformed escapes stay unchanged. The name `*` gives the
 * whole query, if there is one.
 *
 * The last query is cached. So a request is parsed once, even if its candidates need several parameters, and not at all
 * if they need none.
 */
export function queryValues(query: string, name: string): readonly string[] {
  if (name === '*') return query === '' ? NONE : [query]
  if (query !== lastQuery) {
    lastParameters = parseQuery(query)
    lastQuery = query
  }
  return lastParameters.get(name) ?? NONE
}

/** Returns the decoded name of one `name=value`. */
export function parameterName(pair: string): string {
  const equals = pair.indexOf('=')
  return decode(equals < 0 ? pair : pair.slice(0, equals))
}

function parseQuery(query: string): Parameters {
  const parameters = new Map<string, string[]>()
  for (const pair of query.split('&')) {
    if (pair === '') continue
    const name = parameterName(pair)
    const equals = pair.indexOf('=')
    const value = equals < 0 ? '' : decode(pair.slice(equals + 1))
    const known = parameters.get(name)
    if (known === undefined) parameters.set(name, [value])
    else known.push(value)
  }
  return parameters
}

function decode(text: string): string {
  const spaced = text.includes('+') ? text.replaceAll('+', ' ') : text
  if (!spaced.includes('%')) return spaced
  // Most texts decode in one piece. Otherwise each run of escapes is decoded separately.
  return decoded(spaced) ?? spaced.replace(/(?:%[0-9A-Fa-f]{2})+/g, (run) => decoded(run) ?? run)
}

function decoded(text: string): string | null {
  try {
    return decodeURIComponent(text)
  } catch {
    return null
  }
}
