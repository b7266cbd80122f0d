import type { IncomingHttpHeaders } from 'node:http'
import { headBounds } from '#shared/http1/head-bounds.ts'
import { HeadReader } from '#shared/http1/head-reader.ts'
import { RequestHead } from '#shared/http1/request-head.ts'
import { HEAD_FIELDS_MAX } from '#shared/limits.ts'

/** Largest head and body on the fast path. Larger requests go through the web framework. */
const API_FAST_HEAD_BYTES_MAX = 4 * 1024

/** The addresses of a connection. */
export type RemoteSocket = {
  readonly remoteAddress?: string | undefined
  readonly remotePort?: number | undefined
  readonly localAddress?: string | undefined
}

/** A complete request with its body, parsed without the web framework. */
export class FastRequest {
  readonly method: string
  /** The unmodified request target. */
  readonly url: string
  readonly path: string
  /** Names are in lower case and unique. */
  readonly headers: IncomingHttpHeaders
  readonly body: Buffer
  readonly socket: RemoteSocket
  /** The value of `{name}` in the path. */
  params: Readonly<Record<string, string>> = {}

  constructor(
    { method, target }: Pick<RequestHead, 'method' | 'target'>,
    headers: IncomingHttpHeaders,
    body: Buffer,
    socket: RemoteSocket,
  ) {
    this.method = method
    this.url = target
    this.path = target.split('?', 1)[0] ?? ''
    this.headers = headers
    this.body = body
    this.socket = socket
  }
}

/** The source of the bytes. */
export type FastSource = { readonly socket: RemoteSocket; readonly bodyBytesMax: number }

/** The result of parsing the start of the received bytes. */
export type FastRead =
  | { readonly type: 'request'; readonly request: FastRequest; readonly end: number }
  /** The head is valid, but the body is incomplete. */
  | { readonly type: 'partial'; readonly bytes: number }
  /** A request for node:http, which also reports errors. */
  | { readonly type: 'other' }

const OTHER: FastRead = { type: 'other' }

/** The web framework decodes targets with percent-encoded characters. */
const PLAIN_TARGET = /^\/[\w.~/-]*(?:\?[\w.~=&-]*)?$/

/** Headers that affect the framing of a message or its connection. */
const UNUSUAL = new Set([
  'transfer-encoding',
  'expect',
  'upgrade',
  'te',
  'trailer',
  'content-encoding',
  'proxy-connection',
  'http2-settings',
])

/** Shared by all connections, because a head is parsed completely or not at all. */
const head = new RequestHead(
  headBounds({
    headBytesMax: API_FAST_HEAD_BYTES_MAX,
    headFieldsMax: HEAD_FIELDS_MAX,
    targetBytesMax: API_FAST_HEAD_BYTES_MAX,
  }),
)
const reader = new HeadReader(head)

/** Parses a simple request: a short head that arrived in one chunk, no repeated headers, and a body with Content-Length or none. */
export function readFastRequest(bytes: Buffer, from: number, source: FastSource): FastRead {
  reader.reset()
  const bodyAt = reader.read(bytes, from, bytes.length)
  if (bodyAt < 0 || head.minor !== 1 || !PLAIN_TARGET.test(head.target)) return OTHER
  const headers = plainHeaders(head)
  const length = head.bodyLength ?? Infinity
  if (headers === null || length > source.bodyBytesMax) return OTHER
  const end = bodyAt + length
  if (end > bytes.length) return { type: 'partial', bytes: end - from }
  const body = bytes.subarray(bodyAt, end)
  return { type: 'request', request: new FastRequest(head, headers, body, source.socket), end }
}

/** Returns null if a header needs node:http. */
function plainHeaders({ fields }: RequestHead): IncomingHttpHeaders | null {
  const headers: Record<string, string> = Object.create(null) as Record<string, string>
  for (let i = 0; i < fields.count; i++) {
    const name = fields.nameAt(i).toLowerCase()
    const value = fields.valueAt(i)
    if (headers[name] !== undefined || UNUSUAL.has(name)) return null
    if (name === 'connection' && value.toLowerCase() !== 'keep-alive') return null
    headers[name] = value
  }
  return headers
}
