import { BoundedMap } from '#shared/base/bounded-map.ts'
import { API_KEY_CHARS_MAX } from '#shared/base/bounds.ts'
import { hashApiKey } from '#shared/definitions/consumers/api-key.ts'
import type { ConsumerSpec } from '#shared/definitions/consumers/consumer.ts'
import type { SecretLocation } from '#shared/definitions/secrets/seal.ts'
import { certificateName } from '#shared/callers/quota-count.ts'
import { unpackText } from '#shared/callers/consumer-text.ts'
import { createConsumer, parseTimeMs, type Consumer } from './consumer.ts'
import { hashOfShown, type LookupField } from './consumer-hash.ts'
import {
  BYTES,
  FROM,
  HEAD_BYTES,
  PLACE_BYTES,
  PLACE_WORDS,
  viewRecords,
  UNTIL,
  type ConsumerMemory,
  type ConsumerRecords,
} from './consumer-memory.ts'
import { ConsumerSearch, type ConsumerSlots } from './consumer-index.ts'
import { Grants } from './grants.ts'
import { Identity, consumerValidUntil, type Validity } from './identity.ts'
import { teamOf } from '#shared/definitions/ownership.ts'
import type { ParsedChange } from '../../base/definition-text.ts'

/** Recently used API keys that a worker remembers. A multiple of 2. */
const KNOWN_KEYS_MAX = 16_384
/** Consumers that a worker keeps decompressed. Each takes some 3 KB, and decompressing one takes some 10 µs. */
const CONSUMERS_UNPACKED_MAX = 4_096

/** A known API key. */
export type ApiKeyCredential = {
  readonly identity: Identity
  readonly hash: string
  readonly isEnabled: boolean
  /** Milliseconds since 1970. Infinity: never. */
  readonly expiresAtMs: number
}

/** A known user name. */
export type KnownLogin = {
  readonly identity: Identity
  readonly username: string
  /** argon2id hash of the password, as a PHC string. */
  readonly hash: string
}

/** The secret for HMAC signatures. For Consumers in frequent use, it is the same object until the Consumer changes. */
export type HmacSecret = {
  readonly identity: Identity
  readonly keyId: string
  /** As in the definition: sealed if the cluster has a seal key. */
  readonly secret: unknown
  readonly place: SecretLocation
}

/** A parsed Consumer with all its credentials. */
type ParsedConsumer = {
  readonly place: number
  /** The config step that added this version. */
  readonly since: number
  readonly consumer: Consumer
  readonly createdRevision: number
  readonly keys: readonly ApiKeyCredential[]
  readonly logins: readonly KnownLogin[]
  readonly hmac: readonly HmacSecret[]
  readonly certificates: readonly { readonly fingerprint: string; readonly identity: Identity }[]
  readonly subjects: readonly { readonly issuer?: string | undefined; readonly subject: string }[]
}

/**
 * The Consumers that a worker knows, by name and by credential. Plugins see them through `TeamConsumers`.
 * Their definitions are in memory that all workers share.
 * Parsed ones are cached for Consumers in frequent use.
 */
export class Consumers {
  readonly #view: ConsumerView
  /** Slot → the parsed Consumer. Several Consumers share a slot. */
  readonly #unpacked = new Map<number, ParsedConsumer>()
  /** Slot → place of the last Consumer that was parsed but not cached. */
  readonly #parsedOnce = new Int32Array(CONSUMERS_UNPACKED_MAX)
  /** Text → API key, for keys that were used repeatedly. Cleared when any Consumer changes. */
  readonly #keys = new BoundedMap<string, ApiKeyCredential>(KNOWN_KEYS_MAX)
  /**
   * Places of records whose keys were used recently, in pairs. With single slots, two keys with the same slot would
   * replace each other each time.
   */
  readonly #cameOnce = new Int32Array(KNOWN_KEYS_MAX)
  /** Which entry of a pair is written next. */
  #side = 0
  /** Whether the key that was found last was also used shortly before. */
  #comesAgain = false
  /** Spec as JSON → entitlements. Consumers with equal specs share them, and whatever plugins compile for them. */
  readonly #grants = new BoundedMap<string, Grants>(CONSUMERS_UNPACKED_MAX)
  readonly #validities = validitiesIn(this)
  /** `accept` of each Team. */
  readonly #accepts = new Map<string, readonly string[] | undefined>()
  #version = 0
  #teamsVersion = 0

  constructor(memory: ConsumerMemory) {
    this.#view = new ConsumerView(memory)
  }

  /** Changes whenever any Consumer or Team changes. Cached results are then invalid. */
  get version(): number {
    return this.#version
  }

  /** Switches to a later config step. `slots` is its index. */
  adopt(step: number, slots: ConsumerSlots): void {
    this.#view.adopt(step, slots)
    this.#version += 1
    this.#keys.clear()
  }

  /** Takes over the Teams in a change. */
  adoptTeams({ puts, deletes }: ParsedChange): void {
    const deleted = deletes.filter(({ kind }) => kind === 'Team')
    const written = puts.filter((each) => each.kind === 'Team')
    if (deleted.length + written.length === 0) return
    for (const { name } of deleted) this.#accepts.delete(name)
    for (const { name, spec } of written) this.#accepts.set(name, spec.accept)
    this.#version += 1
    this.#teamsVersion += 1
  }

  /** Returns `accept` of a Team. */
  acceptOf(team: string): readonly string[] | undefined {
    return this.#accepts.get(team)
  }

  /** Changes whenever the Consumer with this name, or a Team, changes. Cheaper than a lookup. */
  stampOf(name: string): number {
    // Steps have 32 bits.
    let stamp = this.#teamsVersion * 2 ** 34
    // In rare cases another name has the same hash. Then a change of either one counts.
    for (let place = this.#view.first('name', name); place !== 0; place = this.#view.next()) {
      stamp += this.#view.since(place)
    }
    return stamp
  }

  byName(name: string): Consumer | null {
    return this.#find('name', name, ({ consumer }) => (consumer.name === name ? consumer : null))
  }

  /** Returns the API keys of a Consumer, and the revision that created it, which tells it from an earlier one of that name. */
  keysOf(
    name: string,
  ): { readonly keys: readonly ApiKeyCredential[]; readonly createdRevision: number } | null {
    return this.#find('name', name, (parsed) => (parsed.consumer.name === name ? parsed : null))
  }

  /** Finds an API key by its text. */
  byApiKey(key: string): ApiKeyCredential | null {
    // Most lookups end here.
    const known = this.#keys.get(key)
    if (known !== undefined) return known
    if (key.length > API_KEY_CHARS_MAX) return null
    const found = this.byKey(hashApiKey(key))
    if (found !== null && this.#comesAgain) this.#keys.set(key, found)
    return found
  }

  /** Finds an API key by its `hashApiKey`. */
  byKey(hash: string): ApiKeyCredential | null {
    for (let place = this.#view.first('hash', hash); place !== 0; place = this.#view.next()) {
      const key = this.#unpack(place).keys.find((each) => each.hash === hash)
      if (key === undefined) continue
      this.#comesAgain = this.#cameBefore(place)
      return key
    }
    return null
  }

  /** Whether this record was used recently. */
  #cameBefore(place: number): boolean {
    const pair = 2 * slotIndex(place, KNOWN_KEYS_MAX / 2)
    if (this.#cameOnce[pair] === place || this.#cameOnce[pair + 1] === place) return true
    this.#cameOnce[pair + this.#side] = place
    this.#side = 1 - this.#side
    return false
  }

  #resolveGrants(spec: Consumer['spec'], team: string): Grants {
    const text = team + JSON.stringify(spec)
    return this.#grants.get(text) ?? this.#grants.set(text, new Grants(spec, team))
  }

  /** Finds a `basic` credential by its user name. */
  byUsername(username: string): KnownLogin | null {
    return this.#find('username', username, ({ logins }) =>
      logins.find((login) => login.username === username),
    )
  }

  /** Finds an `hmac` credential by its `keyId`. */
  byHmacKey(keyId: string): HmacSecret | null {
    return this.#find('keyId', keyId, ({ hmac }) => hmac.find((secret) => secret.keyId === keyId))
  }

  /** Finds a certificate by its SHA-256, in lower-case hex. */
  byFingerprint(fingerprint: string): Identity | null {
    return this.#find(
      'fingerprint',
      fingerprint,
      ({ certificates }) =>
        certificates.find((certificate) => certificate.fingerprint === fingerprint)?.identity,
    )
  }

  /** Finds a Consumer by the subject of a token. Subjects of this issuer win over those without an issuer. */
  bySubject(
    issuer: string,
    subject: string,
    isValid = (_consumer: Consumer) => true,
  ): Consumer | null {
    const of = (wanted: string | undefined): Consumer | null =>
      this.#find('subject', subject, ({ consumer, subjects }) =>
        isValid(consumer) &&
        subjects.some((each) => each.subject === subject && each.issuer === wanted)
          ? consumer
          : null,
      )
    return of(issuer) ?? of(undefined)
  }

  /** Returns the first result of `pick` for the Consumers that may have this value. */
  #find<T>(
    shown: LookupField,
    value: string,
    pick: (unpacked: ParsedConsumer) => T | null | undefined,
  ): T | null {
    for (let place = this.#view.first(shown, value); place !== 0; place = this.#view.next()) {
      const picked = pick(this.#unpack(place))
      if (picked !== null && picked !== undefined) return picked
    }
    return null
  }

  #unpack(place: number): ParsedConsumer {
    const slot = slotIndex(place, CONSUMERS_UNPACKED_MAX)
    const since = this.#view.since(place)
    const known = this.#unpacked.get(slot)
    if (known !== undefined && known.place === place && known.since === since) return known
    const grantsOf = (spec: Consumer['spec'], team: string) => this.#resolveGrants(spec, team)
    const parts = { validities: this.#validities, grantsOf }
    const unpacked = unpack(this.#view.text(place), { place, since }, parts)
    // Cache a Consumer only at its second use. With a million one-time Consumers, each cached one would live just long
    // enough to cost the garbage collector most.
    if (this.#parsedOnce[slot] === place) this.#unpacked.set(slot, unpacked)
    else this.#parsedOnce[slot] = place
    return unpacked
  }
}

/** Multiplies first, because most records have the same length, so their places have common factors. */
function slotIndex(place: number, slots: number): number {
  return (Math.imul(place, 0x9e3779b1) >>> 8) % slots
}

type UnpackParts = {
  readonly validities: Validities
  readonly grantsOf: (spec: Consumer['spec'], team: string) => Grants
}

function unpack(
  text: string,
  record: { readonly place: number; readonly since: number },
  { validities, grantsOf }: UnpackParts,
): ParsedConsumer {
  // The schemas have validated this text, here or in a node with the same schemas.
  const { name, team, labels, spec, createdRevision } = JSON.parse(text) as {
    createdRevision: number
    name: string
    team?: string
    labels?: Record<string, string>
    spec: ConsumerSpec
  }
  const { credentials = {}, ...rest } = spec
  const consumer = createConsumer(name, labels, grantsOf(rest, teamOf({ team })))
  const { keys, basic, hmac, certificates, subjects } = credentials
  return {
    ...record,
    consumer,
    createdRevision,
    keys: keys?.flatMap((key) => parseKey(consumer, key, validities.ofKey)) ?? NONE,
    logins:
      basic?.flatMap(({ username, hash }) => {
        if (typeof hash !== 'string') return []
        const parts = { credential: username, key: `basic ${username}`, proof: hash }
        const validity = validities.ofPassword
        return { identity: new Identity({ consumer, ...parts, validity }), username, hash }
      }) ?? NONE,
    hmac:
      hmac?.map(({ keyId, secret }, at) => {
        const parts = { credential: keyId, key: `hmac ${keyId}`, proof: JSON.stringify(secret) }
        const validity = validities.ofHmacSecret
        const identity = new Identity({ consumer, ...parts, validity })
        const path = `spec.credentials.hmac.${at}.secret`
        return { identity, keyId, secret, place: { kind: 'Consumer', name, path } }
      }) ?? NONE,
    certificates:
      certificates?.map(({ fingerprint }) => {
        const parts = {
          credential: certificateName(fingerprint),
          key: `certificate ${fingerprint}`,
        }
        const validity = validities.ofCertificate
        const identity = new Identity({ consumer, ...parts, proof: fingerprint, validity })
        return { fingerprint, identity }
      }) ?? NONE,
    subjects: subjects ?? NONE,
  }
}

const NONE: readonly never[] = []

type ApiKey = NonNullable<NonNullable<ConsumerSpec['credentials']>['keys']>[number]

/** Returns no key if the hash is redacted. That happens when a displayed definition was saved to a file and applied. */
function parseKey(
  consumer: Consumer,
  key: ApiKey,
  validity: Validity,
): readonly ApiKeyCredential[] {
  const { name, hash, createdAt, enabled = true, expiresAt, apis } = key
  if (typeof hash !== 'string') return NONE
  const createdAtMs = createdAt === undefined ? null : Date.parse(createdAt)
  const identity = new Identity({
    consumer,
    credential: name,
    key: hash,
    createdAtMs,
    apis,
    validity,
  })
  return [{ identity, hash, isEnabled: enabled, expiresAtMs: parseTimeMs(expiresAt) }]
}

/** One for each kind of credential that Consumers have. */
type Validities = {
  readonly ofKey: Validity
  readonly ofPassword: Validity
  readonly ofHmacSecret: Validity
  readonly ofCertificate: Validity
}

/** Returns the functions that revalidate each kind of credential against `consumers`. */
function validitiesIn(consumers: Consumers): Validities {
  return {
    ofKey: (identity) => {
      const known = consumers.byKey(identity.key)
      if (known === null || !known.isEnabled) return 0
      const { apis } = known.identity
      // An open connection may be to an API that the key has lost.
      if (apis !== null && identity.apis?.every((api) => apis.includes(api)) !== true) return 0
      return Math.min(known.expiresAtMs, consumerValidUntil(identity, known.identity.consumer))
    },
    ofPassword: (identity) => {
      const login = consumers.byUsername(identity.credential ?? '')
      return login?.hash === identity.proof
        ? consumerValidUntil(identity, login?.identity.consumer)
        : 0
    },
    ofHmacSecret: (identity) => {
      const found = consumers.byHmacKey(identity.credential ?? '')
      return found?.identity.proof === identity.proof
        ? consumerValidUntil(identity, found?.identity.consumer)
        : 0
    },
    ofCertificate: (identity) =>
      consumerValidUntil(identity, consumers.byFingerprint(identity.proof ?? '')?.consumer),
  }
}

/** One worker's view of the Consumers: those that are valid at its config step. */
class ConsumerView {
  readonly #memory: ConsumerMemory
  readonly #search = new ConsumerSearch()
  #words: ConsumerRecords['words']
  #bytes: ConsumerRecords['bytes']
  #slots: ConsumerSlots | null = null
  #step = 0

  constructor(memory: ConsumerMemory) {
    this.#memory = memory
    const { bytes, words } = viewRecords(memory)
    this.#words = words
    this.#bytes = bytes
  }

  /** Switches to a config step and its index. */
  adopt(step: number, slots: ConsumerSlots): void {
    this.#step = step
    this.#slots = slots
    if (this.#bytes.length === this.#memory.records.byteLength) return
    const { bytes, words } = viewRecords(this.#memory)
    this.#words = words
    this.#bytes = bytes
  }

  /**
   * Returns the place of the first record that may have this value, or 0. In rare cases the hash of another value is
   * the same. So compare the value, and continue with `next`.
   */
  first(shown: LookupField, value: string): number {
    if (this.#slots === null) return 0
    this.#search.start(this.#slots, hashOfShown(shown, value, this.#memory.seed))
    return this.next()
  }

  next(): number {
    for (;;) {
      const place = this.#search.next()
      if (place === 0 || this.#isInForce(place)) return place
    }
  }

  /** The step that added a record. A place may be reused, but never with the same step. */
  since(place: number): number {
    return this.#words[place * PLACE_WORDS + FROM] ?? 0
  }

  /** Returns the text of a record that `first` or `next` returned. */
  text(place: number): string {
    const from = place * PLACE_BYTES + HEAD_BYTES
    return unpackText(this.#bytes, from, from + (this.#words[place * PLACE_WORDS + BYTES] ?? 0))
  }

  /**
   * Whether a record is valid at this worker's step. The supervisor may be reusing the place of an old record, so UNTIL
   * is read first.
   */
  #isInForce(place: number): boolean {
    const head = place * PLACE_WORDS
    // The record was added after this worker's step.
    if (head >= this.#words.length) return false
    const until = Atomics.load(this.#words, head + UNTIL)
    return this.#step < until && Atomics.load(this.#words, head + FROM) <= this.#step
  }
}
