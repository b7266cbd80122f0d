import type { TemplateVariable } from 'raftway/content'

/** How values are escaped, by the content type of the output. `text` does not escape. */
export type OutputFormat = 'json' | 'xml' | 'html' | 'csv' | 'form' | 'text'

/** A parsed template. */
export type BodyTemplate = {
  readonly format: OutputFormat
  readonly nodes: readonly TemplateNode[]
}

export type TemplateNode =
  | { readonly type: 'text'; readonly text: string }
  | {
      readonly type: 'value'
      readonly of: Expression
      /** Whether the template has quotation marks around the value. */
      readonly isQuoted: boolean
    }
  /** `$name := …`, or `$name = …` for a variable of an outer block. */
  | {
      readonly type: 'set'
      readonly name: string
      readonly isNew: boolean
      readonly of: Expression
    }
  /** `with` also makes the value the new dot. */
  | {
      readonly type: 'if' | 'with'
      readonly of: Expression
      readonly body: readonly TemplateNode[]
      readonly otherwise: readonly TemplateNode[]
    }
  | {
      readonly type: 'range'
      readonly of: Expression
      /** Names of the variables for key and value. Null: none. */
      readonly key: string | null
      readonly item: string | null
      readonly body: readonly TemplateNode[]
      readonly otherwise: readonly TemplateNode[]
    }

export type Expression =
  | { readonly type: 'constant'; readonly value: string | number | boolean | null }
  /** Fields of the dot, or of a variable. `$` is the body. */
  | { readonly type: 'path'; readonly variable: string | null; readonly names: readonly string[] }
  /** A value of the request, such as `client.address`. */
  | { readonly type: 'request'; readonly variable: TemplateVariable }
  | {
      readonly type: 'call'
      readonly name: FunctionName
      readonly values: readonly Expression[]
    }

/** The functions, with their minimum and maximum number of arguments. */
export const FUNCTIONS = {
  and: [1, 16],
  or: [1, 16],
  not: [1, 1],
  eq: [2, 16],
  ne: [2, 2],
  lt: [2, 2],
  le: [2, 2],
  gt: [2, 2],
  ge: [2, 2],
  len: [1, 1],
  index: [2, 16],
  default: [2, 2],
  join: [2, 2],
  lower: [1, 1],
  upper: [1, 1],
  trim: [1, 1],
  replace: [3, 3],
  json: [1, 1],
  xml: [1, 1],
} as const satisfies Readonly<Record<string, readonly [number, number]>>

export type FunctionName = keyof typeof FUNCTIONS
