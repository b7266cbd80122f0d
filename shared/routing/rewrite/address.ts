import { parseValueTemplate, type TemplateVariable } from '../../text/value-template.ts'
import { parameterName } from '../match/query-parameters.ts'
import { encodeRequestTarget } from '../compile/rewrite.ts'

/** Length of a rewritten URL. A longer one gets 414. @limit Routing */
export const ADDRESS_CHARS_MAX = 64 * 1024

/** A part of an address: text as it is sent, a variable, or the number of a group in a regular expression. */
export type Part = string | TemplateVariable | number

/** Writes the value of a variable or group in percent-encoded form. Null: there is no value. */
export type WritePart = (part: TemplateVariable | number) => string | null

/** A query parameter with variables. `name` is decoded, and `start` is the text before the value: `id=`. */
export type Parameter = {
  readonly name: string
  readonly start: string
  readonly value: readonly Part[]
}

/** A parsed address: `/u?id={{path.id}}`. */
export type AddressTemplate = {
  readonly path: readonly Part[]
  readonly parameters: readonly Parameter[]
}

type ParseResult<T> =
  | { readonly ok: true; readonly value: T }
  | { readonly ok: false; readonly reason: string }

/**
 * Parses an address, or returns what is wrong with it, in one sentence. `groupCount`: groups that it may reference as `$1`. Null:
 * there is no regular expression.
 */
export function parseAddress(
  text: string,
  groupCount: number | null,
): ParseResult<AddressTemplate> {
  const parsed = parseValueTemplate(text)
  if (!parsed.ok) return parsed
  const reason = findFault(text, parsed.template, groupCount)
  if (reason !== null) return { ok: false, reason }
  const parts = parsed.template.flatMap((part) =>
    typeof part === 'string' ? groupsIn(part) : part,
  )
  const [path = [], ...queries] = splitParts(parts, '?')
  // A second question mark is part of the query.
  const query = queries.flatMap((part, at) => (at === 0 ? part : ['?', ...part]))
  const parameters: Parameter[] = []
  for (const pair of splitParts(query, '&')) {
    if (pair.length === 0) continue
    const parameter = compileParameter(pair)
    if (parameter === null)
      return { ok: false, reason: 'has a query parameter without a fixed name' }
    parameters.push(parameter)
  }
  return { ok: true, value: { path: path.map(asPartOfAddress), parameters } }
}

/** Parses the value of a query parameter. Its text is plain: `a b` becomes `a%20b`. */
export function parseParameter(name: string, template: string): ParseResult<Parameter> {
  const parsed = parseValueTemplate(template)
  if (!parsed.ok) return parsed
  if (hasSecret(parsed.template)) return { ok: false, reason: NO_SECRETS }
  const value = parsed.template.map((part) => (typeof part === 'string' ? encoded(part) : part))
  return { ok: true, value: { name, start: `${encoded(name)}=`, value } }
}

/** Fills in the values of a path. Null if one is missing, because that would produce a different address. */
export function fillPath(parts: readonly Part[], write: WritePart): string | null {
  let text = ''
  for (const part of parts) {
    const piece = typeof part === 'string' ? part : write(part)
    if (piece === null) return null
    text += piece
    if (text.length > ADDRESS_CHARS_MAX) break
  }
  return text
}

/** Fills in the value of a parameter. Null: it has variables, and all of them are empty. */
export function fillParameter({ start, value }: Parameter, write: WritePart): string | null {
  let text = start
  let isEmpty = value.some((part) => typeof part !== 'string')
  for (const part of value) {
    const piece = typeof part === 'string' ? part : (write(part) ?? '')
    if (typeof part !== 'string' && piece !== '') isEmpty = false
    text += piece
    if (text.length > ADDRESS_CHARS_MAX) break
  }
  return isEmpty ? null : text
}

/** Percent-encodes a value, so that it can neither end its part of an address nor begin another one. */
export function encoded(value: string): string {
  return encodeURIComponent(value.toWellFormed())
}

const GROUP = /\$(\d+)/
const NO_SECRETS = 'contains a Secret, which is allowed only in headers for targets'

function hasSecret(template: readonly Part[]): boolean {
  return template.some((part) => typeof part === 'object' && part.name === 'secret')
}

function findFault(
  text: string,
  template: readonly Part[],
  groupCount: number | null,
): string | null {
  if (hasSecret(template)) return NO_SECRETS
  if (text.includes('#')) return 'contains a "#": targets never receive what follows it'
  for (const part of template) {
    if (typeof part !== 'string') continue
    const old = /\\(\d)/.exec(part)
    if (groupCount !== null && old !== null) return `has \\${old[1]}: write $${old[1]} for a group`
    for (const [group, number] of part.matchAll(new RegExp(GROUP, 'g'))) {
      if (groupCount === null) return `has ${group}, but there is no \`regex\` with a capture group`
      if (Number(number) > groupCount)
        return `has ${group}, but the expression captures ${groupCount} ${groupCount === 1 ? 'group' : 'groups'}`
    }
  }
  return null
}

/** `/new/$1` → `/new/` and 1. */
function groupsIn(text: string): readonly Part[] {
  // Every second piece is what the expression captured: the number.
  return text.split(GROUP).flatMap((piece, at): Part[] => {
    if (at % 2 === 1) return [Number(piece)]
    return piece === '' ? [] : [piece]
  })
}

/** Splits at each separator in the text. */
function splitParts(parts: readonly Part[], separator: string): readonly (readonly Part[])[] {
  const lists: Part[][] = [[]]
  for (const part of parts) {
    const pieces = typeof part === 'string' ? part.split(separator) : [part]
    for (const [at, piece] of pieces.entries()) {
      if (at > 0) lists.push([])
      if (piece !== '') lists.at(-1)?.push(piece)
    }
  }
  return lists
}

function compileParameter(pair: readonly Part[]): Parameter | null {
  const [first, ...rest] = pair
  if (typeof first !== 'string') return null
  const equals = first.indexOf('=')
  if (equals < 0 && rest.length > 0) return null
  const end = equals < 0 ? first.length : equals + 1
  const start = encodeRequestTarget(first.slice(0, end))
  const value = [first.slice(end), ...rest].filter((part) => part !== '').map(asPartOfAddress)
  return { name: parameterName(start), start, value }
}

/** Text in an address is already percent-encoded, except for characters that cannot be sent. */
function asPartOfAddress(part: Part): Part {
  return typeof part === 'string'
    ? encodeRequestTarget(part).replaceAll(STRAY_PERCENT, '%25')
    : part
}

const STRAY_PERCENT = /%(?![\dA-Fa-f]{2})/g
