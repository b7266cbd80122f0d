import { parseDocument, type Document } from 'yaml'
import { unescapePlaceholders } from '#shared/text/placeholders.ts'
import { yamlFaults } from '#shared/text/yaml-message.ts'

/** A definition as text, while someone edits it. */
export type Draft = {
  readonly text: string
  /** The parsed value, in which `$${NAME}` has become `${NAME}`. If the YAML is invalid, the last valid value. */
  readonly value: unknown
  /** Mistakes in the YAML. The form works only without them. */
  readonly faults: readonly TextFault[]
}

/** A mistake, with its location as offsets in the text. */
export type TextFault = { readonly from: number; readonly to: number; readonly message: string }

/** Parses a text. `before` is the value to use while the text is invalid. */
export function readDraft(text: string, before: unknown = null): Draft {
  const document = parseText(text)
  const faults = yamlFaults(text, document).map(({ at, message }) => {
    const from = Math.min(at, text.length)
    return { from, to: endOfWord(text, from), message }
  })
  if (faults.length > 0) return { text, value: before, faults }
  try {
    return { text, value: unescapePlaceholders(document.toJS()), faults }
  } catch {
    // An alias without an anchor, or aliases that expand too far.
    const message = 'has an alias that cannot be resolved'
    return { text, value: before, faults: [{ from: 0, to: endOfWord(text, 0), message }] }
  }
}

/** Parses without throwing on deep nesting or duplicates, which are reported as faults. */
export function parseText(text: string): Document.Parsed {
  return parseDocument(text, { prettyErrors: false })
}

function endOfWord(text: string, from: number): number {
  const length = /^[^\s,:]*/.exec(text.slice(from))?.[0].length ?? 0
  return Math.min(text.length, from + Math.max(1, length))
}
