import { createHmac, timingSafeEqual } from 'node:crypto'
import {
  keepCredential,
  unverifiedRemover,
  type AuthenticationResult,
  type HmacSecret,
} from 'raftway/callers'
import { sameJson } from 'raftway/content'
import {
  Identity,
  RequestState,
  toSeconds,
  withHeaders,
  withReason,
  type Authenticator,
  type PluginServices,
  type Reply,
  type RequestContext,
  type Setup,
  type StreamedBody,
} from 'raftway/plugin'
import { ownError } from './error-messages.ts'
import { SIGNED_COMPONENTS_MAX } from '../bounds.ts'
import type { HmacAlgorithm, HmacOptions } from './options.ts'
import { BodyDigest, readContentDigest, readDigest, type ExpectedDigest } from './body-digest.ts'
import { readRfc9421 } from './rfc9421.ts'
import {
  notCovered,
  requestTarget,
  type GivenSignature,
  type ReadSignatures,
  type SignedRequest,
} from './signature.ts'
import { service } from './service.ts'
import type plugin from './plugin.ts'

const PARAMETER = /([a-zA-Z]+)=(?:"([^"\\]*)"|([0-9]+))(?:,\s*|\s*$)/y

const HASHES: Readonly<Record<HmacAlgorithm, string>> = {
  'hmac-sha256': 'sha256',
  'hmac-sha384': 'sha384',
  'hmac-sha512': 'sha512',
}

const CHALLENGE = { 'WWW-Authenticate': 'Signature' }

function challenged(reply: Reply): Reply {
  return withHeaders(reply, CHALLENGE)
}

const MISSING = challenged(ownError('CREDENTIALS_MISSING.signature'))
const MALFORMED = challenged(ownError('CREDENTIALS_INVALID.malformed-signature'))
const WRONG = challenged(ownError('CREDENTIALS_INVALID.signature'))
const STALE = challenged(ownError('CREDENTIALS_INVALID.stale'))
const UNDATED = challenged(ownError('CREDENTIALS_INVALID.undated'))
const REPLAYED = challenged(ownError('CREDENTIALS_INVALID.used-nonce'))
const NO_NONCE = challenged(ownError('CREDENTIALS_INVALID.no-nonce'))
const NO_DIGEST = challenged(ownError('CREDENTIALS_INVALID.no-digest'))
const OTHER_BODY = challenged(ownError('CREDENTIALS_INVALID.other-body'))
const SEALED = ownError('PLUGIN_UNUSABLE.consumer-secret')
const NO_ROOM = ownError('OVERLOADED.nonces')

const NAMES_OF_FIELDS = { rfc9421: ['signature', 'signature-input'], cavage: ['authorization'] }
const REMOVERS = {
  rfc9421: NAMES_OF_FIELDS.rfc9421.map((name) => unverifiedRemover({ place: 'header', name })),
  cavage: unverifiedRemover({ place: 'header', name: 'authorization' }),
}

const SIGNERS = new RequestState<{ readonly options: HmacOptions; readonly signer: Identity }>()

export const setup: Setup<typeof plugin> = (options, host) => {
  const digests: Digests = new WeakMap()
  return {
    authenticator: hmac(options, host, digests),
    requestBody(context) {
      const digest = digests.get(context)
      return digest === undefined ? null : signedBody(digest)
    },
  }
}

/** The signed digests of request bodies that are still to come. */
type Digests = WeakMap<RequestContext, BodyDigest>

/** Refuses a body that differs from the signed one. */
function signedBody(digest: BodyDigest): StreamedBody {
  return {
    keepsLength: true,
    data: (bytes, from, to, pass) => digest.pass({ bytes, from, to }, pass),
    end: (pass) => (digest.finish(pass) ? undefined : OTHER_BODY),
  }
}

/**
 * Authenticates clients by a signature of the request (RFC 9421, draft-cavage-http-signatures-12) with a Consumer's
 * secret.
 */
function hmac(options: HmacOptions, dependencies: PluginServices, digests: Digests): Authenticator {
  const { forms = ['rfc9421', 'draft-cavage'], dateHeader } = options
  const date = dateHeader === undefined ? null : dateHeader.toLowerCase()
  const isNew = forms.includes('rfc9421')
  const isOld = forms.includes('draft-cavage')
  const verify = createVerifier(options, dependencies, digests)
  // A signature covers the request that the client sent. Its inner requests have the same signer, if they have the same rules.
  const verifyRequest: Verifier = (context, given) => {
    const outer = context.access.sentBy === null ? undefined : SIGNERS.get(context.access.sentBy)
    if (outer !== undefined && sameJson(outer.options, options)) return outer.signer
    const signer = verify(context, given)
    if (context.access.isEnvelope && signer instanceof Identity)
      SIGNERS.set(context, { options, signer })
    return signer
  }

  function consume(context: RequestContext, names: readonly string[]): void {
    if (options.keep !== true) return context.request.removeReceived(names)
    for (const name of names) keepCredential(context, { place: 'header', name })
  }

  function removeUnverified(context: RequestContext): void {
    if (isNew) for (const remove of REMOVERS.rfc9421) remove(context)
    // Another scheme may be meant for the target.
    const isSigned = /(?:^|,\s*)signature\b/i.test(context.exchange.header('authorization') ?? '')
    if (isOld && isSigned) REMOVERS.cavage(context)
  }

  function authenticate(context: RequestContext): AuthenticationResult {
    const { exchange } = context
    const given: ReadSignatures = isNew ? readRfc9421(exchange) : 'none'
    if (given !== 'none') {
      consume(context, NAMES_OF_FIELDS.rfc9421)
      return given === 'malformed' ? MALFORMED : verifyRequest(context, given)
    }
    const before: ReadSignatures = isOld ? readDraftCavage(exchange, date) : 'none'
    if (before === 'none') return null
    consume(context, NAMES_OF_FIELDS.cavage)
    return before === 'malformed' ? MALFORMED : verifyRequest(context, before)
  }

  const fields = Object.values(NAMES_OF_FIELDS).flat()
  return { authenticate, fields, missing: MISSING, removeUnverified }
}

type Verifier = (context: RequestContext, given: readonly GivenSignature[]) => AuthenticationResult

function createVerifier(
  options: HmacOptions,
  dependencies: PluginServices,
  digests: Digests,
): Verifier {
  const { components = ['@method', '@path', '@query'] } = options
  const skewSeconds = toSeconds(options.skew) ?? 60
  const maxAgeSeconds = toSeconds(options.maxAge) ?? 300
  const algorithms: readonly string[] = options.algorithms ?? Object.keys(HASHES)
  /** From the earliest accepted time to the latest, both included. */
  const forMs = (skewSeconds + maxAgeSeconds + 1) * 1_000
  const secrets = new OpenSecrets(dependencies)

  /** Returns the refusal if a valid signature is too old, too new or already used. */
  function freshness({ created, expires, keyId, nonce }: GivenSignature): Reply | null {
    const now = dependencies.epochMs() / 1_000
    if (created === null) return UNDATED
    if (created > now + skewSeconds || created < now - maxAgeSeconds) return STALE
    if (expires !== null && expires <= now) return STALE
    if (nonce === null) return options.nonce === 'required' ? NO_NONCE : null
    const taken = dependencies
      .service(service)
      .consume(keyId, nonce, { forMs, nowMs: dependencies.steadyMs() })
    if (taken === 'full') return NO_ROOM
    return taken === 'used' ? REPLAYED : null
  }

  return (context, given) => {
    const known = given.find(({ keyId }) => dependencies.consumers.byHmacKey(keyId) !== null)
    const credential = known === undefined ? null : dependencies.consumers.byHmacKey(known.keyId)
    if (known === undefined || credential === null)
      return withReason(WRONG, 'no Consumer has the key id of the signature')
    const secret = secrets.of(credential)
    if (secret === null) return SEALED
    if (!algorithms.includes(known.algorithm))
      return withReason(
        WRONG,
        `the algorithm of the signature is not one of ${algorithms.join(', ')}`,
      )
    if (!isGood(known, secret))
      return withReason(
        WRONG,
        'the signature does not match: the secret or a signed part of the request differs',
      )
    const missed = notCovered(known, components, context.exchange)
    if (missed !== null) {
      return challenged(ownError('CREDENTIALS_INVALID.not-covered', { component: missed }))
    }
    const body = requireBodyDigest(known, context, {
      isRequired: options.digest === 'required',
      digests,
    })
    if (body !== null) return body
    return freshness(known) ?? credential.identity
  }
}

function isGood({ algorithm, base, signature }: GivenSignature, secret: string): boolean {
  const made = createHmac(HASHES[algorithm as HmacAlgorithm], secret)
    .update(base, 'latin1')
    .digest()
  return made.length === signature.length && timingSafeEqual(made, signature)
}

/** If the digest is signed, arranges to check the body against it. An empty body is checked immediately. Null: no error so far. */
function requireBodyDigest(
  { covered }: GivenSignature,
  context: RequestContext,
  { isRequired, digests }: { readonly isRequired: boolean; readonly digests: Digests },
): Reply | null {
  const { exchange } = context
  const name = ['content-digest', 'digest'].find((each) => covered.includes(each))
  if (name === undefined) return isRequired && exchange.bodyLength !== 0 ? NO_DIGEST : null
  const field = exchange.header(name) ?? ''
  const expected: ExpectedDigest | null =
    name === 'digest' ? readDigest(field) : readContentDigest(field)
  if (expected === null) return MALFORMED
  const digest = new BodyDigest(expected)
  if (exchange.bodyLength === 0) return digest.finish(() => true) ? null : OTHER_BODY
  digests.set(context, digest)
  return null
}

/** Decrypts the secrets of Consumers on first use. */
class OpenSecrets {
  readonly #dependencies: PluginServices
  readonly #opened = new WeakMap<HmacSecret, string | null>()

  constructor(dependencies: PluginServices) {
    this.#dependencies = dependencies
  }

  /** Returns null if the secret cannot be decrypted. */
  of(credential: HmacSecret): string | null {
    const known = this.#opened.get(credential)
    if (known !== undefined) return known
    const secret = this.#dependencies.secrets.decrypt(credential)
    this.#opened.set(credential, secret)
    return secret
  }
}

/**
 * Reads the signature in Authorization (draft-cavage-http-signatures-12). `dateHeader`, in lower case, may replace Date
 * for clients that cannot set that. Null: none.
 */
function readDraftCavage(request: SignedRequest, dateHeader: string | null): ReadSignatures {
  const field = request.header('authorization')
  const scheme = field === undefined ? null : /^signature +/i.exec(field)
  if (field === undefined || scheme === null) return 'none'
  const parameters = readParameters(field, scheme[0].length)
  const keyId = parameters?.get('keyid')
  // Clients of Tyk percent-encode the signature.
  const signature = parameters?.get('signature')?.replaceAll(/%(?:2b|2f|3d)/gi, decodeURIComponent)
  if (parameters === null || keyId === undefined || signature === undefined) return 'malformed'
  if (!/^[A-Za-z0-9+/]+={0,2}$/.test(signature)) return 'malformed'
  const covered = (parameters.get('headers') ?? 'date').toLowerCase().split(' ')
  const base = signingString(covered, parameters, request)
  if (base === null) return 'malformed'
  const date = ['date', dateHeader].find((name) => name !== null && covered.includes(name))
  const created = covered.includes('(created)')
    ? parseSeconds(parameters.get('created'))
    : parseDate(date === undefined || date === null ? undefined : request.header(date))
  return [
    {
      keyId,
      algorithm: (parameters.get('algorithm') ?? 'hmac-sha256').toLowerCase(),
      signature: Buffer.from(signature, 'base64'),
      base,
      covered,
      created,
      expires: covered.includes('(expires)') ? parseSeconds(parameters.get('expires')) : null,
      nonce: null,
    },
  ]
}

/** Parses the parameters, by lower-case name. Null if the field is malformed or has one twice. */
function readParameters(field: string, from: number): ReadonlyMap<string, string> | null {
  const parameters = new Map<string, string>()
  let at = from
  while (at < field.length) {
    PARAMETER.lastIndex = at
    const found = PARAMETER.exec(field)
    const name = found?.[1]?.toLowerCase()
    if (found === null || name === undefined || parameters.has(name)) return null
    parameters.set(name, found[2] ?? found[3] ?? '')
    at += found[0].length
  }
  return parameters
}

/** Builds the signing string, section 2.3. Null if a covered field is missing or listed twice. */
function signingString(
  covered: readonly string[],
  parameters: ReadonlyMap<string, string>,
  request: SignedRequest,
): string | null {
  if (covered.length > SIGNED_COMPONENTS_MAX || new Set(covered).size < covered.length) return null
  const lines: string[] = []
  for (const name of covered) {
    const value = signedValue(name, parameters, request)
    if (value === undefined) return null
    lines.push(`${name}: ${value}`)
  }
  return lines.join('\n')
}

function signedValue(
  name: string,
  parameters: ReadonlyMap<string, string>,
  request: SignedRequest,
): string | undefined {
  if (name === '(request-target)') {
    return `${request.method.toLowerCase()} ${requestTarget(request)}`
  }
  if (name === '(created)') return parameters.get('created')
  if (name === '(expires)') return parameters.get('expires')
  if (name === 'host') return request.authority
  return request.header(name)
}

function parseSeconds(text: string | undefined): number | null {
  return text === undefined || !/^[0-9]{1,15}$/.test(text) ? null : Number(text)
}

function parseDate(text: string | undefined): number | null {
  const ms = text === undefined ? Number.NaN : Date.parse(text)
  return Number.isNaN(ms) ? null : Math.floor(ms / 1_000)
}
