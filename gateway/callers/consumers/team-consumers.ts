import { isAcceptedBy } from '#shared/definitions/ownership.ts'
import type { Consumer } from './consumer.ts'
import type { ApiKeyCredential, Consumers, HmacSecret, KnownLogin } from './consumers.ts'
import type { Identity } from './identity.ts'

/** The Consumers that are valid at the APIs of one team, by name and by credential. All others are unknown there. */
export class TeamConsumers {
  readonly #all: Consumers
  readonly #team: string

  constructor(all: Consumers, team: string) {
    this.#all = all
    this.#team = team
  }

  /** Changes whenever any Consumer or Team changes. Cached results are then invalid. */
  get version(): number {
    return this.#all.version
  }

  /** Changes whenever the Consumer with this name, or a Team, changes. Cheaper than a lookup. */
  stampOf(name: string): number {
    return this.#all.stampOf(name)
  }

  /** Whether a Consumer is valid here. */
  readonly includes = (consumer: Consumer | null): boolean =>
    consumer !== null && isAcceptedBy(consumer, this.#team, this.#all.acceptOf(this.#team))

  /** Returns the same Consumers as the APIs of another team know them. */
  of(team: string): TeamConsumers {
    return new TeamConsumers(this.#all, team)
  }

  byName(name: string): Consumer | null {
    const found = this.#all.byName(name)
    return this.includes(found) ? found : null
  }

  /** Returns the API keys of a Consumer, and the revision that created it, which tells it from an earlier one of that name. */
  keysOf(name: string): ReturnType<Consumers['keysOf']> {
    return this.byName(name) === null ? null : this.#all.keysOf(name)
  }

  /** Finds an API key by its text. */
  byApiKey(key: string): ApiKeyCredential | null {
    return this.#ifValid(this.#all.byApiKey(key))
  }

  /** Finds an API key by its `hashApiKey`. */
  byKey(hash: string): ApiKeyCredential | null {
    return this.#ifValid(this.#all.byKey(hash))
  }

  /** Finds a `basic` credential by its user name. */
  byUsername(username: string): KnownLogin | null {
    return this.#ifValid(this.#all.byUsername(username))
  }

  /** Finds an `hmac` credential by its `keyId`. */
  byHmacKey(keyId: string): HmacSecret | null {
    return this.#ifValid(this.#all.byHmacKey(keyId))
  }

  /** Finds a certificate by its SHA-256, in lower-case hex. */
  byFingerprint(fingerprint: string): Identity | null {
    const found = this.#all.byFingerprint(fingerprint)
    return found !== null && this.includes(found.consumer) ? found : null
  }

  /** Finds a Consumer by the subject of a token. Subjects of this issuer win over those without an issuer. */
  bySubject(issuer: string, subject: string): Consumer | null {
    return this.#all.bySubject(issuer, subject, this.includes)
  }

  #ifValid<T extends { readonly identity: Identity }>(found: T | null): T | null {
    return found !== null && this.includes(found.identity.consumer) ? found : null
  }
}
