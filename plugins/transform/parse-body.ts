import { isAscii, isUtf8 } from 'node:buffer'
import { SaxesParser } from 'saxes'
import { parseJsonBody } from 'raftway/content'
import { ATTRIBUTE, LimitExceeded, RawText, REMEDY, TEXT, type BodyData } from './values.ts'
import { isJsonType, isXmlType, mediaType } from './output-format.ts'

const FORM = 'application/x-www-form-urlencoded'

/** Why a body cannot be transformed. `isLimit`: it may be valid, but exceeds a limit. */
export type Fault = { readonly fault: string; readonly isLimit?: boolean }

/** Whether `parseBody` can read a content type. */
export function isReadable(contentType: string): boolean {
  const type = mediaType(contentType)
  return isJsonType(type) || isXmlType(type) || type === FORM
}

/** Parses a body by its content type, or returns why it cannot, as the end of a sentence. `scale` is from `workScale`. */
export function parseBody(bytes: Buffer, contentType: string, scale: number): BodyData | Fault {
  const type = mediaType(contentType)
  if (isJsonType(type)) return parseJson(bytes)
  try {
    const text = decoded(bytes, contentType)
    const max = Math.round(scale * TRANSFORMED_ELEMENTS_MAX)
    const value =
      type === FORM
        ? parseForm(text, counter(max, 'fields'))
        : parseXmlBody(text, counter(max, 'elements and attributes'))
    return { value, isXml: true }
  } catch (error) {
    return {
      fault: error instanceof Error ? error.message : 'cannot be read',
      isLimit: error instanceof LimitExceeded,
    }
  }
}

/** Returns a function that throws when it is called more than `max` times. */
function counter(max: number, things: string): () => void {
  let count = 0
  return () => {
    if (++count > max)
      throw new LimitExceeded(
        `has more than ${max} ${things} (TRANSFORMED_ELEMENTS_MAX). ${REMEDY}`,
      )
  }
}

function parseJson(given: Buffer): BodyData | Fault {
  // RFC 8259 8.1: a parser may ignore a byte order mark. Some .NET services send one.
  const bytes = given.subarray(given.toString('utf8', 0, 3) === '\ufeff' ? 3 : 0)
  const parsed = parseJsonBody(bytes)
  if ('fault' in parsed) return parsed
  const text = bytes.toString()
  return { value: LONG_NUMBER.test(text) ? withLongNumbers(text) : parsed.values[0], isXml: false }
}

/** JavaScript would round such a number. */
const LONG_NUMBER = /\d{16}/

/** Keeps long numbers as they are written. */
function withLongNumbers(text: string): unknown {
  return JSON.parse(text, (_name, value: unknown, context?: { readonly source?: string }) => {
    const source = typeof value === 'number' ? (context?.source ?? '') : ''
    return source.length < 16 ? value : new RawText('json', source)
  })
}

/** Names to values. Repeated names are a list. */
function parseForm(text: string, count: () => void): unknown {
  const members: Record<string, unknown> = Object.create(null)
  for (const [name, value] of new URLSearchParams(text)) {
    count()
    const before = members[name]
    if (Array.isArray(before)) before.push(value)
    else members[name] = before === undefined ? value : [before, value]
  }
  return members
}

/** The text of an XML document or a form. The content type takes precedence over the XML declaration (RFC 7303 3.2). */
function decoded(bytes: Buffer, contentType: string): string {
  const isMarked = bytes[0] === 0xff || bytes[0] === 0xfe
  const declared = /^<\?xml[^>]*\sencoding\s*=\s*["']([\w.-]+)["']/.exec(
    bytes.toString('latin1', 0, 200),
  )?.[1]
  const given = /;\s*charset\s*=\s*"?([\w.-]+)/i.exec(contentType)?.[1] ?? declared ?? 'utf-8'
  if (isAscii(bytes) || (/^utf-?8$/i.test(given) && !isMarked)) {
    if (!isUtf8(bytes)) throw new Error('is not UTF-8')
    return bytes.toString().replace(/^\ufeff/, '')
  }
  try {
    const charset = isMarked && !/^utf-?16/i.test(given) ? 'utf-16' : given
    return new TextDecoder(charset, { fatal: true }).decode(bytes)
  } catch {
    throw new Error(`is not in the charset ${given}`)
  }
}

/** Nesting depth of an XML body that `transform` reads. @limit Other plugins */
const TRANSFORMED_DEPTH_MAX = 100
/** Elements and attributes of an XML body, or fields of a form, that `transform` reads, for each MiB of `bodyBytesMax`. @limit Other plugins */
const TRANSFORMED_ELEMENTS_MAX = 150_000

type JsonObject = Record<string, unknown>

type Element = { readonly name: string; readonly members: JsonObject; text: string }

/**
 * Parses an XML document to members by element name, as Tyk does: attributes begin with "-", and repeated elements are a list. Prefixes
 * are dropped. Throws an Error with the reason. Document types are refused, so there are no entities to expand.
 */
function parseXmlBody(text: string, count: () => void): unknown {
  const root: Element = { name: '', members: emptyMembers(), text: '' }
  const open: Element[] = [root]
  const parser = new SaxesParser({ position: false })
  parser.on('doctype', () => {
    throw new Error('has a document type')
  })
  parser.on('attribute', count)
  parser.on('opentag', ({ name, attributes }) => {
    count()
    if (open.length > TRANSFORMED_DEPTH_MAX)
      throw new LimitExceeded(
        `has more than ${TRANSFORMED_DEPTH_MAX} levels (TRANSFORMED_DEPTH_MAX)`,
      )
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
