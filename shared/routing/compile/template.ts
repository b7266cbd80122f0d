import { BoundedMap } from '../../base/bounded-map.ts'
import { normalPath, placeInPath } from '../match/normal-path.ts'
import { compileRegex, groupsPathMax, quoteRegex, type Range } from './regex.ts'
import { encodeRequestTarget } from './rewrite.ts'

/**
 * A parsed path template. `/pets/{id}/toys` becomes the literals `/pets/` and `/toys` with one segment between them, which the index
 * can match.
 *
 * The index cannot match text after a parameter in the same segment, as in `{name}.json`. From the last text that it can match,
 * `expression` takes over.
 */
export type Template = {
  /** Literal texts, with the rest of one segment between each pair. There is at least one. The first is the literal prefix. */
  readonly texts: readonly [string, ...string[]]
  /** What may follow the last text: nothing, anything, or whatever `expression` allows for the whole path. */
  readonly end: 'end' | 'rest' | 'expression'
  /** RE2 source for the whole path. Null unless `end` is `expression`. */
  readonly expression: string | null
}

type Piece = { readonly type: 'text' | 'parameter' | 'rest'; readonly text: string }

const NAME = /^[A-Za-z_][A-Za-z0-9_-]*\*?$/

/** Parses a template, or returns what is wrong with it, in one sentence. */
export function parseTemplate(
  path: string,
):
  | { readonly ok: true; readonly template: Template }
  | { readonly ok: false; readonly reason: string } {
  const pieces = split(path)
  const reason = typeof pieces === 'string' ? pieces : whatIsWrong(pieces)
  if (typeof pieces === 'string' || reason !== null) return { ok: false, reason: reason ?? '' }
  return { ok: true, template: assemble(pieces) }
}

function split(path: string): Piece[] | string {
  const pieces: Piece[] = []
  let at = 0
  while (at < path.length) {
    if (path[at] === '}') return `has an unmatched "}" at ${at}`
    if (path[at] !== '{') {
      const brace = path.slice(at).search(/[{}]/)
      const end = brace < 0 ? path.length : at + brace
      pieces.push({ type: 'text', text: path.slice(at, end) })
      at = end
      continue
    }
    const close = path.indexOf('}', at)
    if (close < 0) return `has a "{" at ${at} that is never closed`
    const name = path.slice(at + 1, close)
    if (!NAME.test(name)) return `has a parameter {${name}} that is not {name} or {name*}`
    const isRest = name.endsWith('*')
    pieces.push({ type: isRest ? 'rest' : 'parameter', text: isRest ? name.slice(0, -1) : name })
    at = close + 1
  }
  return pieces
}

function whatIsWrong(pieces: readonly Piece[]): string | null {
  const seen = new Set<string>()
  for (const [at, piece] of pieces.entries()) {
    if (piece.type === 'text') continue
    const next = pieces[at + 1]
    if (seen.has(piece.text)) return `uses the parameter {${piece.text}} twice`
    seen.add(piece.text)
    if (piece.type === 'rest' && next !== undefined) {
      return `has {${piece.text}*} before the end, but a rest parameter must come last`
    }
    if (next !== undefined && next.type !== 'text') {
      return `has {${next.text}} directly after {${piece.text}}, with no separator between them`
    }
  }
  return null
}

function assemble(pieces: readonly Piece[]): Template {
  const texts: [string, ...string[]] = ['']
  for (const [at, piece] of pieces.entries()) {
    if (piece.type === 'rest') return { texts, end: 'rest', expression: null }
    if (piece.type === 'text') {
      texts[texts.length - 1] = piece.text
      continue
    }
    const next = pieces[at + 1]
    if (next !== undefined && !next.text.startsWith('/')) {
      return { texts, end: 'expression', expression: buildExpression(pieces) }
    }
    texts.push('')
  }
  return { texts, end: 'end', expression: null }
}

function buildExpression(pieces: readonly Piece[]): string {
  const kinds = { text: quoteRegex, parameter: () => '([^/]+)', rest: () => '((?s:.*))' }
  return `^${pieces.map((piece) => kinds[piece.type](piece.text)).join('')}\\z`
}

/** Finds the parameters of a template in the normalized path of a request that matches it. */
type Reader = {
  readonly names: readonly string[]
  readonly placesIn: (path: string) => readonly Range[]
}

const READERS_MAX = 1_000
const READERS = new BoundedMap<string, Reader>(READERS_MAX)

/** Returns the names of a template's parameters, without `*`. */
export function listTemplateParameters(template: string): readonly string[] {
  return createReader(template).names
}

/**
 * Returns the value of a parameter in a path that matches the template, as the client sent it. Null: the template has no such parameter.
 */
export function rawPathValue(template: string, path: string, name: string): string | null {
  const { names, placesIn } = createReader(template)
  const at = names.indexOf(name)
  const place = at < 0 ? undefined : placesIn(normalPath(path))[at]
  return place === undefined ? null : partOfPath(path, place)
}

/** Like `rawPathValue`, with its escapes decoded. */
export function pathValue(template: string, path: string, name: string): string | null {
  const raw = rawPathValue(template, path, name)
  return raw === null ? null : decodedPart(raw)
}

/** Returns a part of the normalized path as the client sent it. */
export function partOfPath(path: string, [start, end]: Range): string {
  return path.slice(placeInPath(path, start), placeInPath(path, end))
}

/** Decodes a part of a path. One with malformed escapes stays as it is. */
export function decodedPart(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    return text
  }
}

function createReader(template: string): Reader {
  return READERS.get(template) ?? READERS.set(template, makeReader(template))
}

function makeReader(template: string): Reader {
  const given = split(template)
  if (typeof given === 'string') return { names: [], placesIn: () => [] }
  const pieces = given.map(({ type, text }) => ({
    type,
    text: type === 'text' ? normalPath(encodeRequestTarget(text)) : text,
  }))
  const names = pieces.flatMap(({ type, text }) => (type === 'text' ? [] : text))
  const { expression } = assemble(pieces)
  const compiled = expression === null ? null : compileRegex(expression)
  if (compiled?.ok !== true) return { names, placesIn: (path) => placesBySegment(pieces, path) }
  const { regex } = compiled
  const charsMax = groupsPathMax(regex)
  return {
    names,
    placesIn: (path) => (path.length > charsMax ? [] : (regex.placesOfMatch(path)?.slice(1) ?? [])),
  }
}

/** For templates whose parameters are whole segments. */
function placesBySegment(pieces: readonly Piece[], path: string): readonly Range[] {
  const places: Range[] = []
  let at = 0
  for (const { type, text } of pieces) {
    if (type === 'text') {
      at += text.length
      continue
    }
    const slash = type === 'rest' ? -1 : path.indexOf('/', at)
    const end = slash < 0 ? path.length : slash
    places.push([at, end])
    at = end
  }
  return places
}
