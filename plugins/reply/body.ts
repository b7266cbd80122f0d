import {
  endsInQuotes,
  escapeValue,
  parseValueTemplate,
  tryParseJson,
  type EscapeMode,
  type TemplateVariable,
} from 'raftway/content'
import { secretsIn } from 'raftway/define'
import { findXmlError } from 'raftway/schemas'

const REPLY_FILLED_CHARS_MAX = 1_024 * 1_024

/** A variable in a body, and whether the text encloses it in quotes. */
type Insertion = { readonly variable: TemplateVariable; readonly isQuoted: boolean }

/** The parsed body of a reply. */
export type Body = {
  /** The value of Content-Type. */
  readonly type: string
  readonly escaping: EscapeMode
  readonly parts: readonly (string | Insertion)[]
}

type Headers = Readonly<Record<string, string>> | undefined

/** Parses a body that `bodyFault` accepts. */
export function parseBody(text: string, headers: Headers): Body {
  const type = detectContentType(text, headers)
  const escaping = selectEscaping(type) ?? 'text'
  const parsed = parseValueTemplate(text)
  let isQuoted = false
  const parts = (parsed.ok ? parsed.template : [text]).map((part) => {
    if (typeof part !== 'string') return { variable: part, isQuoted }
    isQuoted = endsInQuotes(part, escaping, isQuoted)
    return part
  })
  return { type, escaping, parts }
}

/** Renders a body. Null values become empty, or null in JSON. Returns null if the body is too long. */
export function fillBody(
  { escaping, parts }: Body,
  valueOf: (variable: TemplateVariable) => string | null,
): string | null {
  let text = ''
  for (const part of parts) {
    if (typeof part === 'string') text += part
    else text += filled(valueOf(part.variable), escaping, part.isQuoted)
    if (text.length > REPLY_FILLED_CHARS_MAX) return null
  }
  return text
}

function filled(value: string | null, escaping: EscapeMode, isQuoted: boolean): string {
  if (value === null) return escaping === 'json' && !isQuoted ? 'null' : ''
  return escapeValue(value, escaping, isQuoted)
}

/** A value that breaks a body in which it is not escaped. */
const HOSTILE = `a "b" 'c' <d> & \\ , ;\n{{e}}`

/** Returns why a body cannot be used, in one sentence. Null: it can. */
export function bodyFault(text: string, headers: Headers): string | null {
  const parsed = parseValueTemplate(text)
  if (!parsed.ok) return parsed.reason
  if (secretsIn(text).length > 0) return 'contains a Secret, which is allowed only in requests'
  const type = detectContentType(text, headers)
  const hasVariables = parsed.template.some((part) => typeof part !== 'string')
  if (type.includes('{{')) return 'needs a Content-Type without variables, by which it is escaped'
  const escaping = selectEscaping(type)
  if (escaping === null)
    return hasVariables ? `has variables, which cannot be escaped in ${type}` : null
  const body = fillBody(parseBody(text, headers), () => HOSTILE)
  if (body === null)
    return `expands to more than ${REPLY_FILLED_CHARS_MAX} (REPLY_FILLED_CHARS_MAX)`
  if (escaping === 'json' && tryParseJson(body) === undefined) {
    const when = hasVariables ? ' once its variables are filled in' : ''
    return `is not valid JSON${when}: fix it, or set another Content-Type in \`headers\``
  }
  return escaping === 'xml' ? findXmlError(body) : null
}

function detectContentType(text: string, headers: Headers): string {
  const [, given] =
    Object.entries(headers ?? {}).find(([name]) => name.toLowerCase() === 'content-type') ?? []
  if (given !== undefined) {
    return /^text\/[^;]*$/i.test(given) ? `${given}; charset=utf-8` : given
  }
  const start = text.trimStart()
  // `{{` begins a variable, and `[Closed]` is not a list.
  if (/^(\{(?!\{)|\[\s*[[{"\]\d-])/.test(start)) return 'application/json'
  if (start.startsWith('<?xml')) return 'application/xml'
  return start.startsWith('<') ? 'text/html; charset=utf-8' : 'text/plain; charset=utf-8'
}

/** Null: we do not know how to escape values in this type. */
function selectEscaping(type: string): EscapeMode | null {
  const [media = ''] = type.toLowerCase().split(';')
  const name = media.trim()
  if (/[/+]json$/.test(name)) return 'json'
  if (name === 'text/html' || name === 'application/xhtml+xml') return 'html'
  if (/[/+]xml$/.test(name)) return 'xml'
  if (name === 'text/csv') return 'csv'
  return name === 'text/plain' ? 'text' : null
}
