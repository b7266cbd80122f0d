import { asRegExp, below, parseExpression, type Expression } from '../../parts/expression.ts'
import type { Directive } from '../read/parse.ts'
import type { Remarks } from '../../parts/remarks.ts'
import { nestScope, within, type Scope } from '../read/scope.ts'

/** A `location`. */
export type Location = {
  /** `prefix` also stands for the server itself, which serves what no location does. */
  readonly kind: 'exact' | 'prefix' | 'expression' | 'named'
  /** The path, its beginning, or the name with `@`. */
  readonly text: string
  /** Only for the kind `expression`. */
  readonly expression: Expression | null
  /** `^~`: no expression of the same level is tried. */
  readonly isFinal: boolean
  readonly scope: Scope
  readonly outer: Location | null
  /** Null: the server itself. */
  readonly directive: Directive | null
}

/** Reads the locations of a server, including nested ones. The first one is the server itself. */
export function readLocations(server: Scope, remarks: Remarks): readonly Location[] {
  const root: Location = {
    kind: 'prefix',
    text: '',
    expression: null,
    isFinal: false,
    // The server's own directives have already been evaluated.
    scope: nestScope(server, []),
    outer: null,
    directive: null,
  }
  const all: Location[] = [root]
  const levels = new Map<Location, readonly Location[]>()
  const add = (directives: readonly Directive[], outer: Location): void => {
    const siblings = directives
      .filter(({ name }) => name === 'location')
      .map((directive) => readLocation(directive, outer))
    levels.set(outer, siblings)
    for (const location of siblings) {
      if (!isReachable(location, (parent) => levels.get(parent ?? root) ?? [])) {
        remarks.note(
          `${location.directive?.place}: no request reaches this location in nginx, so it is left out`,
        )
        continue
      }
      all.push(location)
      add(location.scope.directives, location)
    }
  }
  add(server.directives, root)
  const isThere = all.some(
    ({ kind, text, directive }) => kind === 'prefix' && text === '' && directive !== null,
  )
  return isThere ? all.filter((location) => location !== root) : all
}

/** nginx chooses the longest prefix level by level, and never returns from a level to try the locations nested in another one. */
function isReachable(
  { kind, outer, text }: Location,
  childrenOf: (parent: Location | null) => readonly Location[],
): boolean {
  if (kind === 'expression' || kind === 'named') return true
  // Within an expression, nginx only tries other expressions.
  if (outer?.kind === 'expression') return false
  for (let here = outer; here !== null; here = here.outer) {
    const { length } = here.text
    const isTaken = childrenOf(here.outer).some((other) =>
      other.kind === 'prefix'
        ? other.text.length > length && text.startsWith(other.text)
        : other.kind === 'exact' && kind === 'exact' && other.text === text,
    )
    if (isTaken) return false
  }
  return true
}

/** Whether a location, or one around it, includes a missing file. That file may contain checks, rewrites and locations. */
export function isIncomplete(location: Location | null): boolean {
  if (location === null) return false
  return (
    location.scope.directives.some(({ name }) => name === 'missing_file') ||
    isIncomplete(location.outer)
  )
}

function readLocation(directive: Directive, outer: Location): Location {
  const [first = '', second] = directive.args
  const [, glued = '', rest = ''] = /^(=|\^~|~\*|~)?([^]*)$/.exec(first) ?? []
  const sign = second === undefined ? glued : first
  const text = second ?? rest
  const isExpression = sign === '~' || sign === '~*'
  return {
    kind: text.startsWith('@')
      ? 'named'
      : isExpression
        ? 'expression'
        : sign === '='
          ? 'exact'
          : 'prefix',
    // Every path starts with a slash, so `/` is the catch-all.
    text: text === '/' && sign !== '=' ? '' : text,
    expression: isExpression ? parseExpression(text, sign === '~*') : null,
    isFinal: sign === '^~',
    scope: within(outer.scope, directive.block),
    outer: outer.directive === null ? null : outer,
    directive,
  }
}

/** The expressions that nginx tries for paths whose longest prefix is this location, in order. */
export function expressionsFor(location: Location, all: readonly Location[]): readonly Location[] {
  if (isIncomplete(location)) return []
  const found: Location[] = []
  const add = (outer: Location | null): void => {
    found.push(...all.filter((other) => other.kind === 'expression' && other.outer === outer))
  }
  if (location.directive !== null) add(location)
  for (let here: Location | null = location; here !== null; here = here.outer) {
    if (!here.isFinal) add(here.outer)
  }
  return found
}

/** Returns the location with the longest prefix of a path. On a tie, the nested one wins. */
export function longestPrefix(path: string, all: readonly Location[]): Location | undefined {
  return all
    .filter(({ kind, text }) => kind === 'prefix' && path.startsWith(text))
    .toSorted((a, b) => a.text.length - b.text.length)
    .at(-1)
}

/** Returns the location of a path, or of all paths with a prefix. Null: that depends on the rest of the path. Undefined: none. */
export function locate(
  path: string,
  isWhole: boolean,
  all: readonly Location[],
): Location | null | undefined {
  const exact = all.find(({ kind, text }) => kind === 'exact' && text === path)
  if (isWhole && exact !== undefined) return exact
  const isSplit = all.some(
    ({ kind, text }) =>
      (kind === 'exact' && text.startsWith(path)) ||
      (kind === 'prefix' && text.startsWith(path) && text !== path),
  )
  if (!isWhole && isSplit) return null
  const prefix = longestPrefix(path, all)
  if (prefix === undefined) return undefined
  for (const location of expressionsFor(prefix, all)) {
    const { expression } = location
    if (expression === null) continue
    const { takes } = isWhole ? whole(expression, path) : below(expression, path)
    if (takes === 'some') return null
    if (takes === 'all') return all.some(({ outer }) => outer === location) ? null : location
  }
  return prefix
}

function whole(expression: Expression, path: string): { readonly takes: 'all' | 'none' | 'some' } {
  const pattern = asRegExp(expression)
  if (pattern === null) return { takes: 'some' }
  return { takes: pattern.test(path) ? 'all' : 'none' }
}
