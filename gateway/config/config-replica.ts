import { ConfigHash } from '#shared/definitions/config-hash.ts'
import type { DefinitionChange } from '#shared/definitions/changes.ts'
import { committedText, SEALED_MARK } from '#shared/definitions/secrets/opened-secret.ts'
import { ConsumerStore, type ConsumerDelta } from '../callers/consumers/consumer-store.ts'
import { isConsumerText } from '../callers/consumers/consumer-hash.ts'
import {
  kindOfText,
  configKey,
  nameOfKey,
  nameOfText,
  type DefinitionName,
} from '../base/definition-text.ts'
import type { LocalSecrets } from './local-secrets.ts'

/** The changes of one config step, in no particular order. Texts are canonical definitions. */
export type Delta = {
  /** The cluster that the config comes from. Null if it does not come from a cluster. */
  readonly clusterId: string | null
  readonly revision: number
  /** Config hash after the step. */
  readonly hash: string
  /** All kinds except Consumers. */
  readonly puts: readonly string[]
  readonly deletes: readonly DefinitionName[]
  /** The previous versions of all changed and deleted definitions. */
  readonly before: ReadonlyMap<string, string>
  /** Changed Consumers, as records of the consumer store. */
  readonly consumers: ConsumerDelta
  /** The step comes from a complete config. */
  readonly isSnapshot?: true
}

/** The replica refuses a step and does not change. */
type StepRefusal = { readonly ok: false; readonly reason: string }
export type StepResult = { readonly ok: true; readonly delta: Delta } | StepRefusal

/** The hash of a config without definitions. */
export const EMPTY_HASH = '0'.repeat(64)

const CONSUMER = 'Consumer/'
const NO_ROOM = 'too many Consumers (CONSUMER_RECORDS_MAX, CONSUMER_STORE_BYTES_MAX)'

/** A complete config that is being received. Its Consumers are already in the consumer store. */
type IncomingConfig = {
  readonly hash: ConfigHash
  readonly texts: Map<string, string>
  isComplete: boolean
}

const SEALED = Buffer.from(SEALED_MARK)

/**
 * A replica of the control plane's config: the text of each definition, and the hash over all of them. Every step must
 * produce the hash that the node sent. Whether a definition is usable is checked elsewhere. There may be a million
 * Consumers, so their texts are in the consumer store, which workers read too.
 */
export class ConfigReplica {
  readonly consumerStore = new ConsumerStore()
  #clusterId: string | null = null
  #revision: number | null = null
  #changedRevision = 0
  /** The last change that extensions have received, by cluster id. */
  readonly #otherChanges = new Map<string | null, number>()
  #hash = EMPTY_HASH
  #texts = new Map<string, string>()
  #incoming: IncomingConfig | null = null
  /** Null: texts are stored as they arrive. */
  readonly secrets: LocalSecrets | null

  constructor(secrets: LocalSecrets | null = null) {
    this.secrets = secrets
  }

  /** The cluster that the config comes from, or null. */
  get clusterId(): string | null {
    return this.#clusterId
  }

  /** Null without a config. */
  get revision(): number | null {
    return this.#revision
  }

  /** No later revision has changed the config. 0 without one. */
  get changedRevision(): number {
    return this.#changedRevision
  }

  /** The revision that a restored cluster must contain, so that following it undoes nothing. */
  get requiredRevision(): number {
    return Math.max(this.#changedRevision, this.#otherChanges.get(this.#clusterId) ?? 0)
  }

  /** Notes a change that is not part of the config, such as a revocation in the mesh. */
  noteChange({
    clusterId,
    revision,
  }: {
    readonly clusterId: string
    readonly revision: number
  }): void {
    this.#otherChanges.set(clusterId, Math.max(revision, this.#otherChanges.get(clusterId) ?? 0))
  }

  get hash(): string {
    return this.#hash
  }

  /** Key → text of all definitions except Consumers, in no particular order. Changes with every step. */
  get texts(): ReadonlyMap<string, string> {
    return this.#texts
  }

  /** Whether the config is known to come from a cluster other than this one. */
  isOfOtherCluster(clusterId: string | null): boolean {
    return this.#clusterId !== null && clusterId !== null && this.#clusterId !== clusterId
  }

  /**
   * Loads a config from a file whose checksum matched. Its Consumers are already in the store. The hash is trusted: if
   * it is wrong, the next step fails.
   */
  restore(saved: {
    readonly clusterId?: string | null | undefined
    readonly revision: number
    readonly hash: string
    readonly texts: ReadonlyMap<string, string>
  }): void {
    this.#clusterId = saved.clusterId ?? null
    this.#revision = saved.revision
    this.#changedRevision = saved.revision
    this.#hash = saved.hash
    this.#texts = new Map(saved.texts)
  }

  /** Takes the position of a stored config without its definitions, so that only a newer one replaces it. Null undoes this. */
  assume(stored: { readonly clusterId: string | null; readonly revision: number } | null): void {
    this.abandon()
    this.#clusterId = stored?.clusterId ?? null
    this.#revision = stored?.revision ?? null
    this.#changedRevision = stored?.revision ?? 0
  }

  /** Whether a complete config is being received. */
  get isReceiving(): boolean {
    return this.#incoming !== null
  }

  /** Applies the changes of one revision. Returns null if the replica already has that revision. */
  change(line: {
    readonly revision: number
    readonly hash: string
    readonly changes: readonly DefinitionChange[]
  }): StepResult | null {
    if (this.#revision === null) return refused('a change arrived before any snapshot')
    if (line.revision <= this.#revision) return null
    this.abandon()
    const { secrets } = this
    const hash = ConfigHash.fromHex(this.#hash)
    const latest = new Map<string, string | null>()
    const before = new Map<string, string>()
    for (const change of line.changes) {
      const key = configKey(change.op === 'put' ? change.definition : change)
      const was = before.get(key) ?? this.textOf(key)
      const standing = latest.has(key) ? latest.get(key) : was
      if (typeof standing === 'string') hash.remove(committedText(standing))
      if (was !== undefined) before.set(key, was)
      const text = change.op === 'put' ? JSON.stringify(change.definition) : null
      if (text !== null) hash.add(committedText(text))
      latest.set(
        key,
        text === null
          ? null
          : (secrets?.localText(text, () => void (secrets.isComplete = false)) ?? text),
      )
    }
    const reached = hash.toHex()
    if (reached !== line.hash) {
      return refused(`revision ${line.revision} has hash ${line.hash}, here it is ${reached}`)
    }
    const consumers = this.#changeConsumers(latest, before)
    if (consumers === null) return refused(NO_ROOM)
    for (const [key, text] of latest) {
      if (text === null) this.#texts.delete(key)
      else this.#texts.set(key, text)
    }
    return this.#step(line, { latest, before, consumers })
  }

  /** Moves to a revision that did not change this config. Returns whether it is a later one. */
  skipTo(revision: number): boolean {
    if (this.#revision === null || revision <= this.#revision || this.#incoming !== null)
      return false
    this.#revision = revision
    return true
  }

  /** Starts to receive a complete config with `count` definitions. Drops an unfinished one. */
  begin(count: number): void {
    this.abandon()
    this.consumerStore.expect(count)
    this.#incoming = { hash: new ConfigHash(), texts: new Map(), isComplete: true }
  }

  /** Adds one definition, whose text is `bytes[from, to)`. Returns the error, or null. */
  add(bytes: Buffer, from: number, to: number): string | null {
    const incoming = this.#incoming
    if (incoming === null) return 'a definition arrived outside a snapshot'
    const given = bytes.subarray(from, to)
    if (this.secrets === null || !given.includes(SEALED)) {
      incoming.hash.add(given)
      return this.#store(incoming, bytes, from, to)
    }
    const text = given.toString()
    incoming.hash.add(committedText(text))
    const local = Buffer.from(
      this.secrets.localText(text, () => void (incoming.isComplete = false)),
    )
    return this.#store(incoming, local, 0, local.length)
  }

  #store(incoming: IncomingConfig, bytes: Buffer, from: number, to: number): string | null {
    if (isConsumerText(bytes, from))
      return this.consumerStore.offer(bytes, from, to) ? null : NO_ROOM
    const text = bytes.toString('utf8', from, to)
    if (kindOfText(text) === 'Consumer') return 'a Consumer is not in canonical form'
    const name = nameOfText(text)
    if (name === null) return 'a line of the snapshot is not a definition'
    incoming.texts.set(configKey(name), text)
    return null
  }

  /** Switches to the received config. The step contains only the differences. */
  end(
    line: { readonly revision: number; readonly hash: string },
    clusterId: string | null = null,
  ): StepResult {
    const incoming = this.#incoming
    const reached = incoming === null ? null : incoming.hash.toHex()
    if (incoming === null || reached !== line.hash) {
      this.abandon()
      const { revision, hash } = line
      return refused(`the snapshot of revision ${revision} has hash ${hash}, here it is ${reached}`)
    }
    this.#incoming = null
    if (clusterId !== this.#clusterId) this.#changedRevision = line.revision
    this.#clusterId = clusterId
    if (this.secrets !== null) this.secrets.isComplete = incoming.isComplete
    const latest = new Map<string, string | null>()
    const before = new Map<string, string>()
    for (const [key, text] of incoming.texts) {
      const was = this.#texts.get(key)
      if (was === text) continue
      latest.set(key, text)
      if (was !== undefined) before.set(key, was)
    }
    for (const [key, text] of this.#texts) {
      if (incoming.texts.has(key)) continue
      latest.set(key, null)
      before.set(key, text)
    }
    this.#texts = incoming.texts
    const { delta } = this.#step(line, { latest, before, consumers: this.consumerStore.settle() })
    return { ok: true, delta: { ...delta, isSnapshot: true } }
  }

  /** Drops an unfinished config. */
  abandon(): void {
    if (this.#incoming === null) return
    this.#incoming = null
    this.consumerStore.abandon()
  }

  /** Loads a complete config in one call. */
  snapshot(whole: {
    readonly revision: number
    readonly hash: string
    readonly texts: readonly string[]
  }): StepResult {
    this.begin(whole.texts.length)
    for (const text of whole.texts) {
      const bytes = Buffer.from(text)
      const wrong = this.add(bytes, 0, bytes.length)
      if (wrong === null) continue
      this.abandon()
      return refused(wrong)
    }
    return this.end(whole)
  }

  /** The text of a definition of any kind. */
  textOf(key: string): string | undefined {
    if (!key.startsWith(CONSUMER)) return this.#texts.get(key)
    const id = this.consumerStore.standing(key.slice(CONSUMER.length))
    return id === 0 ? undefined : this.consumerStore.text(id)
  }

  /**
   * Moves Consumers from `latest` and `before` to the store. Returns null, and changes nothing there, if there is no
   * room.
   */
  #changeConsumers(
    latest: Map<string, string | null>,
    before: Map<string, string>,
  ): ConsumerDelta | null {
    const added: number[] = []
    const removed: number[] = []
    for (const [key, text] of latest) {
      if (!key.startsWith(CONSUMER)) continue
      latest.delete(key)
      before.delete(key)
      const standing = this.consumerStore.standing(key.slice(CONSUMER.length))
      if (standing !== 0) removed.push(standing)
      if (text !== null) added.push(this.consumerStore.put(text))
    }
    const hasRoom = !added.includes(0)
    for (const id of hasRoom ? removed : added) if (id !== 0) this.consumerStore.dismiss(id)
    if (hasRoom) return { added, removed }
    for (const id of added) if (id !== 0) this.consumerStore.retire(id, 0)
    return null
  }

  #step(
    to: { readonly revision: number; readonly hash: string },
    {
      latest,
      before,
      consumers,
    }: {
      readonly latest: ReadonlyMap<string, string | null>
      readonly before: ReadonlyMap<string, string>
      readonly consumers: ConsumerDelta
    },
  ): Extract<StepResult, { ok: true }> {
    if (to.hash !== this.#hash) this.#changedRevision = to.revision
    this.#revision = to.revision
    this.#hash = to.hash
    const puts: string[] = []
    const deletes: DefinitionName[] = []
    for (const [key, text] of latest) {
      if (text === null) deletes.push(nameOfKey(key))
      else puts.push(text)
    }
    const { revision, hash } = to
    const clusterId = this.#clusterId
    return { ok: true, delta: { clusterId, revision, hash, puts, deletes, before, consumers } }
  }
}

function refused(reason: string): StepRefusal {
  return { ok: false, reason }
}
