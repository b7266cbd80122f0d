import type { ConsumerSpec } from '#shared/definitions/consumers/consumer.ts'
import type { SealKeys } from '#shared/definitions/secrets/seal.ts'
import { QUARANTINED_MAX } from '#shared/base/bounds.ts'
import type { QuarantinedDefinition } from '#shared/routing/types.ts'
import type { ConsumerStore, ConsumerDelta } from '../callers/consumers/consumer-store.ts'
import { openFailure } from '#shared/definitions/secrets/opened-secret.ts'
import { configKey, nameOfKey } from '../base/definition-text.ts'
import { fallbackForRefused } from './fallback.ts'

/** Returns why a text cannot be used, or null. */
export type CheckText = (text: string) => string | null

/**
 * Decides which version of each Consumer workers see. Usually that is the one in the config. If this version's schemas
 * refuse it, the previous one stays only if it has the same credentials and rights.
 */
export class ConsumerQuarantine {
  readonly #store: ConsumerStore
  /** Key → why the schemas refuse it. */
  readonly #refused = new Map<string, string>()
  /** Key → the older record that replaces a refused one. */
  readonly #standIns = new Map<string, number>()
  readonly #sealKeys: SealKeys
  /** Visible record → why a secret in it cannot be decrypted. */
  readonly #closed = new Map<number, QuarantinedDefinition>()

  constructor(consumerStore: ConsumerStore, sealKeys: SealKeys) {
    this.#store = consumerStore
    this.#sealKeys = sealKeys
  }

  get refused(): ReadonlyMap<string, string> {
    return this.#refused
  }

  /**
   * Consumers whose signatures cannot be verified, because their secrets cannot be decrypted. At most QUARANTINED_MAX.
   */
  get closed(): Iterable<QuarantinedDefinition> {
    return this.#closed.values()
  }

  /** Key → text of the older version that replaces a refused one. */
  inForce(): ReadonlyMap<string, string> {
    return new Map(Array.from(this.#standIns, ([key, id]) => [key, this.#store.text(id)]))
  }

  /**
   * Publishes all Consumers of a saved config, starting at a step, except refused ones. Those were refused when it was saved, or are
   * refused by `check`.
   */
  restore(
    step: number,
    saved: {
      readonly refused: ReadonlyMap<string, string>
      readonly inForce: ReadonlyMap<string, string>
    },
    check: CheckText | null,
  ): void {
    const mayBeRefused = check !== null || saved.refused.size > 0
    for (const id of this.#store.allStanding()) {
      const key = mayBeRefused ? this.#keyOf(id) : ''
      const reason = check === null ? saved.refused.get(key) : check(this.#store.text(id))
      if (reason === undefined || reason === null) this.#publish(id, step)
      else this.#refused.set(key, reason)
    }
    for (const [key, text] of saved.inForce) {
      if (!this.#refused.has(key)) continue
      const id = this.#store.put(text)
      if (id === 0) continue
      this.#store.dismiss(id)
      this.#publish(id, step)
      this.#standIns.set(key, id)
    }
  }

  /** Publishes the changes of a step to workers. `reasons`: key → why a definition cannot be used. */
  step(
    step: number,
    { added, removed }: ConsumerDelta,
    reasons: ReadonlyMap<string, string>,
  ): void {
    if (reasons.size === 0 && this.#refused.size === 0) {
      for (const id of removed) this.#retire(id, step)
      for (const id of added) this.#publish(id, step)
      return
    }
    const before = new Map(removed.map((id) => [this.#keyOf(id), id]))
    for (const id of added) {
      const key = this.#keyOf(id)
      const was = before.get(key)
      const reason = reasons.get(key)
      before.delete(key)
      if (reason === undefined) {
        this.#end(key, was, step)
        this.#publish(id, step)
        continue
      }
      if (was !== undefined && !this.#refused.has(key)) this.#standIns.set(key, was)
      else if (was !== undefined) this.#retire(was, step)
      const standIn = this.#standIns.get(key)
      if (
        standIn !== undefined &&
        !fallbackForRefused(this.#store.text(standIn), this.#store.text(id), null)
      )
        this.#end(key, undefined, step)
      this.#refused.set(key, reason)
    }
    for (const [key, was] of before) this.#end(key, was, step)
  }

  #publish(id: number, step: number): void {
    this.#store.publish(id, step)
    if (!this.#store.mayHoldSecrets(id) || this.#closed.size >= QUARANTINED_MAX) return
    // The schemas have validated this text, here or in a node with the same schemas.
    const { name, spec } = JSON.parse(this.#store.text(id)) as { name: string; spec: ConsumerSpec }
    const { hmac = [], keys = [], basic = [] } = spec.credentials ?? {}
    const reasons = [
      ...hmac.map(({ secret }) => openFailure(this.#sealKeys, 'secret', secret)),
      ...keys.map((key) => openFailure([], `hash of key ${key.name}`, key.hash)),
      ...basic.map(({ username, hash }) => openFailure([], `hash of password ${username}`, hash)),
    ]
    const reason = reasons.find((each) => each !== null) ?? null
    if (reason !== null) this.#closed.set(id, { kind: 'Consumer', name, reason })
  }

  #retire(id: number, step: number): void {
    this.#store.retire(id, step)
    this.#closed.delete(id)
  }

  /** Hides all old versions of a Consumer. */
  #end(key: string, was: number | undefined, step: number): void {
    const standIn = this.#standIns.get(key)
    if (was !== undefined) this.#retire(was, step)
    if (standIn !== undefined) this.#retire(standIn, step)
    this.#standIns.delete(key)
    this.#refused.delete(key)
  }

  #keyOf(id: number): string {
    return configKey({ kind: 'Consumer', name: this.#store.nameOf(id) })
  }
}

/** Whether a key is that of a Consumer. */
export function isConsumerKey(key: string): boolean {
  return nameOfKey(key).kind === 'Consumer'
}
