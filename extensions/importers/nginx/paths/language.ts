import { unreachable } from '../../../../shared/assert.ts'
import { quoteRegex } from '../../../../shared/routing/compile/regex.ts'

// nginx tries expressions before plain prefixes. In Raftway the longer literal text wins. So an expression has to stand once more
// below each prefix, with that prefix as its literal text. The rest follows from the derivative of the expression (Brzozowski).

/** A part of an expression, as far as matching is concerned. */
export type Node =
  | { readonly type: 'nothing' | 'empty' | 'start' | 'end' }
  | { readonly type: 'set'; readonly source: string; readonly has: (character: string) => boolean }
  | { readonly type: 'sequence'; readonly first: Node; readonly rest: Node }
  | { readonly type: 'choice'; readonly options: readonly Node[] }
  | { readonly type: 'repeat'; readonly of: Node; readonly min: number; readonly max: number }

const NOTHING: Node = { type: 'nothing' }
export const EMPTY: Node = { type: 'empty' }
export const ANY: Node = { type: 'set', source: '.', has: () => true }
export const ANYTHING: Node = { type: 'repeat', of: ANY, min: 0, max: Infinity }

/** Quotes a text for RE2 as a person would: without `\Q`. */
export function quoted(text: string): string {
  return /^[\w/ -]*$/.test(text)
    ? text
    : Array.from(text, (character) =>
        /[\w/ -]/.test(character)
          ? character
          : /[.*+?()[\]{}|^$\\]/.test(character)
            ? `\\${character}`
            : quoteRegex(character),
      ).join('')
}

export function sequence(first: Node, rest: Node): Node {
  if (first.type === 'nothing' || rest.type === 'nothing') return NOTHING
  if (first.type === 'empty') return rest
  if (rest.type === 'empty') return first
  if (first.type === 'sequence') return sequence(first.first, sequence(first.rest, rest))
  return { type: 'sequence', first, rest }
}

export function choice(options: readonly Node[]): Node {
  const flat = options.flatMap((option) => (option.type === 'choice' ? option.options : option))
  const known = new Map<string, Node>()
  for (const option of flat) {
    if (option.type !== 'nothing') known.set(`${option.type === 'empty'} ${print(option)}`, option)
  }
  const different = [...known.values()]
  const [only] = different
  if (only === undefined) return NOTHING
  return different.length === 1 ? only : { type: 'choice', options: different }
}

/** The texts that may follow a character, in all texts that begin with it. */
export function derivative(node: Node, character: string, isStart: boolean): Node {
  switch (node.type) {
    case 'nothing':
    case 'empty':
    case 'start':
    case 'end':
      return NOTHING
    case 'set':
      return node.has(character) ? EMPTY : NOTHING
    case 'choice':
      return choice(node.options.map((option) => derivative(option, character, isStart)))
    case 'repeat': {
      const { of, min, max } = node
      if (max === 0) return NOTHING
      const left: Node = { type: 'repeat', of, min: Math.max(0, min - 1), max: max - 1 }
      return sequence(derivative(of, character, isStart), max === 1 ? EMPTY : left)
    }
    case 'sequence': {
      const taken = sequence(derivative(node.first, character, isStart), node.rest)
      if (!isNullable(node.first, isStart)) return taken
      return choice([taken, derivative(node.rest, character, isStart)])
    }
    default:
      return unreachable(node)
  }
}

/** Whether a node takes the empty text wherever it stands. `$` only does at the end. */
export function isNullable(node: Node, isStart: boolean): boolean {
  switch (node.type) {
    case 'nothing':
    case 'end':
    case 'set':
      return false
    case 'empty':
      return true
    case 'start':
      return isStart
    case 'choice':
      return node.options.some((option) => isNullable(option, isStart))
    case 'repeat':
      return node.min === 0 || isNullable(node.of, isStart)
    case 'sequence':
      return isNullable(node.first, isStart) && isNullable(node.rest, isStart)
    default:
      return unreachable(node)
  }
}

/** Behind the first character, `^` takes nothing. */
export function withoutStart(node: Node): Node {
  switch (node.type) {
    case 'start':
      return NOTHING
    case 'choice':
      return choice(node.options.map(withoutStart))
    case 'sequence':
      return sequence(withoutStart(node.first), withoutStart(node.rest))
    case 'repeat': {
      const of = withoutStart(node.of)
      if (of.type === 'nothing') return node.min === 0 ? EMPTY : NOTHING
      return { ...node, of }
    }
    default:
      return node
  }
}

/** Drops `.*` and `.*$` at the end. */
export function withoutRest(node: Node): Node {
  if (node.type === 'choice') return choice(node.options.map(withoutRest))
  if (node.type === 'repeat')
    return node.of === ANY && node.min === 0 && node.max === Infinity ? EMPTY : node
  if (node.type !== 'sequence') return node
  const rest = withoutRest(node.rest)
  if (rest.type === 'empty') return withoutRest(node.first)
  const isAny = rest.type === 'end' && withoutRest(node.first).type === 'empty'
  return isAny ? EMPTY : sequence(node.first, rest)
}

export function print(node: Node): string {
  switch (node.type) {
    case 'nothing':
      return '[^\\x00-\\x{10FFFF}]'
    case 'empty':
      return ''
    case 'start':
      return '^'
    case 'end':
      return '$'
    case 'set':
      return node.source
    case 'choice': {
      const [empty, others] = [
        node.options.some(({ type }) => type === 'empty'),
        node.options.filter(({ type }) => type !== 'empty'),
      ]
      const all = others.map(print).join('|')
      return empty ? `(?:${all})?` : all
    }
    case 'repeat':
      return grouped(node.of) + times(node.min, node.max)
    case 'sequence':
      return inSequence(node.first) + inSequence(node.rest)
    default:
      return unreachable(node)
  }
}

function inSequence(node: Node): string {
  const isOpen = node.type === 'choice' && !node.options.some(({ type }) => type === 'empty')
  return isOpen ? `(?:${print(node)})` : print(node)
}

function grouped(node: Node): string {
  return node.type === 'set' ? node.source : `(?:${print(node)})`
}

function times(min: number, max: number): string {
  if (min === 0 && max === Infinity) return '*'
  if (min === 1 && max === Infinity) return '+'
  if (min === 0 && max === 1) return '?'
  if (min === max) return min === 1 ? '' : `{${min}}`
  return `{${min},${max === Infinity ? '' : max}}`
}

/** The fixed texts of a node: `api|admin`. Null: there are others, or many. */
export function wordsOf(node: Node): readonly string[] | null {
  const WORDS_MAX = 64
  switch (node.type) {
    case 'empty':
      return ['']
    case 'set': {
      const plain = node.source.replace(/^\\(?=\W)/, '')
      return plain.length === 1 ? [plain] : null
    }
    case 'choice': {
      const all = node.options.map(wordsOf)
      return all.every((words) => words !== null) && all.flat().length <= WORDS_MAX
        ? all.flat()
        : null
    }
    case 'repeat': {
      if (node.max > 1) return null
      const words = wordsOf(node.of)
      return words === null ? null : node.min === 0 ? ['', ...words] : words
    }
    case 'sequence': {
      const [first, rest] = [wordsOf(node.first), wordsOf(node.rest)]
      if (first === null || rest === null || first.length * rest.length > WORDS_MAX) return null
      return first.flatMap((start) => rest.map((end) => start + end))
    }
    default:
      return null
  }
}

/** Whatever does not begin with one of the words, to the end of the text. */
export function without(words: readonly string[]): Node {
  if (words.includes('')) return NOTHING
  const firsts = [...new Set(words.map((word) => word.charAt(0)))]
  if (firsts.length === 0) return EMPTY
  const list = firsts.map((first) => (/[\]\\^-]/.test(first) ? `\\${first}` : first)).join('')
  const other: Node = {
    type: 'set',
    source: `[^${list}]`,
    has: (character) => !firsts.includes(character),
  }
  const longer = firsts.map((first) => {
    const rest = words.filter((word) => word.startsWith(first)).map((word) => word.slice(1))
    const set: Node = {
      type: 'set',
      source: quoted(first),
      has: (character) => character === first,
    }
    return sequence(set, without(rest))
  })
  return choice([{ type: 'end' }, other, ...longer])
}
