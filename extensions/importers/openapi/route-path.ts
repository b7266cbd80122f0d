import { canonicalPath } from 'raftway/openapi'
import { parameterName } from '#shared/routing/match/query-parameters.ts'

/** A document path in the form that a route uses. */
export type RoutePath = {
  readonly path: string
  readonly match: 'exact' | 'template' | 'regex' | 'prefix'
  /** Some documents distinguish operations by a query string after the path. */
  readonly query?: Readonly<Record<string, string>>
  /** Parameters by the names that they have in the document, with those in the template. */
  readonly parameters: readonly { readonly name: string; readonly as: string }[]
  /** Equal for paths that differ only in the names of their parameters. */
  readonly shape: string
}

type Piece = { readonly text: string } | { readonly name: string; readonly isRest: boolean }

/** Returns the path of a route for `base` and a path template. Null: the template is malformed. */
export function routePath(base: string, template: string): RoutePath | null {
  // Some documents tell operations apart by a fragment, which no request has.
  const [path = '', ...query] = canonicalPath(template).replace(/#.*/, '').split('?')
  const pieces = splitPath(base, path)
  if (pieces === null) return null
  const conditions = parseQuery(query.join('?'))
  const shape = pieces
    .map((piece) => ('text' in piece ? piece.text : piece.isRest ? '{+}' : '{}'))
    .join('')
  const more = {
    shape: `${shape}?${JSON.stringify(conditions)}`,
    ...(conditions !== undefined && { query: conditions }),
  }
  const parameters = namedParameters(pieces)
  if (parameters.length === 0) {
    return { path: shape, match: 'exact', parameters, ...more }
  }
  if (!isTemplate(pieces)) return { path: toRegex(pieces), match: 'regex', parameters, ...more }
  let at = 0
  const written = pieces.map((piece) =>
    'text' in piece ? piece.text : `{${parameters[at++]?.as ?? ''}${piece.isRest ? '*' : ''}}`,
  )
  return { path: written.join(''), match: 'template', parameters, ...more }
}

function splitPath(base: string, path: string): readonly Piece[] | null {
  // Every second part was in braces.
  const parts = path.split(/\{([^{}]*)\}/)
  const isClean = parts.every((text, at) => at % 2 === 1 || !/[{}]/.test(text))
  if (!isClean) return null
  const pieces = parts.map((text, at): Piece => {
    if (at % 2 === 0) return { text: at === 0 ? base + text : text }
    return { name: text.replace(/\+$/, ''), isRest: text.endsWith('+') }
  })
  return pieces.filter((piece) => !('text' in piece) || piece.text !== '')
}

/** Template parameter names allow fewer characters than those of documents, and must be unique. */
function namedParameters(pieces: readonly Piece[]): RoutePath['parameters'] {
  const taken = new Set<string>()
  return pieces.flatMap((piece) => {
    if ('text' in piece) return []
    const base = piece.name.replaceAll(/[^A-Za-z0-9_-]/g, '_').replace(/^(?![A-Za-z_])/, '_')
    let as = base
    for (let count = 2; taken.has(as); count++) as = `${base}_${count}`
    taken.add(as)
    return [{ name: piece.name, as }]
  })
}

/** In a template, parameters must not be adjacent, and one that spans slashes must come last. */
function isTemplate(pieces: readonly Piece[]): boolean {
  return pieces.every((piece, at) => {
    const next = pieces[at + 1]
    if ('text' in piece || next === undefined) return true
    return 'text' in next && !piece.isRest
  })
}

function toRegex(pieces: readonly Piece[]): string {
  const parts = pieces.map((piece) => {
    if ('text' in piece) return piece.text.replaceAll(/[\\.+*?()|[\]{}^$]/g, String.raw`\$&`)
    return piece.isRest ? '.*' : '[^/]+'
  })
  return `^${parts.join('')}$`
}

function parseQuery(query: string): Readonly<Record<string, string>> | undefined {
  const pairs = query.split('&').flatMap((pair) => {
    const value = pair.slice(pair.indexOf('=') + 1)
    // A value that is a parameter does not constrain the request.
    return pair.includes('=') && !value.includes('{') ? [[parameterName(pair), value]] : []
  })
  return pairs.length === 0 ? undefined : Object.fromEntries(pairs)
}
