import { PRIVATE_HEADERS } from '../private-headers.ts'
import { FIELD, type FieldId } from '../../http/http1/field-names.ts'
import type { Fields } from '../../http/http1/fields.ts'
import type { RequestContext } from '../context.ts'
import { namedByConnection, without } from '../../http/hop-by-hop.ts'
import { ADDED } from './rewrite-request.ts'
import { omitConsumerLines } from '../../http/consumer-fields.ts'

/** Fields that describe the body. As trailers they arrive too late. */
const ABOUT_BODY = ['content-encoding', 'content-range', 'content-type']

/** Fields that belong only in a head (RFC 9110 6.5.1). The parser of trailers refuses further ones. */
const HEAD_ONLY = [
  // The caller and its address.
  'authorization',
  'cookie',
  'forwarded',
  // Conditions, ranges and caching.
  'cache-control',
  'if-match',
  'if-modified-since',
  'if-none-match',
  'if-range',
  'if-unmodified-since',
  'max-forwards',
  'pragma',
  'range',
  // Tracing.
  'traceparent',
  'tracestate',
  ...ABOUT_BODY,
]

/** Fields that the gateway sets in the head. A request id in a trailer is the client's own, and is harmless. */
const SET_IN_HEAD = [...ADDED].filter((name) => name !== 'x-request-id')

/** Fields that frame a message or belong to one connection. */
const FRAMING: ReadonlySet<FieldId> = new Set([
  FIELD.CONNECTION,
  FIELD.CONTENT_LENGTH,
  FIELD.HOST,
  FIELD.KEEP_ALIVE,
  FIELD.PROXY_AUTHENTICATE,
  FIELD.PROXY_CONNECTION,
  FIELD.TE,
  FIELD.TRAILER,
  FIELD.TRANSFER_ENCODING,
  FIELD.UPGRADE,
])

/**
 * The client's trailer lines for the target. Some servers merge trailers into the head, and plugins have not checked them. So
 * we drop every field that is removed from a head, or that the gateway sets there.
 */
export function requestTrailers(
  {
    exchange,
    internal: { addedLines: added, requestDropped: dropped, port },
    access: { fields: credentialFields },
  }: RequestContext,
  trailers: Fields,
): string {
  const refused = [
    ...HEAD_ONLY,
    ...SET_IN_HEAD,
    ...PRIVATE_HEADERS,
    ...credentialFields,
    ...(dropped ?? []),
    ...(namedByConnection(exchange.header('connection') ?? '', null) ?? []),
    ...namesIn(added),
  ]
  let kept = ''
  for (let i = 0; i < trailers.count; i++) {
    const id = trailers.idAt(i)
    const mayPass = id === FIELD.OTHER || id === FIELD.DATE || id === FIELD.X_REQUEST_ID
    if (mayPass && !trailers.isNamed(i, refused)) kept += trailers.lines(i, i + 1)
  }
  return port?.isMesh === true ? omitConsumerLines(kept) : kept
}

/**
 * The target's trailer lines for the client, without the fields that plugins removed from the head. An HTTP/1.1 client gets trailers
 * only if it sent `TE: trailers` (RFC 9110 6.5.1): other clients and caches treat them as a broken message. A plugin that
 * translates to gRPC always gets them, and so does a calling gateway.
 */
export function responseTrailers(
  { exchange, isGrpc, internal: { port, trailersDropped } }: RequestContext,
  trailers: Fields,
): string {
  const areRead = isGrpc || exchange.protocol === 'HTTP/2' || port?.isMesh === true
  if (!areRead && !/\btrailers\b/i.test(exchange.header('te') ?? '')) return ''
  let lines = ''
  for (let i = 0; i < trailers.count; i++) {
    if (!FRAMING.has(trailers.idAt(i)) && !trailers.isNamed(i, ABOUT_BODY))
      lines += trailers.lines(i, i + 1)
  }
  return trailersDropped === null ? lines : without(lines, trailersDropped)
}

/** The lower-case names in these header lines. */
function namesIn(lines: string): readonly string[] {
  return Array.from(lines.matchAll(/^([^:\r\n]+):/gm), ([, name = '']) => name.toLowerCase())
}
