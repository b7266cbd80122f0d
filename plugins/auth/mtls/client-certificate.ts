import { X509Certificate } from 'node:crypto'
import { parseClientCertificate, type ClientCertificateFacts } from 'raftway/callers'
import { tryParseJson } from 'raftway/content'
import { listElements } from 'raftway/http'

/** The relevant parts of a client certificate. */
export type ClientCertificate = {
  /** SHA-256 in lower-case hex. */
  readonly fingerprint: string
  /** For example `CN=a,O=b`. */
  readonly subject: string
  readonly commonNames: readonly string[]
  readonly dns: readonly string[]
  readonly uris: readonly string[]
  readonly emails: readonly string[]
  /** Missing if a proxy has reported only the names and the hash. */
  readonly facts?: ClientCertificateFacts
}

/**
 * Converts a certificate as Node describes it: one line per part of the subject, and alternative names as OpenSSL
 * prints them.
 */
export function toClientCertificate(facts: {
  readonly subject: string
  readonly fingerprint: string
  readonly alternativeNames: string
}): ClientCertificate {
  const parts = facts.subject.split('\n').filter((part) => part !== '')
  const names = readAlternativeNames(facts.alternativeNames)
  const of = (type: string): readonly string[] =>
    names.filter((name) => name.type === type).map(({ value }) => value)
  return {
    fingerprint: facts.fingerprint.replaceAll(':', '').toLowerCase(),
    subject: parts.join(','),
    commonNames: parts.filter((part) => part.startsWith('CN=')).map((part) => part.slice(3)),
    dns: of('DNS'),
    uris: of('URI'),
    emails: of('email'),
  }
}

/**
 * Reads a certificate from a header: PEM with % escapes, or DER in base64, with or without colons around it (RFC 9440).
 * Traefik 3.7 appends the intermediate certificates, after commas. Null for anything else.
 */
export function readCertificateHeader(value: string): ClientCertificate | null {
  const plain = unescaped(value.trim())
  if (plain === null) return null
  if (plain.includes('-----BEGIN CERTIFICATE-----')) return parsed(plain)
  const [first = null, ...issuers] = plain
    .replace(/^:(.*):$/s, '$1')
    .split(',')
    .map((part) =>
      /^[A-Za-z0-9+/]+={0,2}$/.test(part) ? parsed(Buffer.from(part, 'base64')) : null,
    )
  // Otherwise a proxy has appended the real certificate to one that its client made up.
  return issuers.every((issuer) => issuer?.facts?.certificate.ca === true) ? first : null
}

/**
 * Reads the last element of X-Forwarded-Client-Cert, which the nearest proxy has added. Null if it is malformed, or has
 * neither Hash nor Cert.
 */
export function readXfcc(value: string): ClientCertificate | null {
  const pairs = parsePairs(listElements(value).at(-1) ?? '')
  if (pairs === null) return null
  const all = (key: string): readonly string[] =>
    pairs.filter((pair) => pair.key === key).map((pair) => pair.value)
  const [certificate] = all('cert')
  if (certificate !== undefined) return readCertificateHeader(certificate)
  const [hash] = all('hash')
  if (hash === undefined || !/^[0-9a-fA-F]{64}$/.test(hash)) return null
  const [subject = ''] = all('subject')
  // An escaped comma is part of a value (RFC 4514 2.4).
  const attributes = subject.match(/(?:[^,\\]|\\.)+/g) ?? []
  const commonName = attributes.find((each) => each.startsWith('CN='))?.slice(3)
  return {
    fingerprint: hash.toLowerCase(),
    subject,
    commonNames: commonName === undefined ? [] : [commonName.replace(/\\(.)/g, '$1')],
    dns: all('dns'),
    uris: all('uri'),
    emails: [],
  }
}

const PAIR = /([A-Za-z]+)=(?:"((?:[^"\\]|\\.)*)"|([^",;]*))(?:;|$)/y

function parsePairs(element: string): readonly { key: string; value: string }[] | null {
  const pairs: { key: string; value: string }[] = []
  let at = 0
  while (at < element.length) {
    PAIR.lastIndex = at
    const found = PAIR.exec(element)
    if (found === null) return null
    const [all, key = '', quoted, bare = ''] = found
    pairs.push({ key: key.toLowerCase(), value: quoted?.replaceAll('\\"', '"') ?? bare })
    at += all.length
  }
  return pairs
}

function unescaped(text: string): string | null {
  if (!text.includes('%')) return text
  try {
    return decodeURIComponent(text)
  } catch {
    return null
  }
}

function parsed(bytes: string | Buffer): ClientCertificate | null {
  try {
    const facts = parseClientCertificate(new X509Certificate(bytes), null)
    return { ...toClientCertificate(facts), facts }
  } catch {
    return null
  }
}

const NAME = /([A-Za-z ]+):("(?:[^"\\]|\\.)*"|[^,"]*)(?:, |$)/y

/**
 * Parses `DNS:a.example, URI:"…"`. Values with a comma or quotation mark are quoted as in JSON. Returns nothing if a
 * part is malformed.
 */
function readAlternativeNames(text: string): readonly { type: string; value: string }[] {
  const names: { type: string; value: string }[] = []
  let at = 0
  while (at < text.length) {
    NAME.lastIndex = at
    const found = NAME.exec(text)
    if (found === null) return []
    const [all, type = '', value = ''] = found
    const plain = value.startsWith('"') ? unquoted(value) : value
    if (plain !== null) names.push({ type, value: plain })
    at += all.length
  }
  return names
}

function unquoted(text: string): string | null {
  const value = tryParseJson(text)
  return typeof value === 'string' ? value : null
}
