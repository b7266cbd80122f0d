import {
  Authorities,
  consumerValidUntil,
  keepCredential,
  unverifiedRemover,
  type AuthenticationResult,
  type ClientCertificateFacts,
  type Validity,
} from 'raftway/callers'
import { compileRegex } from 'raftway/content'
import { Networks } from 'raftway/http'
import {
  Identity,
  withReason,
  type Authenticator,
  type PluginServices,
  type Reply,
  type RequestContext,
  type Setup,
} from 'raftway/plugin'
import { DecisionCache } from 'raftway/util'
import { ownError } from './error-messages.ts'
import type { CertificateRule, MtlsOptions } from './options.ts'
import { proxyHeaderName } from './plugin.ts'
import {
  toClientCertificate,
  readCertificateHeader,
  readXfcc,
  type ClientCertificate,
} from './client-certificate.ts'
import type plugin from './plugin.ts'

/** Client certificates from proxy headers that a plugin caches, and the longest header that it caches. */
const CERTIFICATE_HEADERS_MAX = 100
const CERTIFICATE_HEADER_CHARS_MAX = 16 * 1_024

const MISSING = withReason(
  ownError('CREDENTIALS_MISSING.certificate'),
  'the client sent no certificate, or one that the handshake did not accept: the log of the gateway has failed handshakes',
)
const UNKNOWN = ownError('CREDENTIALS_INVALID.certificate')
const UNTRUSTED = ownError('CREDENTIALS_INVALID.authority')
const EXPIRED = ownError('CREDENTIALS_INVALID.expired-certificate')
const MALFORMED = ownError('CREDENTIALS_INVALID.malformed-certificate')

/** The owner of a certificate. Valid until a Consumer changes. */
type CertificateOwner = { readonly version: number; readonly identity: Identity | null }

export const setup: Setup<typeof plugin> = (options, host) => ({
  authenticator: mtls(options, host),
})

/** Authenticates clients by the certificate of their TLS connection, or by the one that a trusted proxy sends. */
function mtls(options: MtlsOptions, { consumers, epochMs, tls }: PluginServices): Authenticator {
  const authorities =
    options.authorities === undefined ? null : new Authorities(options.authorities)
  const readProxyHeader = options.proxies === undefined ? null : proxyHeader(options.proxies)
  const ruled = compileRules(options.rules ?? [])
  const subjects = options.subjects && compileRegex(options.subjects.regex)
  const belongings = new WeakMap<ClientCertificate, CertificateOwner>()

  function shown(context: RequestContext): ClientCertificate | 'none' | 'malformed' {
    const { exchange } = context
    if (readProxyHeader !== null) {
      const value = exchange.header(readProxyHeader.name)
      if (
        value !== undefined &&
        value !== '' &&
        readProxyHeader.networks.hasText(exchange.peerAddress)
      ) {
        if (options.keep === true)
          keepCredential(context, { place: 'header', name: readProxyHeader.name })
        return readProxyHeader.read(value)
      }
    }
    const client = tls?.certificates.clientOf(exchange) ?? null
    return client === null ? 'none' : parseCachedCertificate(client)
  }

  function owner(certificate: ClientCertificate): Identity | null {
    if (subjects !== undefined) return identityBySubject(certificate, subjects)
    const known = consumers.byFingerprint(certificate.fingerprint)
    if (known !== null) return known
    // A name means something only if a trusted authority or proxy vouches for it.
    const isFromProxy = (certificate.facts?.verifiedBy ?? null) === null
    const name = authorities !== null || isFromProxy ? ruled(certificate) : null
    const consumer = name === null ? null : consumers.byName(name)
    if (consumer === null) return null
    const { fingerprint } = certificate
    const validity: Validity = (identity) =>
      consumerValidUntil(identity, owner(certificate)?.consumer)
    return new Identity({ consumer, credential: null, key: `certificate ${fingerprint}`, validity })
  }

  function authenticate(context: RequestContext): AuthenticationResult {
    const certificate = shown(context)
    if (certificate === 'none') return null
    if (certificate === 'malformed') return MALFORMED
    const { facts } = certificate
    if (facts !== undefined && facts.validToMs < epochMs())
      return refusal(EXPIRED, certificate, `expired at ${new Date(facts.validToMs).toISOString()}`)
    if (authorities !== null && (facts === undefined || !authorities.trust(facts)))
      return refusal(UNTRUSTED, certificate, 'is not from the authorities of mtls')
    const belonging = belongings.get(certificate)
    if (belonging?.version === consumers.version)
      return belonging.identity ?? unknown(certificate, options)
    const identity = owner(certificate)
    belongings.set(certificate, { version: consumers.version, identity })
    return identity ?? unknown(certificate, options)
  }

  return {
    authenticate,
    fields: readProxyHeader?.fields ?? [],
    ...(readProxyHeader !== null && {
      removeUnverified: unverifiedRemover({ place: 'header', name: readProxyHeader.name }),
    }),
    missing: MISSING,
    isElsewhere: ({ exchange }) => tls?.certificates.needsOwnHandshake(exchange) === true,
  }
}

const OF_CONNECTIONS = new WeakMap<object, ClientCertificate>()

/** Parses the certificate once per connection. */
function parseCachedCertificate(client: ClientCertificateFacts): ClientCertificate {
  let certificate = OF_CONNECTIONS.get(client)
  if (certificate === undefined) {
    certificate = { ...toClientCertificate(client), facts: client }
    OF_CONNECTIONS.set(client, certificate)
  }
  return certificate
}

/** The identity of a certificate whose subject matches. It has no Consumer. */
function identityBySubject(
  { facts, fingerprint }: ClientCertificate,
  subjects: ReturnType<typeof compileRegex>,
): Identity | null {
  if (!subjects.ok || facts === undefined) return null
  const claims = toClaims(facts)
  if (!subjects.regex.test(claims.sub)) return null
  const key = `certificate ${fingerprint}`
  return new Identity({ consumer: null, credential: null, key, claims, validity: () => Infinity })
}

function toClaims({ certificate, subject }: ClientCertificateFacts) {
  // Node writes one escaped part in each line.
  const formatName = (lines = ''): string => lines.split('\n').toReversed().join(',')
  return {
    sub: formatName(subject),
    iss: formatName(certificate.issuer),
    certificate: encodeURIComponent(certificate.toString()),
    verify: 'SUCCESS',
  }
}

function unknown(certificate: ClientCertificate, { subjects }: MtlsOptions): Reply {
  if (subjects !== undefined) return refusal(UNKNOWN, certificate, 'does not match `subjects`')
  return refusal(UNKNOWN, certificate, 'matches no Consumer, by fingerprint or by rule')
}

function refusal(reply: Reply, { subject }: ClientCertificate, fault: string): Reply {
  return withReason(reply, `the client certificate "${subject}" ${fault}`)
}

type ProxyHeader = {
  readonly networks: Networks
  readonly name: string
  readonly fields: readonly string[]
  readonly read: (value: string) => ClientCertificate | 'malformed'
}

function proxyHeader(proxies: NonNullable<MtlsOptions['proxies']>): ProxyHeader {
  const { networks, form } = proxies
  const isXfcc = form === 'xfcc'
  const name = proxyHeaderName(proxies)
  const decisions = new DecisionCache<ClientCertificate | 'malformed'>(
    (value) => (isXfcc ? readXfcc(value) : readCertificateHeader(value)) ?? 'malformed',
    { entriesMax: CERTIFICATE_HEADERS_MAX, charsMax: CERTIFICATE_HEADER_CHARS_MAX },
  )
  return {
    networks: new Networks(networks),
    name,
    fields: [name],
    read: (value) => decisions.of(value),
  }
}

/** Returns the Consumer name of the first matching rule, or null. */
function compileRules(
  rules: readonly CertificateRule[],
): (certificate: ClientCertificate) => string | null {
  const compiled = rules.map((rule) => ({ ...rule, fits: compileMatcher(rule) }))
  return (certificate) => {
    for (const { field, consumer, fits } of compiled) {
      const value = fieldValues(certificate, field).find(fits)
      if (value !== undefined) return consumer ?? value
    }
    return null
  }
}

function compileMatcher({ value }: CertificateRule): (text: string) => boolean {
  if (typeof value === 'string') return (text) => text === value
  const compiled = compileRegex(`^(?:${value.regex})$`)
  // The definition was validated. If this version still cannot compile the pattern, it matches nothing.
  return compiled.ok ? (text) => compiled.regex.test(text) : () => false
}

function fieldValues(
  certificate: ClientCertificate,
  field: CertificateRule['field'],
): readonly string[] {
  switch (field) {
    case 'common-name':
      return certificate.commonNames
    case 'subject':
      return [certificate.subject]
    case 'dns':
      return certificate.dns
    case 'uri':
      return certificate.uris
    default:
      return certificate.emails
  }
}
