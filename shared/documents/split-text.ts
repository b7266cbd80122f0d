import {
  isAlias,
  isMap,
  isScalar,
  isSeq,
  LineCounter,
  parseAllDocuments,
  visit,
  type Document,
  type Node,
} from 'yaml'
import { describeError } from '../base/errors.ts'
import { isJson } from '../text/json.ts'
import { findJsonFault } from '../text/json-fault.ts'
import { withoutSource, yamlFaults } from '../text/yaml-message.ts'
import { locate } from '../text/yaml-positions.ts'
import type { PlacedIssue } from './placed-definitions.ts'
import type { InputText } from './read-files.ts'

/** A value that should be a definition, with the positions of its parts. */
export type Candidate = {
  readonly value: unknown
  /** Returns `file:line:column` of the part at a dotted path. The empty path is the value itself. */
  readonly place: (path: string) => string
  /** Returns how the text with `${NAME}` at a path is written. */
  readonly styleAt: (path: readonly string[]) => TextStyle
}

/** `plain`: YAML without quotation marks. `json`: quoted, because the format has no other way. */
type TextStyle = 'plain' | 'quoted' | 'json'

export type SplitText = {
  readonly candidates: readonly Candidate[]
  readonly issues: readonly PlacedIssue[]
}

/**
 * Splits an input text into candidates: YAML documents, or one JSON value. Lists, `{definitions: […]}` (an export) and `{items: […]}`
 * are expanded to their elements. Empty documents are skipped.
 */
export function splitText(input: InputText): SplitText {
  return looksLikeJson(input) ? splitJson(input) : splitYaml(input)
}

/** Decides by the file's extension. For standard input, decides by the first character. */
function looksLikeJson({ file, text }: InputText): boolean {
  return /\.json$/i.test(file) || (file === '<stdin>' && /^\s*[[{]/.test(text) && isJson(text))
}

function splitJson({ file, text }: InputText): SplitText {
  const lines = new LineCounter()
  lines.addNewLine(0)
  for (let at = text.indexOf('\n'); at !== -1; at = text.indexOf('\n', at + 1))
    lines.addNewLine(at + 1)
  const issue = (offset: number, message: string): SplitText => ({
    candidates: [],
    issues: [{ place: placeAt(file, offset, lines), path: '', message }],
  })
  let value: unknown
  try {
    value = JSON.parse(text)
  } catch (error) {
    const fault = findJsonFault(text)
    return issue(fault?.at ?? 0, fault?.message ?? describeError(error))
  }
  // `JSON.parse` silently keeps the last of two members with the same name.
  const fault = findJsonFault(text)
  if (fault !== null) return issue(fault.at, fault.message)
  const positions = positionsIn(file, text)
  return {
    candidates: spread(value, {
      placeOf: (path) => positions.locate(0, path),
      styleAt: () => 'json',
    }),
    issues: [],
  }
}

/**
 * YAML allows no braces in unquoted text within `{ }` or `[ ]`, and a default may contain more of its syntax. So the parser gets
 * `${NAME:-default}` with noncharacters in their place, which keeps all positions.
 */
const VARIABLE = /\$\{[A-Za-z_]\w*(?::?[-?=+][^{}\n"']*)?\}/g
const MASKED_VARIABLE = /\$\uFDD0[^\uFDD1]*\uFDD1/g
const SYNTAX = '{}[],:#'
const MASKS = '\uFDD0\uFDD1\uFDD2\uFDD3\uFDD4\uFDD5\uFDD6'

/** The syntax tree of a longer text takes too much memory to keep, so it is built again if a position is needed. */
const KEPT_TREE_CHARS_MAX = 256 * 1024

function splitYaml({ file, text: written }: InputText): SplitText {
  const text = written.replaceAll(VARIABLE, (each) => translate(each, SYNTAX, MASKS))
  const lines = new LineCounter()
  const documents = parseAllDocuments(text, { lineCounter: lines, prettyErrors: false })
  const roots =
    text.length > KEPT_TREE_CHARS_MAX ? null : [...documents].map(({ contents }) => contents)
  const positions = positionsIn(file, text, roots && { roots, lines })
  const candidates: Candidate[] = []
  const issues: PlacedIssue[] = []
  documents.forEach((document, at) => {
    const faults = yamlFaults(text, document)
    for (const { at: offset, message } of faults) {
      issues.push({ place: placeAt(file, offset, lines), path: '', message })
    }
    if (faults.length > 0) return
    try {
      const styleAt = text === written ? () => 'quoted' as const : restoreVariables(document)
      const placeOf: PlaceOf = (path) => positions.locate(at, path)
      candidates.push(...spread(document.toJS(), { placeOf, styleAt }))
    } catch (error) {
      // An alias without an anchor, or aliases that expand too far.
      const place = placeAt(file, document.range[0], lines)
      issues.push({ place, path: '', message: withoutSource(describeError(error)) })
    }
  })
  return { candidates, issues }
}

function translate(text: string, from: string, to: string): string {
  return text.replaceAll(/\W/g, (character) => to[from.indexOf(character)] ?? character)
}

/** Unmasks the variables of a document. Returns the function that finds the style of its values, through aliases too. */
function restoreVariables(document: Document): Candidate['styleAt'] {
  visit(document, {
    Scalar(_, node) {
      if (typeof node.value === 'string')
        node.value = node.value.replaceAll(MASKED_VARIABLE, (each) =>
          translate(each, MASKS, SYNTAX),
        )
    },
  })
  const follow = (node: unknown): unknown => (isAlias(node) ? node.resolve(document) : node)
  const stepInto = (node: unknown, step: string): unknown => {
    if (isSeq(node)) return follow(node.items[Number(step)])
    const pairs = isMap(node) ? node.items : []
    return follow(pairs.find(({ key }) => isScalar(key) && String(key.value) === step)?.value)
  }
  return (path) => {
    const node = path.reduce<unknown>(stepInto, document.contents)
    return isScalar(node) && node.type === 'PLAIN' && node.tag === undefined ? 'plain' : 'quoted'
  }
}

type PlaceOf = (path: readonly string[]) => string
type Source = { readonly placeOf: PlaceOf; readonly styleAt: Candidate['styleAt'] }

function spread(value: unknown, source: Source, below: readonly string[] = []): Candidate[] {
  if (value === null || value === undefined) return []
  if (Array.isArray(value)) {
    return value.flatMap((element, at) => spread(element, source, [...below, String(at)]))
  }
  const members = (typeof value === 'object' ? value : {}) as Readonly<Record<string, unknown>>
  for (const member of ['definitions', 'items']) {
    const list = members[member]
    if (Array.isArray(list) && members['kind'] === undefined) {
      return spread(list, source, [...below, member])
    }
  }
  const place = (path: string): string =>
    source.placeOf(path === '' ? below : [...below, ...path.split('.')])
  return [{ value, place, styleAt: (path) => source.styleAt([...below, ...path]) }]
}

type SyntaxTree = { readonly roots: readonly (Node | null)[]; readonly lines: LineCounter }

/** Finds the positions of values in a parsed text. */
type PositionMap = {
  /** Returns `file:line:column` of the value at `path` in a document, or of its nearest ancestor that exists. */
  locate(document: number, path: readonly string[]): string
}

/**
 * Finds positions with the syntax tree of the YAML parser. JSON is YAML, so this serves both. The tree is built on first use, because
 * it costs 30 times as much as parsing JSON (3.5 s versus 0.1 s for 4.7 MB).
 */
function positionsIn(file: string, text: string, parsed: SyntaxTree | null = null): PositionMap {
  let tree = parsed
  return {
    locate(document, path) {
      if (tree === null) {
        const lines = new LineCounter()
        const documents = parseAllDocuments(text, { lineCounter: lines, prettyErrors: false })
        tree = { roots: [...documents].map(({ contents }) => contents), lines }
      }
      const range = locate(tree.roots[document] ?? null, path)
      return range === null ? file : placeAt(file, range.from, tree.lines)
    },
  }
}

/** Formats an offset as `file:line:column`. */
function placeAt(file: string, offset: number, lines: LineCounter): string {
  const { line, col } = lines.linePos(offset)
  return `${file}:${Math.max(1, line)}:${Math.max(1, col)}`
}
