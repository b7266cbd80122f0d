// AWS Signature Version 4. The SDK's signer is asynchronous, and does not return the path and query in the form that it has signed.
import { createHmac, hash } from 'node:crypto'
import { encodeHeaderValue, type ReadonlyHeaders } from 'raftway/plugin'
import type { FinalRequest } from 'raftway/routing'

/** An AWS access key. */
export type AwsCredentials = {
  readonly accessKeyId: string
  readonly secretAccessKey: string
  readonly sessionToken?: string | undefined
}

const REPLACED = ['authorization', 'x-amz-date', 'x-amz-security-token', 'x-amz-content-sha256']
/** Proxies may change other headers. */
const SIGNED_NAME = /^(?:content-type$|x-amz-)/
/** AWS rejects a request with a second signature. */
const PRESIGNED =
  /^X-Amz-(?:Algorithm|Credential|Date|Expires|Security-Token|Signature|SignedHeaders)$/i
/** The body has the SDKs' `aws-chunked` framing without signatures, which S3 must know. */
export const UNSIGNED_CHUNKS = 'STREAMING-UNSIGNED-PAYLOAD-TRAILER'

/** Whether a service follows the rules of S3: paths are not normalized, and the body need not be signed. */
export function isS3(service: string): boolean {
  return service === 's3' || service.startsWith('s3-')
}

/** Returns the path and the headers of the signed request. The query keeps its order and its encoding. */
export function signV4(
  request: FinalRequest,
  { region, service }: { readonly region: string; readonly service: string },
  { accessKeyId, secretAccessKey, sessionToken }: AwsCredentials,
  nowMs: number,
): Pick<FinalRequest, 'path' | 'headers'> {
  const [givenPath, givenQuery] = splitAt(request.path, '?')
  const path = isS3(service) ? givenPath.split('/').map(reencoded).join('/') : givenPath
  const query = unambiguousQuery(givenQuery)
  const time = new Date(nowMs).toISOString().replaceAll(/[-:]|\.\d+/g, '')
  const payload = payloadHash(request, service)
  const sent = request.headers.omit(REPLACED).concat({
    'X-Amz-Date': time,
    'X-Amz-Content-Sha256': payload,
    'X-Amz-Security-Token': sessionToken ? encodeHeaderValue(sessionToken) : null,
  })
  const headers = signedHeaders(request.host, sent)
  const names = headers.map(([name]) => name).join(';')
  const canonical = [
    request.method,
    isS3(service) ? path : normalized(path).split('/').map(encoded).join('/'),
    canonicalQuery(query),
    headers.map(([name, value]) => `${name}:${value}\n`).join(''),
    names,
    payload,
  ].join('\n')
  const scope = [time.slice(0, 8), region, service, 'aws4_request']
  const text = [
    'AWS4-HMAC-SHA256',
    time,
    scope.join('/'),
    hash('sha256', Buffer.from(canonical, 'latin1')),
  ].join('\n')
  const signature = [...scope, text]
    .reduce(
      (key, part) => createHmac('sha256', key).update(part).digest(),
      Buffer.from(`AWS4${secretAccessKey}`),
    )
    .toString('hex')
  return {
    path: query === '' ? path : `${path}?${query}`,
    headers: sent.concat({
      Authorization: encodeHeaderValue(
        `AWS4-HMAC-SHA256 Credential=${accessKeyId}/${scope.join('/')}, SignedHeaders=${names}, Signature=${signature}`,
      ),
    }),
  }
}

function payloadHash({ body, bodyLength, headers }: FinalRequest, service: string): string {
  const given = isS3(service)
    ? (headers.get('x-amz-content-sha256')?.split(/[\s,]/, 1)[0] ?? '')
    : ''
  if (given === UNSIGNED_CHUNKS) return given
  if (body !== null || bodyLength === 0) return hash('sha256', body ?? '')
  // With the client's hash, S3 rejects an upload that was damaged on its way.
  return /^[\da-f]{64}$/.test(given) ? given : 'UNSIGNED-PAYLOAD'
}

function signedHeaders(host: string, sent: ReadonlyHeaders): [string, string][] {
  const headers = new Map([['host', host]])
  for (const [given, text] of sent.rawEntries()) {
    const name = given.toLowerCase()
    if (!SIGNED_NAME.test(name)) continue
    const value = text.replaceAll(/[ \t]+/g, ' ').replaceAll(/^ | $/g, '')
    headers.set(name, headers.has(name) ? `${headers.get(name)},${value}` : value)
  }
  return [...headers].toSorted(byNameAndValue)
}

/** Servers differ on `+` and `;`, so both are encoded. A `+` is a space, as in a form. */
function unambiguousQuery(query: string): string {
  return query
    .replaceAll('+', '%20')
    .replaceAll(';', '%3B')
    .split('&')
    .filter((pair) => pair !== '' && !PRESIGNED.test(reencoded(splitAt(pair, '=')[0])))
    .join('&')
}

function canonicalQuery(query: string): string {
  return (query === '' ? [] : query.split('&'))
    .map((pair) => splitAt(pair, '='))
    .map(([name, value]): [string, string] => [reencoded(name), reencoded(value)])
    .toSorted(byNameAndValue)
    .map((pair) => pair.join('='))
    .join('&')
}

/** Removes empty and dot segments (RFC 3986 5.2.4). */
function normalized(path: string): string {
  const segments: string[] = []
  for (const segment of path.split('/')) {
    if (segment === '..') segments.pop()
    else if (segment !== '' && segment !== '.') segments.push(segment)
  }
  return `/${segments.join('/')}${segments.length > 0 && path.endsWith('/') ? '/' : ''}`
}

/** Decodes to bytes, which need not be UTF-8, and encodes them again. */
function reencoded(text: string): string {
  return encoded(
    text.replaceAll(/%([\da-f]{2})/gi, (_all, hex: string) =>
      String.fromCharCode(Number.parseInt(hex, 16)),
    ),
  )
}

/** RFC 3986 2.3, for a text with one character per byte. */
function encoded(text: string): string {
  return text.replaceAll(
    /[^\w.~-]/g,
    (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`,
  )
}

function splitAt(text: string, separator: string): [string, string] {
  const at = text.indexOf(separator)
  return at < 0 ? [text, ''] : [text.slice(0, at), text.slice(at + 1)]
}

function byNameAndValue(
  [nameA, valueA]: [string, string],
  [nameB, valueB]: [string, string],
): number {
  if (nameA !== nameB) return nameA < nameB ? -1 : 1
  return Number(valueA > valueB) - Number(valueA < valueB)
}
