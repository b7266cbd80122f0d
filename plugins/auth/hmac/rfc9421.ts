import {
  serializeBareItem,
  serializeInnerList,
  serializeItem,
  Token,
  type InnerList,
  type Item,
  type Parameters,
} from 'structured-headers'
import { SIGNED_COMPONENTS_MAX } from '../bounds.ts'
import {
  requestTarget,
  type GivenSignature,
  type ReadSignatures,
  type SignedRequest,
} from './signature.ts'
import { readByteSequences, readDictionary } from './dictionary.ts'

/** Reads the signatures in Signature-Input and Signature (RFC 9421), each with its signature base. */
export function readRfc9421(request: SignedRequest): ReadSignatures {
  const input = request.header('signature-input')
  const given = request.header('signature')
  if (input === undefined) return 'none'
  const inputs = readDictionary(input)
  const signatures = given === undefined ? null : readByteSequences(given)
  if (inputs === null || signatures === null) return 'malformed'
  const found: GivenSignature[] = []
  for (const [label, [components, parameters]] of inputs) {
    if (!Array.isArray(components) || components.length > SIGNED_COMPONENTS_MAX) return 'malformed'
    const signature = signatures.get(label)
    const base = signature === undefined ? null : signatureBase([components, parameters], request)
    const keyId = stringParameter(parameters, 'keyid')
    if (signature === undefined || base === null || keyId === null) return 'malformed'
    found.push({
      keyId,
      algorithm: stringParameter(parameters, 'alg') ?? 'hmac-sha256',
      signature,
      base,
      covered: components.map(([name]) => name).filter((name) => typeof name === 'string'),
      created: numberParameter(parameters, 'created'),
      expires: numberParameter(parameters, 'expires'),
      nonce: readNonce(parameters),
    })
  }
  return found
}

/** Builds the signature base, RFC 9421 2.5. Null if a covered component is missing, repeated or unsupported. */
function signatureBase(input: InnerList, request: SignedRequest): string | null {
  let base = ''
  const seen = new Set<string>()
  for (const component of input[0]) {
    const name = serializeItem(component)
    const value = componentValue(component, request)
    if (value === null || seen.has(name)) return null
    seen.add(name)
    base += `${name}: ${value}\n`
  }
  return `${base}"@signature-params": ${serializeInnerList(input)}`
}

function componentValue([name, parameters]: Item, request: SignedRequest): string | null {
  if (typeof name !== 'string') return null
  if (name === '@query-param') return queryParameter(parameters, request)
  // Not supported: strict form, single members, trailers, and fields of the request in a response.
  if (parameters.size > 0) return null
  if (name.startsWith('@')) return derived(name, request)
  if (name !== name.toLowerCase()) return null
  return request.header(name) ?? null
}

/** Returns a derived component, RFC 9421 2.2. */
function derived(name: string, request: SignedRequest): string | null {
  switch (name) {
    case '@method':
      return request.method
    case '@scheme':
      return schemeOf(request)
    case '@authority':
      return authorityOf(request)
    case '@target-uri':
      return `${schemeOf(request)}://${authorityOf(request)}${requestTarget(request)}`
    case '@request-target':
      return requestTarget(request)
    case '@path':
      return request.path
    case '@query':
      return `?${request.query}`
    default:
      return null
  }
}

function schemeOf({ isTls }: SignedRequest): string {
  return isTls ? 'https' : 'http'
}

/** Lower case, without the default port. */
function authorityOf({ authority, isTls }: SignedRequest): string {
  const lower = authority.toLowerCase()
  const port = isTls ? ':443' : ':80'
  return lower.endsWith(port) ? lower.slice(0, -port.length) : lower
}

/** RFC 9421 2.2.8. A parameter that occurs twice has no single value. */
function queryParameter(parameters: Parameters, { query }: SignedRequest): string | null {
  const name = stringParameter(parameters, 'name')
  if (name === null || parameters.size !== 1) return null
  const values = parameterValues(query, name)
  return values.length === 1 ? (values[0] ?? null) : null
}

function stringParameter(parameters: Parameters, name: string): string | null {
  const value = parameters.get(name)
  return typeof value === 'string' || value instanceof Token ? value.toString() : null
}

/** RFC 9421 prescribes a string. A nonce of another type must still prevent a replay. */
function readNonce(parameters: Parameters): string | null {
  const value = parameters.get('nonce')
  return value === undefined
    ? null
    : (stringParameter(parameters, 'nonce') ?? serializeBareItem(value))
}

function numberParameter(parameters: Parameters, name: string): number | null {
  const value = parameters.get(name)
  return typeof value === 'number' ? value : null
}

/**
 * Returns the values of a query parameter. Names and values are in the canonical encoding for signatures (RFC 9421
 * 2.2.8).
 */
function parameterValues(query: string, name: string): readonly string[] {
  const values: string[] = []
  for (const pair of query.split('&')) {
    const equals = pair.indexOf('=')
    const own = equals < 0 ? pair : pair.slice(0, equals)
    if (encoded(own) === name) values.push(encoded(equals < 0 ? '' : pair.slice(equals + 1)))
  }
  return values
}

/** Decodes like a form, then encodes again, with a space as %20. */
function encoded(text: string): string {
  let plain = text.replaceAll('+', ' ')
  try {
    plain = decodeURIComponent(plain)
  } catch {
    // An invalid escape stays as it is.
  }
  return encodeURIComponent(plain.toWellFormed()).replace(
    /[!'()~]/g,
    (char) => `%${char.charCodeAt(0).toString(16).toUpperCase()}`,
  )
}
