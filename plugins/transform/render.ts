import { escapeValue, type TemplateVariable } from 'raftway/content'
import type {
  BodyTemplate,
  Expression,
  FunctionName,
  OutputFormat,
  TemplateNode,
} from './template/syntax.ts'
import {
  ATTRIBUTE,
  listEntries,
  readField,
  isObject,
  isTrue,
  LimitExceeded,
  RawText,
  REMEDY,
  countMembers,
  TemplateStop,
  TEXT,
  toText,
  type BodyData,
} from './values.ts'

/** Steps that rendering a `transform` template may take, for each MiB of `bodyBytesMax`. Each byte of the body adds one. @limit Other plugins */
const BODY_TEMPLATE_STEPS_MAX = 250_000
/** Length of the output of a `transform` template, for each MiB of `bodyBytesMax`. @limit Other plugins */
const BODY_TEMPLATE_CHARS_OUT_MAX = 4 * 1_024 * 1_024

/** The input of a template. */
export type TemplateInput = {
  readonly data: BodyData
  /** The size of the body, and the result of `workScale`. */
  readonly bytes: number
  readonly scale: number
  /** Returns a value of the request. Null: there is none. */
  readonly valueOf: (variable: TemplateVariable) => string | null
}

type RenderResult =
  | { readonly ok: true; readonly text: string }
  /** The reason, as the end of a sentence about the body. */
  | { readonly ok: false; readonly reason: string; readonly isLimit?: true }

/** Renders a template. Fails if it takes too many steps, or becomes too long. */
export function renderBodyTemplate(
  { format, nodes }: BodyTemplate,
  input: TemplateInput,
): RenderResult {
  const renderer = new Renderer(format, input)
  try {
    renderer.run(nodes, input.data.value)
    return { ok: true, text: renderer.text }
  } catch (error) {
    if (error instanceof TemplateStop) return { ok: false, reason: error.message }
    if (error instanceof LimitExceeded) return { ok: false, reason: error.message, isLimit: true }
    // The call stack overflows if a body is nested too deeply.
    if (error instanceof RangeError) return { ok: false, reason: 'is nested too deeply' }
    throw error
  }
}

class Renderer {
  readonly #format: OutputFormat
  readonly #input: TemplateInput
  readonly #variables = new Map<string, unknown>()
  readonly #stepsMax: number
  readonly #charsMax: number
  #steps = 0
  text = ''

  constructor(format: OutputFormat, input: TemplateInput) {
    this.#format = format
    this.#input = input
    this.#stepsMax = Math.round(input.scale * BODY_TEMPLATE_STEPS_MAX) + input.bytes
    this.#charsMax = Math.round(input.scale * BODY_TEMPLATE_CHARS_OUT_MAX)
    this.#variables.set('', input.data.value)
  }

  run(nodes: readonly TemplateNode[], dot: unknown): void {
    for (const node of nodes) {
      this.#spend(1)
      switch (node.type) {
        case 'text':
          this.#write(node.text)
          break
        case 'value':
          this.#write(this.#written(this.#value(node.of, dot), node.isQuoted))
          break
        case 'set':
          this.#variables.set(node.name, this.#value(node.of, dot))
          break
        case 'range':
          this.#range(node, dot)
          break
        default: {
          const value = this.#value(node.of, dot)
          const isThen = isTrue(value)
          this.run(
            isThen ? node.body : node.otherwise,
            isThen && node.type === 'with' ? value : dot,
          )
        }
      }
    }
  }

  #range(node: Extract<TemplateNode, { type: 'range' }>, dot: unknown): void {
    const entries = listEntries(this.#value(node.of, dot), this.#input.data.isXml)
    this.#spend(entries.length * 2)
    for (const [key, item] of entries) {
      if (node.key !== null) this.#variables.set(node.key, key)
      if (node.item !== null) this.#variables.set(node.item, item)
      this.run(node.body, item)
    }
    if (entries.length === 0) this.run(node.otherwise, dot)
  }

  #value(of: Expression, dot: unknown): unknown {
    this.#spend(1)
    switch (of.type) {
      case 'constant':
        return of.value
      case 'request':
        return this.#input.valueOf(of.variable)
      case 'path': {
        let value = of.variable === null ? dot : this.#variables.get(of.variable)
        this.#spend(Math.floor(of.names.length / NAMES_PER_STEP))
        for (const name of of.names) value = readField(value, name, this.#input.data.isXml)
        return value
      }
      default: {
        const values = of.values.map((each) => this.#value(each, dot))
        return callFunction(of.name, values, {
          isXml: this.#input.data.isXml,
          spend: this.#spendChars,
        })
      }
    }
  }

  /** Formats a value for the output. */
  #written(value: unknown, isQuoted: boolean): string {
    const format = this.#format
    if (value instanceof RawText && value.format === format && !isQuoted) return value.text
    if (format === 'json' && !isQuoted) return this.#counted(toJson(value))
    if (format === 'xml' && isObject(value)) return toXml(value, this.#spendChars)
    const isMarkup = format === 'xml' || format === 'html'
    const text = this.#counted(toText(value), isMarkup ? XML_COST : 1)
    if (format === 'form') return encodeURIComponent(text.toWellFormed()).replaceAll('%20', '+')
    return escapeValue(text, format, isQuoted)
  }

  #counted(text: string, cost = 1): string {
    this.#spend((text.length * cost) / CHARS_PER_STEP)
    return text
  }

  #write(text: string): void {
    this.text += text
    if (this.text.length > this.#charsMax) {
      throw new LimitExceeded(
        `becomes longer than ${this.#charsMax} characters (BODY_TEMPLATE_CHARS_OUT_MAX). ${REMEDY}`,
      )
    }
  }

  readonly #spendChars = (chars: number): void => this.#spend(chars / CHARS_PER_STEP)

  #spend(steps: number): void {
    this.#steps += steps
    if (this.#steps > this.#stepsMax) {
      throw new LimitExceeded(
        `needs more than ${this.#stepsMax} steps of the template (BODY_TEMPLATE_STEPS_MAX). ${REMEDY}`,
      )
    }
  }
}

/** String functions cost one step per this many characters. */
const CHARS_PER_STEP = 16
/** A path costs one more step per this many names. */
const NAMES_PER_STEP = 4

type Call = {
  readonly isXml: boolean
  /** Counts characters that a function reads or produces. Throws if there were too many. */
  readonly spend: (chars: number) => void
}

/** Calls a function of a template. The parser has checked the number of values. */
function callFunction(name: FunctionName, values: readonly unknown[], call: Call): unknown {
  const [first, second, third] = values
  // Objects are converted to text too, which may be as long as the body.
  const read = (value: unknown): string => {
    const text = toText(value)
    call.spend(text.length)
    return text
  }
  switch (name) {
    case 'and':
      return values.find((value) => !isTrue(value)) ?? values.at(-1)
    case 'or':
      return values.find((value) => isTrue(value)) ?? values.at(-1)
    case 'not':
      return !isTrue(first)
    case 'eq': {
      const text = read(first)
      return values.slice(1).some((value) => compare(text, read(value)) === 0)
    }
    case 'ne':
      return compare(read(first), read(second)) !== 0
    case 'lt':
      return compare(read(first), read(second)) < 0
    case 'le':
      return compare(read(first), read(second)) <= 0
    case 'gt':
      return compare(read(first), read(second)) > 0
    case 'ge':
      return compare(read(first), read(second)) >= 0
    case 'len':
      return measureLength(first, call)
    case 'index':
      return values.slice(1).reduce((value, key) => readField(value, read(key), call.isXml), first)
    case 'default':
      return isTrue(second) ? second : first
    case 'join':
      return joined(read(first), second, call)
    case 'lower':
      return read(first).toLowerCase()
    case 'upper':
      return read(first).toUpperCase()
    case 'trim':
      return read(first).trim()
    case 'replace':
      return replaced([read(first), read(second)], read(third), call)
    case 'json':
      return new RawText('json', counted(toJson(first), call))
    default:
      return new RawText('xml', toXml(first, call.spend))
  }
}

/** Writing XML takes this many times longer than writing JSON. */
const XML_COST = 4

/** Returns a negative number, 0 or a positive number. Numeric strings compare as numbers, because XML and forms have only strings. */
function compare(a: string, b: string): number {
  if (a === b) return 0
  if (NUMBER.test(a) && NUMBER.test(b)) return Number(a) - Number(b)
  return a < b ? -1 : 1
}

const NUMBER = /^-?\d{1,15}(?:\.\d{1,15})?$/

function measureLength(value: unknown, { isXml }: Call): number {
  if (Array.isArray(value)) return value.length
  if (isXml) return value === undefined || value === null || value === '' ? 0 : 1
  if (typeof value === 'string') return value.length
  return isObject(value) ? countMembers(value) : 0
}

/** Each item costs as much as a short text. */
const ITEM_CHARS = 16

function joined(separator: string, value: unknown, { isXml, spend }: Call): string {
  const texts = listEntries(value, isXml).map(([, item]) => toText(item))
  const perItem = separator.length + ITEM_CHARS
  spend(texts.reduce((sum, text) => sum + text.length + perItem, 0))
  return texts.join(separator)
}

function replaced([old, by]: readonly [string, string], text: string, { spend }: Call): string {
  if (old === '') return text
  const pieces = text.split(old)
  spend(text.length + pieces.length * by.length)
  return pieces.join(by)
}

function counted(text: string, { spend }: Call): string {
  spend(text.length)
  return text
}

/** A value as JSON. Missing values become null. */
function toJson(value: unknown): string {
  if (value instanceof RawText)
    return value.format === 'json' ? value.text : JSON.stringify(value.text)
  return value === undefined ? 'null' : JSON.stringify(value)
}

/**
 * The members of a value as XML elements. Members that begin with "-" become attributes. Each part is counted when it is written,
 * because the items of a list repeat its name.
 */
function toXml(value: unknown, spend: Call['spend']): string {
  if (!isObject(value)) return countedXml(escapeValue(toText(value), 'xml', false), spend)
  if (Array.isArray(value)) return value.map((item) => element('item', item, spend)).join('')
  return Object.entries(value)
    .map(([name, member]) => {
      if (name === TEXT) return toXml(member, spend)
      return name.startsWith(ATTRIBUTE) ? '' : element(name, member, spend)
    })
    .join('')
}

function element(given: string, value: unknown, spend: Call['spend']): string {
  if (Array.isArray(value)) return value.map((item) => element(given, item, spend)).join('')
  const name = elementName(given)
  const attributes = isObject(value)
    ? Object.entries(value)
        .filter(([key]) => key.startsWith(ATTRIBUTE))
        .map(
          ([key, text]) =>
            ` ${elementName(key.slice(1))}="${escapeValue(toText(text), 'xml', true)}"`,
        )
        .join('')
    : ''
  const start = countedXml(`<${name}${attributes}>`, spend)
  return start + toXml(value, spend) + countedXml(`</${name}>`, spend)
}

function countedXml(text: string, spend: Call['spend']): string {
  spend(text.length * XML_COST)
  return text
}

/** JSON allows any text as a name, XML does not. */
function elementName(name: string): string {
  const allowed = name.replace(/[^\w.-]/g, '_')
  return /^[A-Za-z_]/.test(allowed) ? allowed : `_${allowed}`
}
