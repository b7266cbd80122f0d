import { parseMediaType } from '../http/media-types.ts'

/** A part of a multipart form. */
export type MultipartPart = {
  readonly name: string
  /** Shares its memory with the body. */
  readonly content: Buffer
  /** It has a file name. */
  readonly isFile: boolean
  /** The media type that the part itself declares. Null: none. */
  readonly type: string | null
}

/** Names and file names are quoted. Only `filename*` (RFC 8187) is not. */
const DISPOSITION =
  /^form-data((?:; *(?:(?:file)?name="[^"\\]*"|filename\*=[\w!#$&+.^`|~%'-]+))+)$/i

const BREAK = Buffer.from('\r\n')
const HEAD_END = Buffer.from('\r\n\r\n')

/**
 * Splits a body of `multipart/form-data` (RFC 7578) into its parts. Null if anything in it could be read in two ways, such
 * as text before the first part, or a name that is escaped. `onPart` gets the number of each part before it is read,
 * and throws if there are too many.
 */
export function splitMultipart(
  body: Buffer,
  boundary: string,
  onPart: (count: number) => void,
): readonly MultipartPart[] | null {
  if (!/^[\w'()+,./:=? -]{1,70}$/.test(boundary)) return null
  const delimiter = Buffer.from(`\r\n--${boundary}`)
  const first = delimiter.subarray(2)
  if (!body.subarray(0, first.length).equals(first)) return null
  const parts: MultipartPart[] = []
  let at = first.length
  while (at < body.length) {
    const behind = body.toString('latin1', at, at + 4)
    if (behind === '--' || behind === '--\r\n') return parts
    if (!behind.startsWith('\r\n')) return null
    onPart(parts.length + 1)
    const end = body.indexOf(delimiter, at)
    const part = end < 0 ? null : parsePart(body.subarray(at, end))
    if (part === null) return null
    parts.push(part)
    at = end + delimiter.length
  }
  return null
}

/** `bytes` begins with the line break after the boundary. */
function parsePart(bytes: Buffer): MultipartPart | null {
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
  return { name: name[1], content, isFile, type: type ?? null }
}
