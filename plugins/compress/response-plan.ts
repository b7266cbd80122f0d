import type { Coding } from 'raftway/http'
import { HttpHeaders, type ReadonlyHeaders } from 'raftway/plugin'
import { clientTag, tagWith } from './entity-tags.ts'
import { accepts, preferredCoding, type AcceptedCodings } from './preferred-coding.ts'

/** Codings of targets that we can decompress. */
const PACKED = ['gzip', 'br', 'zstd', 'deflate'] as const

export type CompressedFormat = (typeof PACKED)[number]

/** What to do with the body of a response. `headers` match it. */
export type ResponsePlan =
  | { readonly type: 'keep'; readonly headers: ReadonlyHeaders }
  /** `plainHeaders` are for a body that turns out to be small. */
  | {
      readonly type: 'compress'
      readonly coding: Coding
      readonly headers: ReadonlyHeaders
      readonly plainHeaders: ReadonlyHeaders
    }
  /** The client does not accept the coding of the target. */
  | {
      readonly type: 'decompress'
      readonly coding: CompressedFormat
      readonly headers: ReadonlyHeaders
    }

/** The inputs of the plan. */
export type PlanFacts = {
  readonly status: number
  /** As the client would get them. */
  readonly headers: ReadonlyHeaders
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
const OF_PLAIN_BODY = ['accept-ranges', 'content-encoding', 'etag', ...DIGESTS]
const VARY = new HttpHeaders({ Vary: 'Accept-Encoding' })

/** Plans the response for one client. Pure. */
export function planResponse(facts: PlanFacts, rules: PlanRules): ResponsePlan {
  const { accepted, isFixed, length, headers, status } = facts
  const keep: ResponsePlan = { type: 'keep', headers }
  if (status === 304) return { type: 'keep', headers: notModified(facts, rules) }
  // A 206 is a part of the plain body. The others have no body.
  if (status < 200 || status === 204 || status === 205 || status === 206) return keep
  const type = (headers.get('content-type') ?? '').split(';', 1)[0]?.trim().toLowerCase() ?? ''
  const control = headers.get('cache-control') ?? ''
  if (!rules.isCompressible(type) || isFixed || /\bno-transform\b/i.test(control)) return keep
  const given = (headers.get('content-encoding') ?? 'identity').toLowerCase().replace('x-', '')
  if (given !== 'identity') {
    const coding = PACKED.find((each) => each === given)
    if (coding === undefined || accepted === null || accepts(accepted, coding)) {
      return { type: 'keep', headers: withVary(headers) }
    }
    return { type: 'decompress', coding, headers: changedHeaders(headers, null) }
  }
  // The client could no longer verify the digest. It may also arrive in a trailer.
  const hasDigest = headers.hasAny(DIGESTS) || /digest|md5/i.test(headers.get('trailer') ?? '')
  if (hasDigest || (length !== null && length < rules.bytesMin)) return keep
  const plainHeaders = withVary(headers)
  const coding = accepted === null ? null : preferredCoding(accepted)
  if (coding === null) return { type: 'keep', headers: plainHeaders }
  return { type: 'compress', coding, headers: changedHeaders(headers, coding), plainHeaders }
}

/** The trailers that remain valid for a changed body. */
export function changedTrailers(trailers: ReadonlyHeaders): ReadonlyHeaders {
  return trailers.omit(DIGESTS)
}

/** The headers for a body in the coding. Null: for a plain body that the target had compressed. */
function changedHeaders(headers: ReadonlyHeaders, coding: Coding | null): ReadonlyHeaders {
  const tag = headers.get('etag')
  return withVary(headers.omit(OF_PLAIN_BODY)).concat({
    ETag: tag === null ? null : tagWith(tag, coding ?? 'identity'),
    'Content-Encoding': coding,
  })
}

/** A 304 has the Vary of the 200, and the tag that the client sent. It usually has no Content-Type. */
function notModified(
  { ifNoneMatch, headers }: PlanFacts,
  { isCompressible }: PlanRules,
): ReadonlyHeaders {
  const type = headers.get('content-type')
  const tag = headers.get('etag')
  const varying = type === null || isCompressible(type) ? withVary(headers) : headers
  if (tag === null || ifNoneMatch === null) return varying
  const known = clientTag(tag, ifNoneMatch)
  return known === tag ? varying : varying.omit(['etag']).concat({ ETag: known })
}

/** Adds Accept-Encoding to Vary, merged into one header with the target's values (RFC 9110 12.5.5). */
function withVary(headers: ReadonlyHeaders): ReadonlyHeaders {
  const vary = headers.get('vary')
  if (vary === null) return headers.concat(VARY)
  if (/(^|[\s,])(\*|accept-encoding)($|[\s,])/i.test(vary)) return headers
  return headers.omit(['vary']).concat({ Vary: `${vary}, Accept-Encoding` })
}
