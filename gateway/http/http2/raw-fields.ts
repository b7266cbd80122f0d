import { errorMessage } from '#shared/base/traffic-messages.ts'
import { FIELD_TEXT, TOKEN } from '../http1/bytes.ts'
import { FIELD, fieldIdOfName, type FieldId } from '../http1/field-names.ts'
import { Fields } from '../http1/fields.ts'
import { TOO_LARGE, USUAL_BOUNDS, type HeadBounds, type Refusal } from '../http1/head-bounds.ts'
import { TRAILER_BYTES_MAX } from '../body-reader.ts'

/** HTTP/2 fields as a flat list: name, value, name, value, … */
export type RawFields = readonly string[]

/** A message shows at most this much of a field's name. */
const SHOWN_CHARS_MAX = 64
const PSEUDO_FIELD = errorMessage('BAD_REQUEST.trailer')

/** Fields that HTTP/2 forbids (RFC 9113 8.2.2). So is `te`, unless it is `trailers`. */
const CONNECTION_FIELDS: ReadonlySet<FieldId> = new Set([
  FIELD.CONNECTION,
  FIELD.KEEP_ALIVE,
  FIELD.PROXY_CONNECTION,
  FIELD.TRANSFER_ENCODING,
  FIELD.UPGRADE,
])

/**
 * Reads the fields of a head, without pseudo-fields, into the gateway's own format. Joins cookies that were split (RFC
 * 9113 8.2.3). Refuses fields that HTTP/1.1 cannot carry or must not receive.
 */
export function readFields(raw: RawFields, bounds: HeadBounds): Fields | Refusal {
  const lines = new FieldLines()
  let cookies = ''
  for (let i = 0; i + 1 < raw.length; i += 2) {
    const name = raw[i] ?? ''
    const value = trimmed(raw[i + 1] ?? '')
    if (name.charCodeAt(0) === 58) continue
    const id = fieldIdOfName(name)
    const refusal = findFault(name, value, id)
    if (refusal !== null) return refusal
    if (name === 'cookie') cookies += cookies === '' ? value : `; ${value}`
    else lines.add(name, value, id)
  }
  if (cookies !== '') lines.add('cookie', cookies, FIELD.OTHER)
  return lines.finish(bounds.headBytesMax, bounds)
}

/** Reads the trailers of a body (RFC 9113 8.1). */
export function readTrailers(raw: RawFields): Fields | Refusal {
  const lines = new FieldLines()
  for (let i = 0; i + 1 < raw.length; i += 2) {
    const name = raw[i] ?? ''
    const value = trimmed(raw[i + 1] ?? '')
    const id = fieldIdOfName(name)
    if (name.charCodeAt(0) === 58) return PSEUDO_FIELD
    const refusal = findFault(name, value, id)
    if (refusal !== null) return refusal
    lines.add(name, value, id)
  }
  return lines.finish(TRAILER_BYTES_MAX, USUAL_BOUNDS)
}

/** Whether the fields were refused. */
export function isRefused(read: Fields | Refusal): read is Refusal {
  return !(read instanceof Fields)
}

class FieldLines {
  readonly #fields = new Fields()
  #text = ''

  add(name: string, value: string, id: FieldId): void {
    const line = this.#text.length
    const valueStart = line + name.length + 2
    this.#text += `${name}: ${value}\r\n`
    this.#fields.add(line, line + name.length, valueStart, valueStart + value.length, id)
  }

  finish(bytesMax: number, bounds: HeadBounds): Fields | Refusal {
    if (this.#fields.count > bounds.headFieldsMax) return bounds.tooManyFields
    if (this.#text.length > bytesMax) return TOO_LARGE
    this.#fields.text = `${this.#text}\r\n`
    return this.#fields
  }
}

function findFault(name: string, value: string, id: FieldId): Refusal | null {
  if (!isName(name)) return errorMessage('BAD_REQUEST.field-name-http2', shown(name))
  if (!isValue(value)) return errorMessage('BAD_REQUEST.field-value-http2', shown(name))
  if (id === FIELD.OTHER) return null
  const isForbidden = CONNECTION_FIELDS.has(id) || (id === FIELD.TE && value !== 'trailers')
  return isForbidden ? errorMessage('BAD_REQUEST.field-of-connection', shown(name)) : null
}

/** Makes a name safe for responses and logs. The value is never shown. */
function shown(name: string): { readonly name: string } {
  return { name: name.slice(0, SHOWN_CHARS_MAX).replaceAll(/[^\w.-]/g, '?') }
}

function isName(name: string): boolean {
  for (let i = 0; i < name.length; i++) {
    const code = name.charCodeAt(i)
    if (TOKEN[code] !== 1 || (code >= 65 && code <= 90)) return false
  }
  return name !== ''
}

function isValue(value: string): boolean {
  for (let i = 0; i < value.length; i++) {
    if (FIELD_TEXT[value.charCodeAt(i)] !== 1) return false
  }
  return true
}

/** Trims a field value. Whitespace around it has no meaning (RFC 9110 5.5), in any version. */
function trimmed(value: string): string {
  let from = 0
  let to = value.length
  while (from < to && isBlank(value.charCodeAt(from))) from++
  while (to > from && isBlank(value.charCodeAt(to - 1))) to--
  return to - from === value.length ? value : value.slice(from, to)
}

function isBlank(code: number): boolean {
  return code === 32 || code === 9
}
