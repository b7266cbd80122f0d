import {
  ANY,
  ANYTHING,
  choice,
  derivative,
  EMPTY,
  isNullable,
  print,
  quoted,
  sequence,
  without,
  withoutRest,
  withoutStart,
  wordsOf,
  type Node,
} from './language.ts'

/** An expression of nginx (PCRE) for paths. */
export type Expression = {
  /** In RE2 syntax, with `(?i)` where letter case does not matter. */
  readonly source: string
  readonly ignoresCase: boolean
  /** False: RE2 cannot say it. `source` and `node` then also take other paths, never fewer. */
  readonly isExact: boolean
  readonly node: Node
  /** Names of its groups by number, from 1. */
  readonly groups: readonly (string | null)[]
}

/** Reads an expression. Never fails: what it cannot read takes every path, and is not exact. */
export function parseExpression(source: string, ignoresCase: boolean): Expression {
  const reader = new Reader(source, ignoresCase)
  const node = reader.read()
  const text = reader.isExact ? reader.rewritten() : print(node) || '.*'
  return {
    source: reader.ignoresCase && !text.startsWith('(?i)') ? `(?i)${text}` : text,
    ignoresCase: reader.ignoresCase,
    isExact: reader.isExact,
    node,
    groups: reader.groups,
  }
}

/** Which paths with a beginning an expression takes. */
export type Below =
  | { readonly takes: 'none' | 'all' }
  /** `source` takes just those paths. */
  | { readonly takes: 'some'; readonly source: string }

/** Returns what an expression takes of the paths that begin with `text`. */
export function below(expression: Expression, text: string): Below {
  let node = sequence(ANYTHING, sequence(expression.node, ANYTHING))
  let isStart = true
  for (const character of text) {
    node = derivative(node, character, isStart)
    if (isStart) node = withoutStart(node)
    isStart = false
  }
  // Whatever follows a match does not matter.
  node = withoutRest(node)
  if (node.type === 'nothing') return { takes: 'none' }
  if (isNullable(node, isStart)) return { takes: 'all' }
  if (text === '') return { takes: 'some', source: expression.source }
  const rest = print(node)
  const flag = expression.ignoresCase ? 'i' : ''
  const isPlain = flag === '' && node.type !== 'choice'
  return {
    takes: 'some',
    source: `^${quoted(text)}${isPlain ? rest : `(?${flag}:${rest})`}`,
  }
}

/** Reads the syntax of PCRE that configurations use. */
class Reader {
  ignoresCase: boolean
  isExact = true
  readonly groups: (string | null)[] = []
  readonly #text: string
  #at = 0
  #isUnreadable = false
  /** Pieces of the source that RE2 writes otherwise: start, end, and what stands there. */
  readonly #changes: { readonly from: number; readonly to: number; readonly by: string }[] = []

  constructor(text: string, ignoresCase: boolean) {
    this.#text = text
    this.ignoresCase = ignoresCase
  }

  read(): Node {
    const flag = /^\(\?i\)/.exec(this.#text)
    if (flag !== null) {
      this.ignoresCase = true
      this.#at = flag[0].length
    }
    const node = this.#choice()
    if (this.#at === this.#text.length && !this.#isUnreadable) return node
    this.isExact = false
    return ANYTHING
  }

  rewritten(): string {
    let text = ''
    let at = 0
    for (const { from, to, by } of this.#changes) {
      text += this.#text.slice(at, from) + by
      at = to
    }
    return text + this.#text.slice(at)
  }

  #choice(): Node {
    const options = [this.#sequence()]
    while (this.#take('|')) options.push(this.#sequence())
    return choice(options)
  }

  #sequence(): Node {
    const parts: Node[] = []
    while (this.#at < this.#text.length && !/[|)]/.test(this.#text.charAt(this.#at))) {
      parts.push(this.#repeated())
    }
    return parts.reduceRight((rest, part) => sequence(part, rest), EMPTY)
  }

  #repeated(): Node {
    const of = this.#single()
    const sign = this.#match(/(?:[*+?]|\{(\d+)(,?)(\d*)\})/y)
    if (sign === null) return of
    // A possessive repetition takes fewer texts than a greedy one.
    if (this.#take('+')) this.isExact = false
    else this.#take('?')
    const [text, from = '', comma = '', to = ''] = sign
    const [min, max] = {
      '*': [0, Infinity],
      '+': [1, Infinity],
      '?': [0, 1],
    }[text] ?? [Number(from), comma === '' ? Number(from) : to === '' ? Infinity : Number(to)]
    return { type: 'repeat', of, min: min ?? 0, max: max ?? Infinity }
  }

  #single(): Node {
    const start = this.#at
    if (this.#take('^')) return { type: 'start' }
    if (this.#take('$')) return { type: 'end' }
    if (this.#take('.')) return ANY
    if (this.#take('(')) return this.#group(start)
    const set = this.#match(/\[\^?\]?(?:\\[^]|\[:\^?\w+:\]|[^\]\\])*\]/y)
    if (set !== null) return this.#set(set[0])
    const escape = this.#match(/\\(?:x[\dA-Fa-f]{2}|[^])/y)
    if (escape !== null) return this.#escape(escape[0], start)
    const [character = ''] = this.#match(/[^]/uy) ?? []
    return this.#set(character)
  }

  #group(start: number): Node {
    const [mark = ''] = this.#match(/\?(?:P?<(?![=!])\w+>|'\w+'|:|[=!>|]|<[=!]|#|\w+[:)])/y) ?? []
    const name = /^\?(?:P?<|')(\w+)/.exec(mark)?.[1]
    if (mark === '' || name !== undefined) this.groups.push(name ?? null)
    if (name !== undefined && !mark.startsWith('?P')) {
      this.#changes.push({ from: start, to: this.#at, by: `(?P<${name}>` })
    }
    const inside = this.#choice()
    if (!this.#take(')')) this.isExact = false
    if (mark === '' || mark === '?:' || name !== undefined) return inside
    const words = mark === '?!' ? wordsOf(inside) : null
    if (words !== null) {
      const rest = this.#match(/(?:\.\*\$?|\(\.\*\)\$?)?(?=$|\))/y)
      if (rest !== null && !rest[0].includes('(')) {
        const other = without(words)
        this.#changes.push({ from: start, to: this.#at, by: `(?:${print(other)})` })
        return other
      }
    }
    this.isExact = false
    // An option such as `(?i)` changes all that follows.
    if (mark.endsWith(')')) this.#isUnreadable = true
    if (mark === '?>') return inside
    // Without the condition of a look-around it takes more texts.
    return /^\?(?:<?[=!]|#)$/.test(mark) ? EMPTY : ANYTHING
  }

  #escape(text: string, start: number): Node {
    const letter = text.charAt(1)
    if (letter === 'A') return { type: 'start' }
    if (letter === 'z' || letter === 'Z') {
      this.#changes.push({ from: start, to: this.#at, by: '$' })
      return { type: 'end' }
    }
    if (/[bBGKQRX1-9kgpP]/.test(letter)) {
      this.isExact = false
      return /[bBGK]/.test(letter) ? EMPTY : ANYTHING
    }
    // RE2 refuses escapes of letters that mean nothing, and of some marks.
    if (!/[\w.*+?()[\]{}|^$\\/-]/.test(letter)) {
      this.#changes.push({ from: start, to: this.#at, by: letter })
      return this.#set(letter)
    }
    return this.#set(letter === '/' || letter === '-' ? letter : text)
  }

  #set(source: string): Node {
    const isPlain = source.length === 1 && !/[\\[]/.test(source)
    const text = isPlain ? quoted(source) : source
    try {
      const inScript = text.replaceAll(/\[:(\^?)(\w+):\]/g, (_, not: string, name: string) =>
        not === '' ? (CLASSES[name] ?? '') : '',
      )
      const test = new RegExp(`^${inScript}$`, `s${this.ignoresCase ? 'i' : ''}`)
      return { type: 'set', source: text, has: (character) => test.test(character) }
    } catch {
      this.isExact = false
      return ANY
    }
  }

  #take(text: string): boolean {
    if (!this.#text.startsWith(text, this.#at)) return false
    this.#at += text.length
    return true
  }

  #match(pattern: RegExp): RegExpExecArray | null {
    pattern.lastIndex = this.#at
    const found = pattern.exec(this.#text)
    if (found !== null) this.#at = pattern.lastIndex
    return found
  }
}

const CLASSES: Readonly<Record<string, string>> = {
  alpha: 'A-Za-z',
  digit: '0-9',
  alnum: 'A-Za-z0-9',
  lower: 'a-z',
  upper: 'A-Z',
  space: '\\s',
  xdigit: 'A-Fa-f0-9',
  punct: '!-/:-@[-`{-~',
}

/** The only texts that an expression for whole texts takes: `^(films|music)\.a\.example$`. Null: there are others. */
export function expressionWords(source: string): readonly string[] | null {
  const whole = /^\^([^]*)\$$/.exec(source)?.[1]
  if (whole === undefined) return null
  const { isExact, node } = parseExpression(whole, false)
  return isExact ? wordsOf(node) : null
}

/** Returns the expression as one of JavaScript, for texts that are known already. Null: it has no exact equivalent. */
export function asRegExp({ ignoresCase, isExact, source }: Expression): RegExp | null {
  const text = source
    .replace(/^\(\?i\)/, '')
    .replaceAll('(?P<', '(?<')
    .replaceAll(/\\[^]|\[:(\w+):\]/g, (whole, name?: string) =>
      whole === '\\A' ? '^' : (CLASSES[name ?? ''] ?? whole),
    )
  try {
    return isExact ? new RegExp(text, ignoresCase ? 'is' : 's') : null
  } catch {
    return null
  }
}
