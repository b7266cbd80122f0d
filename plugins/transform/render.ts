import { escaped } from '../../shared/text/error-template.ts'
import type { Variable } from '../../shared/text/value-template.ts'
import type { BodyTemplate, Expression, OutputFormat, TemplateNode } from './template/syntax.ts'
import { callFunction, XML_COST } from './functions.ts'
import {
  entriesOf,
  fieldOf,
  isTrue,
  isObject,
  RawText,
  TemplateStop,
  textOf,
  type BodyData,
} from './values.ts'
import { jsonOf, xmlOf } from './write-data.ts'

/** Steps that rendering a `transform` template may take. @limit Other plugins */
const BODY_TEMPLATE_STEPS_MAX = 250_000
/** Length of the output of a `transform` template. @limit Other plugins */
const BODY_TEMPLATE_CHARS_OUT_MAX = 4 * 1_024 * 1_024

/** The input of a template. */
export type TemplateInput = {
  readonly data: BodyData
  /** Returns a value of the request. Null: there is none. */
  readonly valueOf: (variable: Variable) => string | null
}

type Rendered =
  | { readonly ok: true; readonly text: string }
  /** The reason, as the end of a sentence about the body. */
  | { readonly ok: false; readonly reason: string }

/** Renders a template. Fails if it takes too many steps, or becomes too long. */
export function renderBodyTemplate(
  { format, nodes }: BodyTemplate,
  input: TemplateInput,
): Rendered {
  const renderer = new Renderer(format, input)
  try {
    renderer.run(nodes, input.data.value)
    return { ok: true, text: renderer.text }
  } catch (error) {
    if (error instanceof TemplateStop) return { ok: false, reason: error.message }
    // The call stack overflows if a body is nested too deeply.
    if (error instanceof RangeError) return { ok: false, reason: 'is nested too deeply' }
    throw error
  }
}

class Renderer {
  readonly #format: OutputFormat
  readonly #input: TemplateInput
  readonly #variables = new Map<string, unknown>()
  #steps = 0
  text = ''

  constructor(format: OutputFormat, input: TemplateInput) {
    this.#format = format
    this.#input = input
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
    const entries = entriesOf(this.#value(node.of, dot), this.#input.data.isXml)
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
        for (const name of of.names) value = fieldOf(value, name, this.#input.data.isXml)
        return value
      }
      default: {
        const values = of.values.map((each) => this.#value(each, dot))
        return callFunction(of.name, values, {
          isXml: this.#input.data.isXml,
          spend: (chars) => this.#spend(chars / CHARS_PER_STEP),
        })
      }
    }
  }

  /** Formats a value for the output. */
  #written(value: unknown, isQuoted: boolean): string {
    const format = this.#format
    if (value instanceof RawText && value.format === format && !isQuoted) return value.text
    if (format === 'json' && !isQuoted) return this.#counted(jsonOf(value))
    if (format === 'xml' && isObject(value)) return this.#counted(xmlOf(value), XML_COST)
    const isMarkup = format === 'xml' || format === 'html'
    const text = this.#counted(textOf(value), isMarkup ? XML_COST : 1)
    if (format === 'form') return encodeURIComponent(text.toWellFormed()).replaceAll('%20', '+')
    return escaped(text, format, isQuoted)
  }

  #counted(text: string, cost = 1): string {
    this.#spend((text.length * cost) / CHARS_PER_STEP)
    return text
  }

  #write(text: string): void {
    this.text += text
    if (this.text.length > BODY_TEMPLATE_CHARS_OUT_MAX) {
      throw new TemplateStop(
        `becomes longer than ${BODY_TEMPLATE_CHARS_OUT_MAX} characters (BODY_TEMPLATE_CHARS_OUT_MAX)`,
      )
    }
  }

  #spend(steps: number): void {
    this.#steps += steps
    if (this.#steps > BODY_TEMPLATE_STEPS_MAX) {
      throw new TemplateStop(
        `needs more than ${BODY_TEMPLATE_STEPS_MAX} steps of the template (BODY_TEMPLATE_STEPS_MAX)`,
      )
    }
  }
}

/** String functions cost one step per this many characters. */
const CHARS_PER_STEP = 16
