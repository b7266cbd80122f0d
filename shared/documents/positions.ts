import { LineCounter, parseAllDocuments, type Node } from 'yaml'
import { locate } from '../text/yaml-positions.ts'

/** Finds the positions of values in a parsed text. */
export type PositionMap = {
  /** Returns `file:line:column` of the value at `path` in a document, or of its nearest ancestor that exists. */
  placeOf(document: number, path: readonly string[]): string
}

/**
 * Finds positions with the syntax tree of the YAML parser. JSON is YAML, so this serves both. The tree is built on first use, because
 * it costs 30 times as much as parsing JSON (3.5 s versus 0.1 s for 4.7 MB).
 */
export function positionsIn(file: string, text: string): PositionMap {
  let tree: { readonly roots: readonly (Node | null)[]; readonly lines: LineCounter } | null = null
  return {
    placeOf(document, path) {
      if (tree === null) {
        const lines = new LineCounter()
        const parsed = parseAllDocuments(text, { lineCounter: lines, prettyErrors: false })
        tree = { roots: [...parsed].map(({ contents }) => contents), lines }
      }
      const range = locate(tree.roots[document] ?? null, path)
      return range === null ? file : placeAt(file, range.from, tree.lines)
    },
  }
}

/** Formats an offset as `file:line:column`. */
export function placeAt(file: string, offset: number, lines: LineCounter): string {
  const { line, col } = lines.linePos(offset)
  return `${file}:${Math.max(1, line)}:${Math.max(1, col)}`
}
