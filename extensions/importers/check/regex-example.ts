import { compileRegex } from '../../../shared/routing/compile/regex.ts'

/** Characters that an example takes if a class allows them. */
const LIKELY = 'a1/-_.A '
const ESCAPES: Readonly<Record<string, string>> = { d: '1', w: 'a', s: ' ', D: 'a', W: '-', S: 'a' }
/** These stand for a place between two characters. */
const PLACES = 'AzZbB'

/** Returns a short path that a regular expression matches. Null: none was found. */
export function pathFor(source: string): string | null {
  const example = new Example(source).read()
  const path = example.startsWith('/') ? example : `/${example}`
  const compiled = compileRegex(source)
  return compiled.ok && !/[\s?#]/.test(path) && compiled.regex.test(path) ? path : null
}

/** Walks through an expression, and takes the first alternative and the fewest repetitions everywhere. */
class Example {
  readonly #source: string
  #at = 0

  constructor(source: string) {
    this.#source = source
  }

  /** Reads up to the end of a group, or of the expression. */
  read(): string {
    let first: string | null = null
    let text = ''
    while (this.#at < this.#source.length && this.#source[this.#at] !== ')') {
      if (this.#source[this.#at] === '|') {
        this.#at++
        first ??= text
        text = ''
        continue
      }
      const piece = this.#piece()
      text += piece.repeat(this.#repetitions())
    }
    return first ?? text
  }

  #piece(): string {
    const char = this.#source[this.#at++] ?? ''
    if (char === '\\') {
      const escape = this.#source[this.#at++] ?? ''
      return PLACES.includes(escape) ? '' : (ESCAPES[escape] ?? escape)
    }
    if (char === '(') return this.#group()
    if (char === '[') return this.#class()
    if (char === '^' || char === '$') return ''
    return char === '.' ? 'a' : char
  }

  #group(): string {
    const [kind = ''] = /^\?(?:P?<\w+>|[a-zA-Z-]*:?)/.exec(this.#source.slice(this.#at)) ?? []
    this.#at += kind.length
    const text = this.read()
    this.#at++
    return text
  }

  #class(): string {
    const [body = ''] =
      /^\^?\]?(?:\\.|\[:\w+:\]|[^\]\\])*\]/.exec(this.#source.slice(this.#at)) ?? []
    this.#at += body.length
    const compiled = compileRegex(`^[${body}$`)
    const own = body.replace(/^\^/, '')
    const likely = (LIKELY + own).split('')
    return likely.find((char) => compiled.ok && compiled.regex.test(char)) ?? ''
  }

  #repetitions(): number {
    const [all = '', fewest] =
      /^(?:[*?]|\+|\{(\d+)(?:,\d*)?\})\??/.exec(this.#source.slice(this.#at)) ?? []
    this.#at += all.length
    if (fewest !== undefined) return Math.min(Number(fewest), 100)
    return all.startsWith('*') || all.startsWith('?') ? 0 : 1
  }
}
