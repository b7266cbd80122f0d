import { isAscii, isUtf8 } from 'node:buffer'
import { isObject, getOwnMember, splitMultipart, type JsonObject } from 'raftway/content'
import type { ReadonlyHeaders, RequestContext } from 'raftway/plugin'
import {
  checkSpelling,
  DECIDING,
  editJson,
  PARAMETERS_MAX,
  parseStrictly,
  splitJson,
} from './parameters.ts'
import { badRequest } from './refusal.ts'

/** How to read requests. */
export type ReadOptions = {
  /** `Checker.check` for the current request. */
  readonly check: (request: unknown) => readonly (JsonObject | null)[]
  readonly bodyBytesMax: number
  readonly allowsUploads: boolean
  /** The host that the client has sent. */
  readonly authority: string
}

/** Servers that decode another character set would find another query in the same bytes. */
const TEXT_TYPE =
  /^(?:application\/(json|graphql)|text\/plain)\s*(?:;\s*charset\s*=\s*"?utf-?8"?\s*)?$/i
/** The defaults of Java's HTTP clients. They read ASCII as UTF-8 does. */
const LATIN_CHARSET = /;\s*charset=(?:iso-8859-1|us-ascii)$/i
const FORM_TYPE = /^multipart\/form-data\s*;\s*boundary=("?)([\w'+.-]+)\1$/i

/** CGI servers do not distinguish `_` from `-`. */
const CONTENT_NAME = /^content[-_](?:type|encoding)$/i

/**
 * Checks the request that the target will get, and replaces the ids of persisted queries in it. Throws a Refusal for everything
 * that might contain an operation and cannot be checked. A GET without GraphQL parameters passes, such as one for GraphiQL.
 */
export function checkHttpRequest(context: RequestContext, reading: ReadOptions): void {
  const {
    outgoing,
    request: { headers },
  } = context
  const { method, body, path } = outgoing
  const question = path.indexOf('?')
  const base = question < 0 ? path : path.slice(0, question)
  const pairs = question < 0 ? [] : readQuery(path.slice(question + 1))
  const deciding = pairs.filter(({ name }) => DECIDING.includes(name))
  if (method === 'POST' && body !== null) {
    const check: ReadOptions['check'] = (request) => {
      // Clients add the name to the URL for their logs.
      const isSame = ({ name, value }: Pair) =>
        name === 'operationName' && value === getOwnMember(request, name)
      if (!deciding.every(isSame))
        throw badRequest('a POST must have its GraphQL parameters in the body, not in the URL')
      return reading.check(request)
    }
    outgoing.body = checkBody(body, readContentType(headers), { ...reading, check })
    outgoing.bodyLength = outgoing.body.length
    return
  }
  if (!['GET', 'HEAD', 'OPTIONS'].includes(method) || (body?.length ?? outgoing.bodyLength) !== 0)
    throw badRequest('a GraphQL request must be a POST with a body, or a GET without one')
  // Servers disagree on where the parameters of such a URL begin.
  if (question < 0 && `${reading.authority}${path}${headers.get('x-forwarded-host')}`.includes('&'))
    throw badRequest('the host and the path must not contain an ampersand')
  if (deciding.length === 0) return
  // A preflight has the URL of the request that it announces, and must succeed for the client to see a refusal.
  const [edits = null] =
    method === 'OPTIONS' ? [NO_OPERATION] : reading.check(pairsToObject(deciding))
  if (edits !== null) outgoing.path = base + editQuery(pairs, edits)
}

const NO_OPERATION = Object.fromEntries(DECIDING.map((name) => [name, undefined]))

type Pair = { readonly name: string; readonly value: string; readonly text: string }

function readQuery(query: string): readonly Pair[] {
  // Some servers split parameters there too.
  if (query.includes(';'))
    throw badRequest('a semicolon in the query string must be written as %3B')
  const texts = query.split('&')
  if (texts.length > PARAMETERS_MAX)
    throw badRequest(`the URL has more than ${PARAMETERS_MAX} parameters`)
  const pairs = texts.map((text) => {
    const [name = ''] = text.split('=', 1)
    return { name: decode(name), value: decode(text.slice(name.length + 1)), text }
  })
  checkSpelling(
    pairs.map(({ name }) => name),
    DECIDING,
  )
  return pairs
}

function decode(text: string): string {
  try {
    return decodeURIComponent(text.replaceAll('+', ' '))
  } catch {
    throw badRequest('the query string is not percent-encoded UTF-8')
  }
}

function pairsToObject(pairs: readonly Pair[]): JsonObject {
  const members: Record<string, unknown> = {}
  for (const { name, value } of pairs) {
    if (name in members) throw badRequest(`the URL has the parameter ${name} twice`)
    const isJson = name === 'variables' || name === 'extensions'
    members[name] = isJson ? parseStrictly(Buffer.from(value || 'null'), name) : value
  }
  return members
}

function editQuery(pairs: readonly Pair[], edits: JsonObject): string {
  const kept = pairs.flatMap(({ name, text }) => (Object.hasOwn(edits, name) ? [] : text))
  const added = Object.entries(edits).flatMap(([name, value]) =>
    value === undefined
      ? []
      : `${name}=${encodeURIComponent(typeof value === 'string' ? value : JSON.stringify(value))}`,
  )
  return kept.length + added.length === 0 ? '' : `?${[...kept, ...added].join('&')}`
}

function readContentType(headers: ReadonlyHeaders): string {
  const found = headers
    .rawEntries()
    .filter(
      ([name, value]) =>
        CONTENT_NAME.test(name) && !(/encoding$/i.test(name) && /^identity$/i.test(value)),
    )
  const [name = '', value = ''] = found[0] ?? []
  if (found.length === 1 && name.toLowerCase() === 'content-type') return value
  throw badRequest('the request must have one Content-Type, and no Content-Encoding')
}

/** Returns the body for the target. */
function checkBody(body: Buffer, type: string, reading: ReadOptions): Buffer {
  const match =
    TEXT_TYPE.exec(type) ?? (isAscii(body) ? TEXT_TYPE.exec(type.replace(LATIN_CHARSET, '')) : null)
  const format = match?.[1]?.toLowerCase()
  if (format === 'json') return checkJson(body, reading).bytes
  if (format === 'graphql' && isUtf8(body)) {
    reading.check({ query: body.toString() })
    return body
  }
  const boundary = FORM_TYPE.exec(type)?.[2]
  if (boundary === undefined) throw badRequest('the body must be application/json in UTF-8')
  if (!reading.allowsUploads) throw badRequest('file uploads are not allowed (uploadBytesMax)')
  return checkUpload(body, boundary, reading)
}

function checkJson(
  bytes: Buffer,
  { bodyBytesMax, check }: ReadOptions,
): { readonly bytes: Buffer; readonly request: unknown } {
  if (bytes.length > bodyBytesMax)
    throw badRequest(`the request has more than ${bodyBytesMax} bytes of JSON (bodyBytesMax)`)
  const request = parseStrictly(bytes, 'the body')
  const edits = check(request)
  if (edits.every((each) => each === null)) return { bytes, request }
  const isBatch = Array.isArray(request)
  const texts = isBatch ? splitJson(bytes.toString()) : [bytes.toString()]
  const edited = texts.map((text, at) => editJson(text, edits[at] ?? {})).join(',')
  return { bytes: Buffer.from(isBatch ? `[${edited}]` : edited), request }
}

/** Source: GraphQL multipart request specification, version 2. */
function checkUpload(body: Buffer, boundary: string, reading: ReadOptions): Buffer {
  const [operations, map, ...files] = splitMultipart(body, boundary, limitParts) ?? []
  const isPlain = [operations, map].every(
    (part) => part?.isFile === false && TEXT_TYPE.test(part.type ?? 'text/plain'),
  )
  const hasFiles = files.every(({ isFile, name }) => isFile && !/^(?:operations|map)$/i.test(name))
  if (operations?.name !== 'operations' || map?.name !== 'map' || !isPlain || !hasFiles)
    throw badRequest('an upload must consist of the parts operations and map, followed by files')
  checkSpelling(
    files.map(({ name }) => name.toUpperCase()),
    DECIDING,
  )
  const { content } = operations
  const { bytes, request } = checkJson(content, reading)
  const places = map.content.length > MAP_BYTES_MAX ? null : parseStrictly(map.content, 'map')
  if (
    !isObject(places) ||
    !Object.values(places)
      .flat()
      .every((path) => isEmptyVariable(request, path))
  )
    throw badRequest('map may assign files only to variables that are null')
  if (bytes === content) return body
  const from = content.byteOffset - body.byteOffset
  return Buffer.concat([body.subarray(0, from), bytes, body.subarray(from + content.length)])
}

const MAP_BYTES_MAX = 64 * 1_024
/** Parts of a GraphQL upload. @limit Other plugins */
const GRAPHQL_PARTS_MAX = 1_000

function limitParts(count: number): void {
  if (count > GRAPHQL_PARTS_MAX)
    throw badRequest(`the upload has more than ${GRAPHQL_PARTS_MAX} parts (GRAPHQL_PARTS_MAX)`)
}

/** Servers write a file to any path, including `query`. */
function isEmptyVariable(request: unknown, path: unknown): boolean {
  if (typeof path !== 'string' || !/^(?:\d+\.)?variables\./.test(path)) return false
  return path.split('.').reduce<unknown>(getOwnMember, request) === null
}
