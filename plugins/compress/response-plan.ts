import {
  accepts,
  preferredCoding,
  type AcceptedCodings,
  type Coding,
} from '#shared/http1/accept-encoding.ts'
import { clientTag, tagWith } from './entity-tags.ts'
import { without } from '#gateway/plugin.ts'

/** Codings of targets that we can decompress. */
const PACKED = ['gzip', 'br', 'zstd', 'deflate'] as const

export type Packed = (typeof PACKED)[number]

/** What to do with the body of a response. `lines` are the matching header lines. */
export type ResponsePlan =
  | { readonly type: 'keep'; readonly lines: string }
  /** `plainLines` are for a body that turns out to be small. */
  | {
      readonly type: 'compress'
      readonly coding: Coding
      readonly lines: string
      readonly plainLines: string
    }
  /** The client does not accept the coding of the target. */
  | { readonly type: 'decompress'; readonly coding: Packed; readonly lines: string }

/** The inputs of the plan. */
export type PlanFacts = {
  readonly status: number
  /** Header lines as the client would get them, each with its CRLF. */
  readonly lines: string
  /** Bytes of the body. Null: unknown. */
  readonly length: number | null
  /** Null: the client sent no Accept-Encoding. It gets the body as the target sent it (RFC 9110 12.5.3). */
  readonly accepted: AcceptedCodings | null
  readonly ifNoneMatch: string | null
  /** The client forbids changes to the body (RFC 9111 5.2.1.6). */
  readonly isFixed: boolean
}

/** The compiled options of the plugin. */
export type PlanRules = {
  readonly isCompressible: (type: string) => boolean
  readonly bytesMin: number
}

/** Headers with a checksum of the body. */
const DIGESTS = ['content-digest', 'repr-digest', 'digest', 'content-md5']

/** Plans the response for one client. Pure. */
export function planResponse(facts: PlanFacts, rules: PlanRules): ResponsePlan {
  const { accepted, isFixed, length, lines, status } = facts
  const fields = parseLines(lines)
  const keep: ResponsePlan = { type: 'keep', lines }
  if (status === 304) return { type: 'keep', lines: notModified(facts, fields, rules) }
  // A 206 is a part of the plain body. The others have no body.
  if (status < 200 || status === 204 || status === 205 || status === 206) return keep
  const type = (fields.get('content-type') ?? '').split(';', 1)[0]?.trim().toLowerCase() ?? ''
  const control = fields.get('cache-control') ?? ''
  if (!rules.isCompressible(type) || isFixed || /\bno-transform\b/i.test(control)) return keep
  const given = (fields.get('content-encoding') ?? 'identity').toLowerCase().replace('x-', '')
  if (given !== 'identity') {
    const coding = PACKED.find((each) => each === given)
    if (coding === undefined || accepted === null || accepts(accepted, coding)) {
      return { type: 'keep', lines: withVary(lines, fields) }
    }
    return { type: 'decompress', coding, lines: changedLines(lines, fields, null) }
  }
  // The client could no longer verify the digest. It may also arrive in a trailer.
  const hasDigest =
    DIGESTS.some((name) => fields.has(name)) || /digest|md5/i.test(fields.get('trailer') ?? '')
  if (hasDigest || (length !== null && length < rules.bytesMin)) return keep
  const plainLines = withVary(lines, fields)
  const coding = accepted === null ? null : preferredCoding(accepted)
  if (coding === null) return { type: 'keep', lines: plainLines }
  return { type: 'compress', coding, lines: changedLines(lines, fields, coding), plainLines }
}

/** Trailer lines that remain valid for a changed body. */
export function changedTrailers(trailers: string): string {
  return trailers === '' ? '' : without(trailers, DIGESTS)
}

/** The lines for a body in the coding. Null: for a plain body that the target had compressed. */
function changedLines(lines: string, fields: Fields, coding: Coding | null): string {
  const tag = fields.get('etag')
  const dropped = ['accept-ranges', 'content-encoding', 'etag', ...DIGESTS]
  const kept = withVary(without(lines, dropped), fields)
  const tagLine = tag === undefined ? '' : `ETag: ${tagWith(tag, coding ?? 'identity')}\r\n`
  return kept + tagLine + (coding === null ? '' : `Content-Encoding: ${coding}\r\n`)
}

/** A 304 has the Vary of the 200, and the tag that the client sent. It usually has no Content-Type. */
function notModified(
  { ifNoneMatch, lines }: PlanFacts,
  fields: Fields,
  { isCompressible }: PlanRules,
): string {
  const type = fields.get('content-type')
  const tag = fields.get('etag')
  const varying = type === undefined || isCompressible(type) ? withVary(lines, fields) : lines
  if (tag === undefined || ifNoneMatch === null) return varying
  const known = clientTag(tag, ifNoneMatch)
  return known === tag ? varying : `${without(varying, ['etag'])}ETag: ${known}\r\n`
}

/** Adds Accept-Encoding to Vary, merged into one line with the target's values (RFC 9110 12.5.5). */
function withVary(lines: string, fields: Fields): string {
  const vary = fields.get('vary')
  if (vary === undefined) return `${lines}Vary: Accept-Encoding\r\n`
  if (/(^|[\s,])(\*|accept-encoding)($|[\s,])/i.test(vary)) return lines
  return `${without(lines, ['vary'])}Vary: ${vary}, Accept-Encoding\r\n`
}

/** Values by lower-case name. Repeated headers are joined by `, `. */
type Fields = ReadonlyMap<string, string>

function parseLines(lines: string): Fields {
  const fields = new Map<string, string>()
  for (const line of lines.split('\r\n')) {
    const colon = line.indexOf(':')
    if (colon < 0) continue
    const name = line.slice(0, colon).toLowerCase()
    const value = line.slice(colon + 1).trim()
    const before = fields.get(name)
    fields.set(name, before === undefined ? value : `${before}, ${value}`)
  }
  return fields
}
