import { isJson } from './json.ts'

/** Length of a rendered error. A longer one is replaced by the default response. @limit Routing */
const ERROR_BODY_CHARS_MAX = 128 * 1_024

/** Formats of error responses. */
export type ErrorFormat = 'json' | 'xml' | 'csv' | 'html'

/** How to escape a variable's value. `text` does not escape. */
export type EscapeMode = ErrorFormat | 'text'

type Part =
  | string
  | {
      readonly name: string
      /** The original text, kept if the variable is unknown. */
      readonly raw: string
      /** Whether the template has quotation marks around the variable. */
      readonly isQuoted: boolean
    }

/** A parsed template. */
export type ErrorTemplate = { readonly escaping: EscapeMode; readonly parts: readonly Part[] }

/** Returns the value of a variable, or undefined if it is unknown. */
export type VariableOf = (name: string) => string | undefined

const VARIABLE = /^\{\{\s*([A-Za-z][A-Za-z0-9_.-]{0,63})\s*\}\}/

/** Parses a template and trims it. On failure returns the reason in one sentence. */
export function parseErrorTemplate(
  given: string,
  escaping: EscapeMode,
):
  | { readonly ok: true; readonly template: ErrorTemplate }
  | { readonly ok: false; readonly reason: string } {
  const text = given.trim()
  const parts: Part[] = []
  let isQuoted = false
  let at = 0
  for (;;) {
    const open = text.indexOf('{{', at)
    const piece = text.slice(at, open < 0 ? text.length : open)
    if (piece !== '') parts.push(piece)
    isQuoted = endsInQuotes(piece, escaping, isQuoted)
    if (open < 0) return { ok: true, template: { escaping, parts } }
    const found = VARIABLE.exec(text.slice(open, open + 80))
    if (found === null) {
      return { ok: false, reason: `has a "{{" at ${open} that does not begin a {{variable}}` }
    }
    const [raw, name = ''] = found
    parts.push({ name, raw, isQuoted })
    at = open + raw.length
  }
}

/** Whether the text after a piece of a template is between quotation marks. */
export function endsInQuotes(piece: string, escaping: EscapeMode, before: boolean): boolean {
  if (escaping !== 'json' && escaping !== 'csv') return false
  let isQuoted = before
  for (let at = 0; at < piece.length; at++) {
    const char = piece[at]
    if (char === '\\' && escaping === 'json' && isQuoted) at++
    else if (char === '"') isQuoted = !isQuoted
  }
  return isQuoted
}

/** Fills in a template. Returns null if the result is longer than ERROR_BODY_CHARS_MAX. */
export function renderErrorTemplate(
  { escaping, parts }: ErrorTemplate,
  valueOf: VariableOf,
): string | null {
  let text = ''
  for (const part of parts) {
    if (typeof part === 'string') text += part
    else {
      const value = valueOf(part.name)
      // A status is a number in JSON, unless it is in quotation marks.
      const mayBeNumber = part.name === 'status' && !part.isQuoted && escaping === 'json'
      if (value === undefined) text += part.raw
      else if (mayBeNumber && /^\d+$/.test(value)) text += value
      else text += escapeValue(value, escaping, part.isQuoted)
    }
    if (text.length > ERROR_BODY_CHARS_MAX) return null
  }
  return text
}

/** Escapes a value for the format of the text around it. */
export function escapeValue(value: string, escaping: EscapeMode, isQuoted: boolean): string {
  switch (escaping) {
    case 'json': {
      const quoted = JSON.stringify(value)
      return isQuoted ? quoted.slice(1, -1) : quoted
    }
    case 'csv': {
      const doubled = value.replaceAll('"', '""')
      return isQuoted ? doubled : `"${doubled}"`
    }
    case 'xml':
    case 'html':
      return escapedMarkup(value)
    default:
      return value
  }
}

const ENTITIES: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '"': '&quot;',
  "'": '&#39;',
}

function escapedMarkup(value: string): string {
  // XML cannot represent most control characters.
  // oxlint-disable-next-line no-control-regex -- the expression finds characters that XML forbids
  return value.replace(/[&<>"']|[\x00-\x08\x0b\x0c\x0e-\x1f\ufffe\uffff]/g, (char) => {
    return ENTITIES[char] ?? '\ufffd'
  })
}

/** Variables that every error has. Templates may use these, and those that an API adds. */
export const ERROR_VARIABLES: readonly string[] = [
  'code',
  'message',
  'status',
  'request_id',
  'base_url',
  'https_url',
  'signup_url',
  'contact_url',
  'baseUrl',
  'httpsUrl',
  'signupUrl',
  'contactUrl',
]

/** A value that breaks a template that does not escape it. */
const HOSTILE = `a "b" 'c' <d> & \\ , ;\n{{e}}`

/**
 * Checks a template. Returns null, or the reason why it is unusable, in one sentence: braces that are not a variable, or a result that
 * is not valid JSON or XML. Gateways omit `findXmlError`, so that they need no XML parser: nodes have checked the template.
 */
export function errorTemplateFault(
  text: string,
  escaping: EscapeMode,
  variables: ReadonlySet<string>,
  xmlFault: (text: string) => string | null = () => null,
): string | null {
  const parsed = parseErrorTemplate(text, escaping)
  if (!parsed.ok) return parsed.reason
  const rendered = renderErrorTemplate(parsed.template, (name) =>
    variables.has(name) ? HOSTILE : undefined,
  )
  if (rendered === null)
    return `expands to more than ${ERROR_BODY_CHARS_MAX} (ERROR_BODY_CHARS_MAX)`
  if (escaping === 'xml') return xmlFault(rendered)
  return escaping === 'json' && !isJson(rendered)
    ? 'is not valid JSON once its variables are filled in'
    : null
}
