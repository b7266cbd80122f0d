import { isAlias, isCollection, isNode, isPair, visit, type Document } from 'yaml'

/**
 * Removes quotes of the input from a YAML parser's message, because they could be a secret on a badly indented line.
 * The caller adds the position.
 */
export function withoutSource(message: string): string {
  return message.replace(/: .*$/s, '').replace(/(escape sequence) .*$/s, '$1')
}

type Fault = { readonly at: number; readonly message: string }

/** The advice for a text that must be one YAML document. */
export const SEVERAL_DOCUMENTS =
  'has several YAML documents: put the one that is meant into a file of its own'

/** What the user did wrong, by the parser's error code. */
const CAUSES: Readonly<Record<string, string>> = {
  TAB_AS_INDENT: 'is indented with a tab: use spaces',
  DUPLICATE_KEY: 'is a duplicate key',
  BLOCK_AS_IMPLICIT_KEY:
    'has a second ": " in one value: put the text in quotation marks, or check how the next line is indented',
  MULTILINE_IMPLICIT_KEY: 'has no ": " after its name: add a colon and a space',
  MULTIPLE_DOCS: SEVERAL_DOCUMENTS,
  BAD_SCALAR_START: 'must be in quotation marks: unquoted text cannot begin with this character',
}

/**
 * Explains the errors in a YAML text. `document` must be parsed from it. One mistake often causes many errors, so only
 * the first of each type is reported.
 */
export function yamlFaults(text: string, document: Document): readonly Fault[] {
  const { errors } = document
  const [first] = errors
  if (first === undefined) return misread(text, document)
  const at = first.pos[0]
  const isBrace = '{['.includes(text[at] ?? ' ') && /[^\s,:[{]/.test(text[at - 1] ?? ' ')
  if (isBrace) {
    const message = `a text with "${text[at]}" must be in quotation marks within braces: { path: "/pets/{id}" }`
    return [{ at, message }]
  }
  const faults = new Map<string, Fault>()
  for (const { code, message, pos } of errors) {
    if (!faults.has(code)) faults.set(code, { at: pos[0], message: CAUSES[code] ?? plain(message) })
  }
  return [...faults.values()]
}

function plain(message: string): string {
  if (message.startsWith('Flow sequence in block')) return 'a "[" before this is not closed'
  if (message.startsWith('Flow map in block')) return 'a "{" before this is not closed'
  if (message.startsWith('All mapping items'))
    return 'is indented differently from its sibling fields'
  return withoutSource(message)
}

/**
 * Finds unquoted texts that YAML reads as something else: `*.example.com` as an alias, `{{claims.sub}}` as an object.
 */
function misread(text: string, document: Document): readonly Fault[] {
  if (!/\*|\{\s*\{/.test(text)) return []
  const faults: Fault[] = []
  const anchors = new Set<string>()
  const found = (node: unknown, begin: string): symbol => {
    const at = isNode(node) ? (node.range?.[0] ?? 0) : 0
    faults.push({ at, message: `a text that begins with "${begin}" must be in quotation marks` })
    return visit.BREAK
  }
  visit(document, (_, node) => {
    if (isAlias(node)) return anchors.has(node.source) ? undefined : found(node, '*')
    if (isPair(node) && isCollection(node.key)) return found(node.key, '{{')
    if (isNode(node) && 'anchor' in node && typeof node.anchor === 'string')
      anchors.add(node.anchor)
    return undefined
  })
  return faults
}
