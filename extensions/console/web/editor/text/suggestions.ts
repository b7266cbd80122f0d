import { isPair, isScalar, isSeq, visit, type Node, type Pair } from 'yaml'
import type { Kind } from '#shared/definitions/kinds.ts'
import {
  formsAt,
  listAlternatives,
  valueAt,
  type Path,
  type Schema,
  type Schemas,
} from '../schema/schema.ts'
import { referenceAt } from '../schema/references.ts'
import { classifyShape } from '../schema/shape.ts'
import { parseText } from './draft.ts'
import { isObject } from '#shared/text/json.ts'

/** Something that can be typed at a place. */
type Suggestion = {
  readonly label: string
  /** The type of the value, or `required`. */
  readonly detail: string
  /** The description from the schema. */
  readonly about: string
  /** The text to insert instead of the word at the cursor. */
  readonly insert: string
}

export type Suggestions = {
  /** Where the word at the cursor begins. */
  readonly from: number
  readonly items: readonly Suggestion[]
  /** Names of definitions of this kind fit too. Null: none do. */
  readonly names: Kind | null
}

/** Replaces the word at the cursor, so that the parser reveals the cursor's position. No user types it. */
const CURSOR = 'cursor\u2060here'

/** Returns the completions at `offset` in the text of a definition, or null if there are none. */
export function suggest(
  schemas: Schemas,
  root: Schema,
  { text, offset }: { readonly text: string; readonly offset: number },
): Suggestions | null {
  const from = offset - (/[^\s{[\]},:"']*$/.exec(text.slice(0, offset))?.[0].length ?? 0)
  const wordEnd = offset + (/^[^\s{[\]},:"']*/.exec(text.slice(offset))?.[0].length ?? 0)
  const document = parseText(text.slice(0, from) + CURSOR + text.slice(wordEnd))
  const place = findCursor(document)
  if (place === null) return null
  const value: unknown = document.toJS({ maxAliasCount: 100 })
  const forms = formsAt(schemas, root, { path: place.path, value })
  const indent = ' '.repeat(computeColumn(text, from))
  const isNamed = /^\s*:/.test(text.slice(wordEnd))
  const field = { schemas, indent, isNamed, isInBraces: place.isInBraces }
  if (place.isKey) {
    const there = valueAt(value, place.path)
    const taken = isObject(there) ? Object.keys(there) : []
    return { from, items: suggestFields(forms, { ...field, taken }), names: null }
  }
  // A word alone on its line may become a field: `spec:` and the cursor below it.
  const mayBeField = place.isInBraces || /(^|\n)[ -]*$/.test(text.slice(0, from))
  const fields = mayBeField ? suggestFields(forms, { ...field, taken: [] }) : []
  return {
    from,
    items: [...fields, ...suggestValues(forms)],
    names: referenceAt(place.path, forms),
  }
}

type CursorPosition = { readonly path: Path; readonly isKey: boolean; readonly isInBraces: boolean }

function findCursor(document: ReturnType<typeof parseText>): CursorPosition | null {
  let place: CursorPosition | null = null
  visit(document, {
    Scalar(key, node, ancestors) {
      if (node.value !== CURSOR) return undefined
      const isInBraces = ancestors.some((each) => 'flow' in each && each.flow)
      const path = pathTo([...ancestors, node])
      place = { path: key === 'key' ? path.slice(0, -1) : path, isKey: key === 'key', isInBraces }
      return visit.BREAK
    },
  })
  return place
}

function pathTo(nodes: readonly (Node | Pair | object)[]): Path {
  return nodes.flatMap<string | number>((node, at) => {
    if (isPair(node)) return [String(isScalar(node.key) ? node.key.value : node.key)]
    const next = nodes[at + 1]
    return isSeq(node) && next !== undefined ? [node.items.indexOf(next)] : []
  })
}

function computeColumn(text: string, offset: number): number {
  return offset - (text.lastIndexOf('\n', offset - 1) + 1)
}

type FieldContext = {
  readonly schemas: Schemas
  readonly taken: readonly string[]
  readonly indent: string
  /** The word is already followed by a colon. */
  readonly isNamed: boolean
  readonly isInBraces: boolean
}

function suggestFields(forms: readonly Schema[], context: FieldContext): readonly Suggestion[] {
  const seen = new Set(context.taken)
  return forms.flatMap(({ properties = {}, required = [] }) =>
    Object.entries(properties).flatMap(([name, schema]) => {
      if (seen.has(name)) return []
      seen.add(name)
      const alternatives = listAlternatives(context.schemas, schema)
      return [
        {
          label: name,
          detail: required.includes(name) ? 'required' : '',
          about: alternatives[0]?.description ?? '',
          insert: context.isNamed ? name : name + afterName(alternatives, context),
        },
      ]
    }),
  )
}

/** What follows a new field: a space, or the line on which its value begins. */
function afterName([form]: readonly Schema[], { indent, isInBraces }: FieldContext): string {
  const type = form === undefined || isInBraces ? 'text' : classifyShape(form).type
  if (type === 'fields' || type === 'map') return `:\n${indent}  `
  return type === 'list' ? `:\n${indent}  - ` : ': '
}

function suggestValues(forms: readonly Schema[]): readonly Suggestion[] {
  const values = forms.flatMap((form) => {
    const shape = classifyShape(form)
    if (shape.type === 'choice') return shape.values
    if (shape.type === 'switch') return ['true', 'false']
    return shape.type === 'constant' ? [String(shape.value)] : []
  })
  return [...new Set(values)].map((value) => ({
    label: value,
    detail: '',
    about: '',
    insert: value,
  }))
}
