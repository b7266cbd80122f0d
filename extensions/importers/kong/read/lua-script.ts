// Translates the Lua expressions that no template can express into JavaScript for the plugin `script`. `nil` and `false` become null.

import { createHash } from 'node:crypto'
import { missingIn } from './placeholders.ts'

type Code = { readonly text: string; readonly isBoolean: boolean; readonly literal?: string }

/** Stores a value as a Secret, and returns its name. */
type SecretFor = (value: string) => string

/** Longer constants may be keys or tokens, which must not be in a script that every viewer can read. */
const PLAIN_CHARS_MAX = 15
const TOKENS_MAX = 500
const TOKEN = /'[^'\\]*'|"[^"\\]*"|[A-Za-z_]\w*|\d+|==|~=|\.\.|\S/g

/** Returns JavaScript for a value such as `$(headers.a == 'x' and 'y')`. Null: it has other Lua. */
export function translateToScript(value: string, secretFor: SecretFor): string | null {
  const [, expression] = /^\$\((.*)\)$/s.exec(value.trim()) ?? []
  if (expression === undefined || missingIn(value).length > 0) return null
  const tokens = expression.match(TOKEN) ?? []
  // The first pass stores no Secrets, because the expression may turn out to be unsupported.
  if (tokens.length > TOKENS_MAX || new Parser(tokens, () => '').read() === null) return null
  return new Parser(tokens, secretFor).read()
}

class Parser {
  readonly #tokens: readonly string[]
  readonly #secretFor: SecretFor
  #at = 0
  #isValid = true

  constructor(tokens: readonly string[], secretFor: SecretFor) {
    this.#tokens = tokens
    this.#secretFor = secretFor
  }

  read(): string | null {
    const text = this.#translateValue(this.#or())
    return this.#isValid && this.#at === this.#tokens.length ? text : null
  }

  #or(): Code {
    const left = this.#and()
    if (!this.#skip('or')) return left
    const right = this.#or()
    if (left.isBoolean && right.isBoolean) return condition(`(${left.text} || ${right.text})`)
    return value(`(${this.#translateValue(left)} ?? ${this.#translateValue(right)})`)
  }

  #and(): Code {
    let left = this.#comparison()
    while (this.#skip('and')) {
      const right = this.#comparison()
      left = right.isBoolean
        ? condition(`${translateTest(left)} && ${right.text}`)
        : value(`(${translateTest(left)} ? ${this.#translateValue(right)} : null)`)
    }
    return left
  }

  #comparison(): Code {
    const left = this.#joined()
    const operator = this.#skip('==') ? '===' : this.#skip('~=') ? '!==' : null
    if (operator === null) return left
    const right = this.#joined()
    const [constant, other] = left.literal === undefined ? [right, left] : [left, right]
    const { literal = '' } = constant
    if (literal.length <= PLAIN_CHARS_MAX)
      return condition(`${left.text} ${operator} ${right.text}`)
    const digest = createHash('sha256').update(literal).digest('hex')
    return condition(`hash('sha256', ${other.text} ?? '', 'hex') ${operator} '${digest}'`)
  }

  /** As in Lua, joining `nil` is an error. */
  #joined(): Code {
    const left = this.#operand()
    if (!this.#skip('..')) return left
    return value(
      `${this.#translateValue(left)}.concat(${this.#translateValue(this.#joined())}.toString())`,
    )
  }

  #operand(): Code {
    if (this.#skip('not')) return condition(`!(${translateTest(this.#operand())})`)
    let code = this.#primary()
    while (this.#skip(':')) code = this.#method(code)
    return code
  }

  #primary(): Code {
    const token = this.#next()
    if (token === '(') {
      const inside = this.#or()
      this.#expect(')')
      return inside.isBoolean ? condition(`(${inside.text})`) : inside
    }
    if (token === 'nil') return value('null')
    if (/^(['"]).*\1$/s.test(token)) {
      const literal = token.slice(1, -1)
      return { ...value(JSON.stringify(literal)), literal }
    }
    const name = this.#member()
    if (token === 'query_params') return value(`query.get(${JSON.stringify(name)})`)
    this.#isValid &&= token === 'headers'
    return value(`request.headers.get(${JSON.stringify(name.replaceAll('_', '-'))})`)
  }

  #member(): string {
    if (this.#skip('.')) return this.#next()
    this.#expect('[')
    const quoted = this.#next()
    this.#isValid &&= /^['"]./.test(quoted)
    this.#expect(']')
    return quoted.slice(1, -1)
  }

  #method({ text }: Code): Code {
    const name = this.#next()
    this.#expect('(')
    const from = name === 'sub' ? Number(this.#next()) : 1
    const to = this.#skip(',') ? Number(this.#next()) : Infinity
    this.#expect(')')
    this.#isValid &&= ['sub', 'lower', 'upper'].includes(name) && from >= 1 && to >= 0
    if (name === 'sub') return value(`${text}.slice(${from - 1}, ${to})`)
    return value(`${text}.${name === 'lower' ? 'toLowerCase' : 'toUpperCase'}()`)
  }

  #translateValue({ text, isBoolean, literal = '' }: Code): string {
    if (isBoolean) return `(${text} || null)`
    return literal.length > PLAIN_CHARS_MAX ? `secret('${this.#secretFor(literal)}')` : text
  }

  #next(): string {
    return this.#tokens[this.#at++] ?? ''
  }

  #skip(token: string): boolean {
    const isThere = this.#tokens[this.#at] === token
    if (isThere) this.#at++
    return isThere
  }

  #expect(token: string): void {
    if (!this.#skip(token)) this.#isValid = false
  }
}

function value(text: string): Code {
  return { text, isBoolean: false }
}

function condition(text: string): Code {
  return { text, isBoolean: true }
}

/** In Lua, the empty string is true. */
function translateTest({ text, isBoolean }: Code): string {
  return isBoolean ? text : `${text} !== null`
}
