import { SaxesParser } from 'saxes'
import { ATTRIBUTE, TEXT } from './values.ts'

/** Nesting depth of an XML body that `transform` reads. @limit Other plugins */
const TRANSFORMED_DEPTH_MAX = 100
/** Elements and attributes of an XML body, or fields of a form, that `transform` reads. @limit Other plugins */
export const TRANSFORMED_ELEMENTS_MAX = 20_000

type JsonObject = Record<string, unknown>

type Element = { readonly name: string; readonly members: JsonObject; text: string }

/**
 * Parses an XML document to members by element name, as Tyk does: attributes begin with "-", and repeated elements are a list. Prefixes
 * are dropped. Throws an Error with the reason. Document types are refused, so there are no entities to expand.
 */
export function parseXmlBody(text: string): unknown {
  const root: Element = { name: '', members: emptyMembers(), text: '' }
  const open: Element[] = [root]
  let elements = 0
  const parser = new SaxesParser({ position: false })
  parser.on('doctype', () => {
    throw new Error('has a document type')
  })
  const count = (): void => {
    if (++elements > TRANSFORMED_ELEMENTS_MAX)
      throw new Error(
        `has more than ${TRANSFORMED_ELEMENTS_MAX} elements and attributes (TRANSFORMED_ELEMENTS_MAX)`,
      )
  }
  parser.on('attribute', count)
  parser.on('opentag', ({ name, attributes }) => {
    count()
    if (open.length > TRANSFORMED_DEPTH_MAX)
      throw new Error(`has more than ${TRANSFORMED_DEPTH_MAX} levels (TRANSFORMED_DEPTH_MAX)`)
    const members = emptyMembers()
    for (const [attribute, value] of Object.entries(attributes)) {
      if (!/^xmlns(?::|$)/.test(attribute)) members[ATTRIBUTE + localName(attribute)] = value
    }
    open.push({ name: localName(name), members, text: '' })
  })
  const addText = (piece: string): void => {
    const element = open.at(-1)
    if (element !== undefined) element.text += piece
  }
  parser.on('text', addText)
  parser.on('cdata', addText)
  parser.on('closetag', () => {
    const element = open.pop()
    const parent = open.at(-1)
    if (element !== undefined && parent !== undefined) addMember(parent.members, element)
  })
  parser.write(text).close()
  return root.members
}

/** Has no prototype, so that no element name can reach one. */
function emptyMembers(): JsonObject {
  return Object.create(null)
}

function localName(name: string): string {
  return name.slice(name.indexOf(':') + 1)
}

function addMember(members: JsonObject, { name, members: own, text }: Element): void {
  const trimmed = text.trim()
  const hasMembers = Object.keys(own).length > 0
  if (hasMembers && trimmed !== '') own[TEXT] = trimmed
  const value = hasMembers ? own : trimmed
  const before = members[name]
  if (Array.isArray(before)) before.push(value)
  else members[name] = before === undefined ? value : [before, value]
}
