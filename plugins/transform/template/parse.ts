import { parseValueTemplate, endsInQuotes } from 'raftway/content'
import {
  FUNCTIONS,
  type BodyTemplate,
  type Expression,
  type FunctionName,
  type OutputFormat,
  type TemplateNode,
} from './syntax.ts'

const BODY_TEMPLATE_DEPTH_MAX = 32

type ParseResult =
  | { readonly ok: true; readonly template: BodyTemplate }
  | { readonly ok: false; readonly reason: string }

/** Tyk's names for our template functions. */
const OTHER_NAMES: Readonly<Record<string, FunctionName>> = {
  jsonMarshal: 'json',
  toJson: 'json',
  xmlMarshal: 'xml',
}

/**
 * Parses a template in the syntax of Go's text/template, as Tyk uses it, without `define` and `template`. On failure returns the
 * reason in one sentence.
 */
export function parseBodyTemplate(text: string, format: OutputFormat): ParseResult {
  try {
    return { ok: true, template: { format, nodes: new Parser(text, format).template() } }
  } catch (error) {
    if (error instanceof TemplateFault) return { ok: false, reason: error.message }
    throw error
  }
}

class TemplateFault extends Error {
  override readonly name = 'TemplateFault'
}

/** What ends the nodes of a block. */
type BlockEnd = 'end' | 'else' | 'template'

const OPEN = /\{\{(?:-(?=\s))?\s*/y
const CLOSE = /(?:\s-)?\}\}/y
const COMMENT = /\/\*[^]*?\*\/\s*/y
const ASSIGNMENT = /\$(\w+)\s*(:?=)\s*/y
const RANGE_VARIABLES = /(?:\$(\w+)\s*,\s*)?\$(\w+)\s*:=\s*/y
const PATH = /(\$\w*)?((?:\.[\w@:-]+)+|\.)?/y
const STRING = /"(?:[^"\\\n]|\\.)*"|`[^`]*`/y
const NUMBER = /-?\d+(?:\.\d+)?(?![\w.])/y
const WORD = /[A-Za-z_][^\s|(){}"`]*/y

class Parser {
  readonly #text: string
  readonly #format: OutputFormat
  #at = 0
  #depth = 0
  /** Whether the output is between quotation marks here. */
  #isQuoted = false
  /** Names of the variables that are in scope here. */
  #known: readonly string[] = ['']

  constructor(text: string, format: OutputFormat) {
    this.#text = text
    this.#format = format
  }

  template(): readonly TemplateNode[] {
    const { nodes, end } = this.#block()
    if (end !== 'template') throw this.#fault(`has an {{${end}}} without a block`)
    return nodes
  }

  /** Parses nodes up to and including the block's `else` or `end` keyword. */
  #block(): { readonly nodes: readonly TemplateNode[]; readonly end: BlockEnd } {
    if (++this.#depth > BODY_TEMPLATE_DEPTH_MAX)
      throw this.#fault(`nests blocks deeper than ${BODY_TEMPLATE_DEPTH_MAX}`)
    const nodes: TemplateNode[] = []
    for (;;) {
      this.#literal(nodes)
      if (this.#at >= this.#text.length) {
        this.#depth--
        return { nodes, end: 'template' }
      }
      this.#consume(OPEN)
      if (this.#consume(COMMENT) !== null) {
        this.#close()
        continue
      }
      const end = this.#consumeWord('end', 'else')
      if (end !== null) {
        this.#depth--
        return { nodes, end }
      }
      nodes.push(this.#action())
    }
  }

  /** Text up to the next action. */
  #literal(nodes: TemplateNode[]): void {
    const open = this.#text.indexOf('{{', this.#at)
    const end = open < 0 ? this.#text.length : open
    let text = this.#text.slice(this.#at, end)
    // `{{-` and `-}}` remove the white space next to them.
    if (/\s-\}\}$/.test(this.#text.slice(Math.max(0, this.#at - 4), this.#at)))
      text = text.trimStart()
    if (/^\{\{-\s/.test(this.#text.slice(end, end + 4))) text = text.trimEnd()
    this.#at = end
    if (text === '') return
    if (this.#format === 'json' || this.#format === 'csv')
      this.#isQuoted = endsInQuotes(text, this.#format, this.#isQuoted)
    nodes.push({ type: 'text', text })
  }

  #action(): TemplateNode {
    const type = this.#consumeWord('if', 'with', 'range')
    if (type === 'range') return this.#range()
    if (type !== null) {
      const of = this.#pipeline()
      return { type, of, ...this.#branches([]) }
    }
    const assigned = this.#consume(ASSIGNMENT)
    if (assigned !== null) {
      const [, name = '', sign] = assigned
      const isNew = sign === ':='
      if (!isNew) this.#check(name)
      const of = this.#pipeline()
      this.#close()
      if (isNew) this.#known = [...this.#known, name]
      return { type: 'set', name, isNew, of }
    }
    const isQuoted = this.#isQuoted
    const of = this.#pipeline()
    this.#close()
    return { type: 'value', of, isQuoted }
  }

  #range(): TemplateNode {
    const [, key = null, item = null] = this.#consume(RANGE_VARIABLES) ?? []
    const of = this.#pipeline()
    const names = [key, item].filter((name) => name !== null)
    return { type: 'range', of, key, item, ...this.#branches(names) }
  }

  /** The rest of a block, after its pipeline. `names` are variables that are in scope only in its first branch. */
  #branches(names: readonly string[]): {
    readonly body: readonly TemplateNode[]
    readonly otherwise: readonly TemplateNode[]
  } {
    this.#close()
    const known = this.#known
    const isQuoted = this.#isQuoted
    this.#known = [...known, ...names]
    const { nodes: body, end } = this.#block()
    this.#known = known
    this.#endBranch(isQuoted)
    if (end === 'template') throw this.#fault('has a block without {{end}}')
    if (end === 'end') {
      this.#close()
      return { body, otherwise: [] }
    }
    const type = this.#consumeWord('if', 'with')
    if (type !== null) {
      const of = this.#pipeline()
      return { body, otherwise: [{ type, of, ...this.#branches([]) }] }
    }
    this.#close()
    const rest = this.#block()
    this.#known = known
    this.#endBranch(isQuoted)
    if (rest.end !== 'end') throw this.#fault('has an {{else}} without {{end}}')
    this.#close()
    return { body, otherwise: rest.nodes }
  }

  /** A branch may not open a string that others leave closed: later values could not be escaped correctly. */
  #endBranch(wasQuoted: boolean): void {
    if (this.#isQuoted !== wasQuoted)
      throw this.#fault('has a block that opens or closes a quotation')
  }

  /** `a | f x | g`: the result of each part is the last value of the next. */
  #pipeline(): Expression {
    let result = this.#command(null)
    while (this.#consumeText('|')) result = this.#command(result)
    return result
  }

  #command(piped: Expression | null): Expression {
    const word = this.#peekWord()
    const name = word === null ? null : findFunction(word)
    if (name === null) {
      const value = this.#operand()
      if (piped !== null) throw this.#fault(`has a "|" before something that is not a function`)
      return value
    }
    this.#consume(WORD)
    const values: Expression[] = []
    while (!this.#isAtEnd()) values.push(this.#operand())
    if (piped !== null) values.push(piped)
    const [least, most] = FUNCTIONS[name]
    if (values.length < least || values.length > most) {
      const count = least === most ? `${least}` : `${least} to ${most}`
      throw this.#fault(`passes ${values.length} values to ${name}, which takes ${count}`)
    }
    return { type: 'call', name, values }
  }

  #operand(): Expression {
    if (this.#consumeText('(')) {
      if (++this.#depth > BODY_TEMPLATE_DEPTH_MAX)
        throw this.#fault(`nests deeper than ${BODY_TEMPLATE_DEPTH_MAX}`)
      const inner = this.#pipeline()
      this.#depth--
      if (!this.#consumeText(')')) throw this.#fault('has a "(" that is never closed')
      return inner
    }
    const text = this.#consume(STRING)
    if (text !== null) return { type: 'constant', value: this.#unquote(text[0]) }
    const number = this.#consume(NUMBER)
    if (number !== null) return { type: 'constant', value: Number(number[0]) }
    const word = this.#consume(WORD)
    if (word !== null) return this.#named(word[0])
    const [all = '', variable, fields = ''] = this.#consume(PATH) ?? []
    if (all === '') throw this.#fault('has something that is not a value')
    if (variable !== undefined) this.#check(variable.slice(1))
    return {
      type: 'path',
      variable: variable === undefined ? null : variable.slice(1),
      names: fields.split('.').filter((name) => name !== ''),
    }
  }

  #named(word: string): Expression {
    if (word === 'true' || word === 'false') return { type: 'constant', value: word === 'true' }
    if (word === 'nil' || word === 'null') return { type: 'constant', value: null }
    const parsed = parseValueTemplate(`{{${word}}}`)
    const [variable] = parsed.ok ? parsed.template : []
    if (typeof variable !== 'object') {
      const known = Object.keys(FUNCTIONS).join(', ')
      throw this.#fault(
        `has the unknown word "${word}". Fields of the body begin with a dot: .${word}. Functions: ${known}`,
      )
    }
    if (variable.name === 'secret')
      throw this.#fault('contains a Secret, which is allowed only in headers')
    return { type: 'request', variable }
  }

  #unquote(quoted: string): string {
    if (quoted.startsWith('`')) return quoted.slice(1, -1)
    try {
      return String(JSON.parse(quoted.replaceAll('\t', String.raw`\t`)))
    } catch {
      throw this.#fault(`has the text ${quoted} with an unknown escape`)
    }
  }

  #check(name: string): void {
    if (!this.#known.includes(name)) throw this.#fault(`has the unknown variable $${name}`)
  }

  #isAtEnd(): boolean {
    CLOSE.lastIndex = this.#at
    const next = this.#text[this.#at]
    return next === undefined || next === '|' || next === ')' || CLOSE.test(this.#text)
  }

  #close(): void {
    CLOSE.lastIndex = this.#at
    if (!CLOSE.test(this.#text))
      throw this.#fault('has an action that does not end in "}}" where it should')
    this.#at = CLOSE.lastIndex
  }

  #peekWord(): string | null {
    WORD.lastIndex = this.#at
    return WORD.exec(this.#text)?.[0] ?? null
  }

  #consumeWord<Word extends string>(...words: readonly Word[]): Word | null {
    const next = this.#peekWord()
    const found = words.find((word) => word === next) ?? null
    if (found !== null) this.#consume(WORD)
    return found
  }

  #consumeText(text: string): boolean {
    if (!this.#text.startsWith(text, this.#at)) return false
    this.#at += text.length
    this.#skipSpace()
    return true
  }

  /** Consumes what the expression matches here, and the white space after it. */
  #consume(expression: RegExp): RegExpExecArray | null {
    expression.lastIndex = this.#at
    const found = expression.exec(this.#text)
    if (found === null) return null
    this.#at = expression.lastIndex
    this.#skipSpace()
    return found
  }

  /** Leaves the space of a ` -}}` to `#close`. */
  #skipSpace(): void {
    while (/\s/.test(this.#text[this.#at] ?? '') && !this.#text.startsWith('-}}', this.#at + 1))
      this.#at++
  }

  #fault(reason: string): TemplateFault {
    const line = this.#text.slice(0, this.#at).split('\n').length
    return new TemplateFault(`${reason} (line ${line})`)
  }
}

function findFunction(word: string): FunctionName | null {
  if (Object.hasOwn(OTHER_NAMES, word)) return OTHER_NAMES[word] ?? null
  return Object.hasOwn(FUNCTIONS, word) ? (word as FunctionName) : null
}
