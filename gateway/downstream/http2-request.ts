import { randomBytes } from 'node:crypto'
import { METHOD_BYTES_MAX } from '#shared/base/bounds.ts'
import { errorMessage } from '#shared/base/traffic-messages.ts'
import { TARGET_TEXT, TOKEN } from '../http/http1/bytes.ts'
import type { RpcRequest } from '../http/rpc-clients.ts'
import type { Fields } from '../http/http1/fields.ts'
import type { HeadBounds, Refusal } from '../http/http1/head-bounds.ts'
import type { RawFields } from '../http/http2/frames.ts'
import { contentLength } from '../http/http2/content-length.ts'
import { isRefused, readFields } from '../http/http2/raw-fields.ts'
import type { HostCache } from './host-cache.ts'
import type { RequestTarget } from '../http/exchange.ts'
import { isRefusal, readTargetFor } from './request-target.ts'

/** The validated head of an HTTP/2 request. */
export type Http2Request = {
  readonly method: string
  readonly target: RequestTarget
  readonly fields: Fields
  /** As `bodyLength` of an exchange. */
  readonly bodyLength: number | null
  readonly expectsContinue: boolean
  /** An extended CONNECT for a WebSocket stream (RFC 8441). */
  readonly wantsUpgrade: boolean
}

/** Why a request is refused. `isMalformed`: it breaks a rule of HTTP/2 itself (RFC 9113 8.1.1). */
export type Http2Refusal = { readonly refusal: Refusal; readonly isMalformed: boolean }

const BAD_PSEUDO_FIELD = errorMessage('BAD_REQUEST.pseudo-field')
const NO_BODY = errorMessage('BAD_REQUEST.length-without-body')
const NO_METHOD = errorMessage('BAD_REQUEST.method')
const NO_CONNECT = errorMessage('BAD_REQUEST.connect')
const NO_PROTOCOL = errorMessage('BAD_REQUEST.connect-protocol')
const NO_SCHEME = errorMessage('BAD_REQUEST.scheme')
const NO_PATH = errorMessage('BAD_REQUEST.path')
const NO_HOST = errorMessage('BAD_REQUEST.no-authority')
const TWO_HOSTS = errorMessage('BAD_REQUEST.other-authority')
const BAD_LENGTH = errorMessage('BAD_REQUEST.length')
const UNEXPECTED_KEY = errorMessage('BAD_REQUEST.websocket-key')
const OTHER_EXPECTATION = errorMessage('BAD_REQUEST.expectation')

/** Reads the head of a request (RFC 9113 8.3.1). `isEnd`: no body follows. */
export function readHttp2Request(
  raw: RawFields,
  isEnd: boolean,
  bounds: HeadBounds,
  cache: HostCache,
): Http2Request | Http2Refusal {
  const pseudo = pseudoFields(raw)
  const fault = findFault(pseudo, bounds)
  if (fault !== null) return fault
  const method = pseudo.method ?? ''
  const isWebSocket = method === 'CONNECT'
  const fields = readFields(isWebSocket ? withHandshake(raw) : raw, bounds)
  if (isRefused(fields)) return refusalOfFields(fields)
  const length = contentLength(fields)
  if (length === null) return malformed(BAD_LENGTH)
  if (isEnd && length !== undefined && length > 0) return malformed(NO_BODY)
  if (isWebSocket && hasTwoKeys(fields)) return refused(UNEXPECTED_KEY)
  const target = parseTarget(pseudo, fields, cache)
  if (isRefusal(target)) return refused(target)
  const expectation = fields.get('expect')
  if (expectation !== undefined && expectation.toLowerCase() !== '100-continue') {
    return refused(OTHER_EXPECTATION)
  }
  const bodyLength = isWebSocket || isEnd ? 0 : (length ?? null)
  return {
    method: isWebSocket ? 'GET' : method,
    target,
    fields,
    bodyLength,
    expectsContinue: expectation !== undefined && bodyLength !== 0,
    wantsUpgrade: isWebSocket,
  }
}

/** An invalid field makes a request malformed (RFC 9113 8.2). Too many fields do not. */
export function refusalOfFields(refusal: Refusal): Http2Refusal {
  return { refusal, isMalformed: refusal.code === 'BAD_REQUEST' }
}

/** Returns the access record's values for a refused head. A part that is not safe to print is empty. */
export function extractRequestLine(raw: RawFields): {
  readonly protocol: 'HTTP/2'
  readonly method: string
  readonly target: string
} {
  const { method, path } = pseudoFields(raw)
  return {
    protocol: 'HTTP/2',
    method: isMethod(method) ? method : '',
    target: isTargetText(path) ? path : '',
  }
}

/** Reads what identifies an RPC client from a head that was refused. */
export function readRpcRequest(raw: RawFields): RpcRequest {
  const { protocol, method, target } = extractRequestLine(raw)
  const header = (name: string) => raw.find((_, at) => at % 2 === 1 && raw[at - 1] === name)
  return { protocol, method, query: target.split('?')[1] ?? '', header }
}

function malformed(refusal: Refusal): Http2Refusal {
  return { refusal, isMalformed: true }
}

function refused(refusal: Refusal): Http2Refusal {
  return { refusal, isMalformed: false }
}

type PseudoFields = {
  method: string | null
  scheme: string | null
  path: string | null
  authority: string | null
  protocol: string | null
  /** Each is known, occurs once, and precedes all other fields (RFC 9113 8.3). */
  isInOrder: boolean
}

function pseudoFields(raw: RawFields): PseudoFields {
  let method: string | null = null
  let scheme: string | null = null
  let path: string | null = null
  let authority: string | null = null
  let protocol: string | null = null
  let count = 0
  let isInOrder = true
  for (let i = 0; i + 1 < raw.length; i += 2) {
    const name = raw[i] ?? ''
    if (name.charCodeAt(0) !== 58) continue
    const value = raw[i + 1] ?? ''
    if (i !== 2 * count++) isInOrder = false
    if (name === ':method' && method === null) method = value
    else if (name === ':scheme' && scheme === null) scheme = value
    else if (name === ':path' && path === null) path = value
    else if (name === ':authority' && authority === null) authority = value
    else if (name === ':protocol' && protocol === null) protocol = value
    else isInOrder = false
  }
  return { method, scheme, path, authority, protocol, isInOrder }
}

/** RFC 9113 8.3.1 and 8.5, RFC 8441 4. */
function findFault(pseudo: PseudoFields, bounds: HeadBounds): Http2Refusal | null {
  const { method, scheme, path, protocol } = pseudo
  if (!pseudo.isInOrder) return malformed(BAD_PSEUDO_FIELD)
  if (!isMethod(method)) return malformed(NO_METHOD)
  if (method !== 'CONNECT' && protocol !== null) return malformed(BAD_PSEUDO_FIELD)
  if (method === 'CONNECT' && protocol !== 'websocket') {
    return refused(protocol === null ? NO_CONNECT : NO_PROTOCOL)
  }
  if (scheme === null) return malformed(NO_SCHEME)
  if (scheme !== 'http' && scheme !== 'https') return refused(NO_SCHEME)
  if (!isTargetText(path)) return malformed(NO_PATH)
  // HTTP/2 allows `*` without a path. The absolute form exists only in HTTP/1.1.
  const isStar = path === '*' && method === 'OPTIONS'
  if (path.charCodeAt(0) !== 47 && !isStar) return malformed(NO_PATH)
  return path.length > bounds.targetBytesMax ? refused(bounds.longTarget) : null
}

function parseTarget(
  pseudo: PseudoFields,
  fields: Fields,
  cache: HostCache,
): RequestTarget | Refusal {
  const method = pseudo.method ?? ''
  const host = fields.get('host')
  const authority = pseudo.authority ?? host ?? ''
  if (authority === '') return NO_HOST
  // RFC 9113 8.3.1: readers of either field must see the same host.
  if (host !== undefined && host.toLowerCase() !== authority.toLowerCase()) return TWO_HOSTS
  // An extended CONNECT acts like an HTTP/1.1 GET. The scheme of the head is ignored: some proxies always write https.
  const line = { target: pseudo.path ?? '', host: authority }
  return readTargetFor(method === 'CONNECT' ? 'GET' : method, line, 'any', cache)
}

function isTargetText(path: string | null): path is string {
  if (path === null) return false
  for (let i = 0; i < path.length; i++) {
    if (TARGET_TEXT[path.charCodeAt(i)] !== 1) return false
  }
  return true
}

function isMethod(method: string | null): method is string {
  if (method === null) return false
  for (let i = 0; i < method.length; i++) {
    if (TOKEN[method.charCodeAt(i)] !== 1) return false
  }
  return method !== '' && method.length <= METHOD_BYTES_MAX
}

/**
 * HTTP/2 has no Sec-WebSocket-Key. HTTP/1.1 requires one from a client (RFC 6455 4.1), and towards the target the
 * gateway is the client.
 */
function withHandshake(raw: RawFields): RawFields {
  return [...raw, 'sec-websocket-key', randomBytes(16).toString('base64')]
}

/** Whether the client has sent a key as well. */
function hasTwoKeys(fields: Fields): boolean {
  return fields.get('sec-websocket-key')?.includes(',') === true
}
