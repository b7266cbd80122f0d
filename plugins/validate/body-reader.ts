import { isUtf8 } from 'node:buffer'
import type { Run } from './json-schema/run.ts'
import { typesOf } from './json-schema/text-values.ts'
import { isJsonType, parseMediaType, type MediaType } from '../../shared/openapi/media-types.ts'
import type { BodyMedia } from './openapi/request-body.ts'
import { parseJsonBody, VALIDATED_LISTS_MAX, type JsonBody } from '../../shared/text/json-body.ts'
import { formValue, splitForm, type FormPart } from './form-values.ts'

/** Size of a body that `validate` checks. @limit Request validation */
export const VALIDATED_BYTES_MAX = 1_024 * 1_024
/** Size of a multipart form that `validate` checks. @limit Request validation */
const VALIDATED_FORM_BYTES_MAX = 16 * 1_024 * 1_024

/** Turns the bytes of a body into values for the schema. */
export type BodyReader = {
  readonly bytesMax: number
  readonly read: (bytes: Buffer, run: Run) => JsonBody
}

const LINES = /^application\/(jsonl|x-jsonl|ndjson|x-ndjson|json-seq)$/

/**
 * Returns how to read a body of a type. `passes`: the description permits any content. Null: there is no way to check such
 * a body.
 */
export function bodyReaderFor(
  { type, parameters }: MediaType,
  media: BodyMedia,
): BodyReader | 'passes' | null {
  if (media.schema === null && media.itemSchema === null) return 'passes'
  // A target would decode different characters than this gateway.
  if (!/^(utf-?8|us-ascii)?$/i.test(parameters.get('charset') ?? '')) return null
  if (isJsonType(type)) return { bytesMax: VALIDATED_BYTES_MAX, read: parseJsonBody }
  if (LINES.test(type)) return { bytesMax: VALIDATED_BYTES_MAX, read: readLines }
  if (type === 'application/x-www-form-urlencoded') {
    const read: BodyReader['read'] = (bytes, run) =>
      isUtf8(bytes)
        ? { values: [formValue(splitForm(bytes.toString()), media, true, run)] }
        : { fault: 'is not UTF-8' }
    return { bytesMax: VALIDATED_BYTES_MAX, read }
  }
  if (type === 'multipart/form-data') {
    const boundary = parameters.get('boundary') ?? ''
    const read: BodyReader['read'] = (bytes, run) => {
      const parts = splitMultipart(bytes, boundary)
      if (parts === null) return { fault: 'is not well-formed multipart/form-data' }
      return { values: [formValue(parts, media, false, run)] }
    }
    return { bytesMax: VALIDATED_FORM_BYTES_MAX, read }
  }
  // JSON Schema cannot describe binary data.
  if (media.schema === null || !mayBeText(typesOf(media.schema))) return null
  return type.startsWith('text/') ? TEXT : 'passes'
}

const TEXT: BodyReader = {
  bytesMax: VALIDATED_FORM_BYTES_MAX,
  read: (bytes) => ({ values: [bytes.toString(isUtf8(bytes) ? 'utf8' : 'latin1')] }),
}

function mayBeText(types: ReadonlySet<string>): boolean {
  return types.size === 0 || types.has('string')
}

/** Reads JSON Lines and JSON text sequences (RFC 7464) as a list. */
function readLines(bytes: Buffer): JsonBody {
  const items: unknown[] = []
  // oxlint-disable-next-line no-control-regex -- it begins each item of a sequence
  for (const line of bytes.toString('latin1').split(/[\n\x1e]/)) {
    if (line.trim() === '') continue
    const parsed = parseJsonBody(Buffer.from(line, 'latin1'))
    if ('fault' in parsed) return { fault: `has a line that ${parsed.fault}` }
    if (parsed.values.length > 1) return { fault: 'has a line with a duplicate name' }
    items.push(parsed.values[0])
    if (items.length > VALIDATED_LISTS_MAX) {
      return { fault: `has more than ${VALIDATED_LISTS_MAX} lines (VALIDATED_LISTS_MAX)` }
    }
  }
  return { values: [items] }
}

/** Parts of a multipart form. @limit Request validation */
const VALIDATED_PARTS_MAX = 1_000

/** Names and file names are quoted. Only `filename*` (RFC 8187) is not. */
const DISPOSITION =
  /^form-data((?:; *(?:(?:file)?name="[^"\\]*"|filename\*=[\w!#$&+.^`|~%'-]+))+)$/i

const BREAK = Buffer.from('\r\n')
const HEAD_END = Buffer.from('\r\n\r\n')

/**
 * Splits a body of `multipart/form-data` (RFC 7578) into its parts. Null if anything in it could be read in two ways, such
 * as text before the first part, or a name that is escaped.
 */
function splitMultipart(body: Buffer, boundary: string): readonly FormPart[] | null {
  if (!/^[\w'()+,./:=? -]{1,70}$/.test(boundary)) return null
  const delimiter = Buffer.from(`\r\n--${boundary}`)
  const first = delimiter.subarray(2)
  if (!body.subarray(0, first.length).equals(first)) return null
  const parts: FormPart[] = []
  let at = first.length
  while (parts.length <= VALIDATED_PARTS_MAX) {
    const behind = body.toString('latin1', at, at + 4)
    if (behind === '--' || behind === '--\r\n') return parts
    if (!behind.startsWith('\r\n')) return null
    const end = body.indexOf(delimiter, at)
    const part = end < 0 ? null : partOf(body.subarray(at, end))
    if (part === null) return null
    parts.push(part)
    at = end + delimiter.length
  }
  return null
}

/** `bytes` begins with the line break after the boundary. */
function partOf(bytes: Buffer): FormPart | null {
  const end = bytes.indexOf(HEAD_END)
  if (end < 0) return null
  const fields = new Map<string, string>()
  for (const line of bytes.toString('utf8', BREAK.length, end).split('\r\n')) {
    const [, name, value] = /^([\w-]+):[ \t]*(.*)$/.exec(line) ?? []
    if (name === undefined || value === undefined || fields.has(name.toLowerCase())) return null
    fields.set(name.toLowerCase(), value)
  }
  const coding = fields.get('content-transfer-encoding') ?? 'binary'
  if (!/^(7bit|8bit|binary)$/i.test(coding)) return null
  const disposition = DISPOSITION.exec(fields.get('content-disposition') ?? '')
  const [name, ...others] = [...(disposition?.[1] ?? '').matchAll(/; *name="([^"]*)"/gi)]
  if (name?.[1] === undefined || others.length > 0) return null
  const type = fields.get('content-type')
  if (type !== undefined && parseMediaType(type) === null) return null
  const content = bytes.subarray(end + HEAD_END.length)
  const isFile = /; *filename\*?=/i.test(disposition?.[1] ?? '')
  return { name: name[1], raw: content.toString(isFile ? 'latin1' : 'utf8'), type: type ?? null }
}
