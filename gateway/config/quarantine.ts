import { DEFAULTS_KEY } from '#shared/definitions/changes.ts'
import type { SealKeys } from '#shared/definitions/secrets/seal.ts'
import type { QuarantinedDefinition } from '#shared/routing/types.ts'
import { asObject, tryParseJson } from '#shared/text/json.ts'
import { configKey, nameOfKey, nameOfText } from '../base/definition-text.ts'
import type { LoadedConfig, SavedConfig } from './last-good/last-good-file.ts'
import type { WorkerChange } from './change-queue.ts'
import type { ConfigReplica, Delta } from './config-replica.ts'
import { isConsumerKey, ConsumerQuarantine, type CheckText } from './consumer-quarantine.ts'
import { areDefaultsStricter, fallbackForRefused } from './fallback.ts'

/**
 * The definitions of the replica that cannot be used here, and what is served in their place (`fallback.ts`). Either this version's
 * schemas refuse them, or the workers could not compile them. It is usually empty.
 */
export class Quarantine {
  readonly #replica: ConfigReplica
  readonly #consumers: ConsumerQuarantine
  /** Key → why the schemas refuse it. */
  readonly #refused = new Map<string, string>()
  /** Key → last good text of an unusable definition. For a refused one, its fallback. */
  readonly #lastGood = new Map<string, string>()
  /** Key → the version before a step that the workers have not confirmed yet. */
  readonly #before = new Map<string, string>()
  #uncompiled: readonly QuarantinedDefinition[] = []
  #uncompiledKeys: ReadonlySet<string> = new Set()

  /** `sealKeys` decrypt the secrets in definitions. */
  constructor(replica: ConfigReplica, sealKeys: SealKeys) {
    this.#replica = replica
    this.#consumers = new ConsumerQuarantine(this.#replica.consumerStore, sealKeys)
  }

  /** Everything that cannot be used as it is, with the reason. */
  get quarantined(): readonly QuarantinedDefinition[] {
    const all = [...this.#refused, ...this.#consumers.refused]
    const refused = all.map(([key, reason]) => ({ ...nameOfKey(key), reason }))
    const uncompiled = this.#uncompiled.filter((each) => !this.#refused.has(configKey(each)))
    return [...refused, ...this.#consumers.closed, ...uncompiled]
  }

  /** Publishes the Consumers of a saved config to workers, starting at a step. `check` validates them if another version wrote the file. */
  restoreConsumers(loaded: LoadedConfig, check: CheckText | null, step: number): void {
    this.#consumers.restore(step, loaded, check)
  }

  /** Loads the rest of a saved config. Then send `whole()` to the workers. */
  restore(loaded: LoadedConfig, check: CheckText | null): void {
    const texts = loaded.readTexts()
    const { clusterId, revision, hash } = loaded
    this.#replica.restore({ clusterId, revision, hash, texts })
    const { secrets } = this.#replica
    if (secrets !== null) secrets.isComplete = loaded.keyId === secrets.keyId
    for (const [key, text] of loaded.inForce) {
      if (!isConsumerKey(key)) this.#lastGood.set(key, text)
    }
    for (const [key, text] of check === null ? [] : texts) {
      const reason = check?.(text) ?? null
      if (reason === null) continue
      this.#refused.set(key, reason)
      this.#useFallback(key, this.#lastGood.get(key), text, check)
    }
    if (check === null) {
      for (const [key, reason] of loaded.refused) {
        if (!isConsumerKey(key)) this.#refused.set(key, reason)
      }
    }
    // Definitions with a last good version count as unusable until the workers have tried them.
    const uncompiled = [...this.#lastGood.keys()].filter((key) => !this.#refused.has(key))
    this.#uncompiledKeys = new Set(uncompiled)
  }

  /** Converts a step of the replica for the workers. `reasons`: key → why `check` refuses a definition. */
  step(
    step: number,
    delta: Delta,
    reasons: ReadonlyMap<string, string>,
    check: CheckText | null = null,
  ): WorkerChange {
    this.#consumers.step(step, delta.consumers, reasons)
    const puts: string[] = []
    const deletes = [...delta.deletes]
    for (const text of delta.puts) {
      const name = nameOfText(text)
      if (name === null) continue
      const key = configKey(name)
      this.#remember(key, delta)
      const reason = reasons.get(key)
      if (reason === undefined) {
        this.#refused.delete(key)
        puts.push(text)
        continue
      }
      this.#refused.set(key, reason)
      const fallback = this.#useFallback(key, this.#before.get(key), text, check)
      if (key === DEFAULTS_KEY) puts.push(this.#unusableDefaults())
      else if (fallback === delta.before.get(key)) continue
      else if (fallback === undefined) deletes.push(name)
      else puts.push(fallback)
    }
    for (const name of delta.deletes) {
      const key = configKey(name)
      this.#remember(key, delta)
      this.#refused.delete(key)
    }
    const { added, removed } = delta.consumers
    const areSame = added.length + removed.length === 0
    const consumers = areSame ? null : this.#replica.consumerStore.slots
    return { puts, deletes, consumers }
  }

  /**
   * The workers have adopted every step, and report what they could not compile. Returns whether a last good version
   * came into use or went out of use.
   */
  acknowledged(uncompiled: readonly QuarantinedDefinition[]): boolean {
    const keys = new Set(uncompiled.map(configKey))
    this.#uncompiled = uncompiled
    this.#uncompiledKeys = keys
    let isChanged = false
    for (const key of keys) {
      const previous = this.#before.get(key)
      if (this.#lastGood.has(key) || previous === undefined) continue
      this.#lastGood.set(key, previous)
      isChanged = true
    }
    for (const key of this.#lastGood.keys()) {
      if (keys.has(key) || this.#refused.has(key)) continue
      this.#lastGood.delete(key)
      isChanged = true
    }
    this.#before.clear()
    return isChanged
  }

  /** The version of a definition that workers were last given, except for Consumers. They may have failed to compile it. */
  textOf(key: string): string | undefined {
    if (!this.#refused.has(key)) return this.#replica.texts.get(key)
    return key === DEFAULTS_KEY ? this.#unusableDefaults() : this.#lastGood.get(key)
  }

  /** Returns the complete config for a new worker: first what can be used, then the definitions that failed before. */
  whole(): readonly WorkerChange[] {
    const puts: string[] = []
    const heldBack: string[] = []
    for (const [key, text] of this.#replica.texts) {
      if (this.#refused.has(key)) continue
      if (this.#uncompiledKeys.has(key) || this.#lastGood.has(key)) heldBack.push(text)
      else puts.push(text)
    }
    puts.push(...this.#lastGood.values())
    if (this.#refused.has(DEFAULTS_KEY)) {
      // After the last good version, if there is one.
      const list = this.#lastGood.has(DEFAULTS_KEY) ? heldBack : puts
      list.push(this.#unusableDefaults())
    }
    const gone = [...this.#lastGood.keys()].filter((key) => !this.#replica.texts.has(key))
    const consumers = this.#replica.consumerStore.slots
    const first = { puts, deletes: [], consumers }
    const deletes = gone.map(nameOfKey)
    if (heldBack.length + deletes.length === 0) return [first]
    return [first, { puts: heldBack, deletes, consumers: null }]
  }

  /** Returns the config for the last-good file, or null without one. The maps are shared: read them immediately, or copy them. */
  saved(): SavedConfig | null {
    const { clusterId, revision, hash, texts, consumerStore } = this.#replica
    if (revision === null) return null
    const inForce = new Map([...this.#lastGood, ...this.#consumers.inForce()])
    const refused = new Map([...this.#refused, ...this.#consumers.refused])
    return {
      clusterId,
      revision,
      hash,
      keyId: this.#replica.secrets?.keyId,
      texts,
      consumerStore,
      inForce,
      refused,
    }
  }

  #useFallback(
    key: string,
    last: string | undefined,
    text: string,
    check: CheckText | null,
  ): string | undefined {
    const fallback = fallbackForRefused(last, text, check)
    this.#before.delete(key)
    if (fallback === undefined) this.#lastGood.delete(key)
    else this.#lastGood.set(key, fallback)
    return fallback
  }

  /**
   * Stands in for Defaults that the schemas refuse. Workers cannot use it either, so they accept no new versions of APIs, which may rely
   * on the real Defaults for protection. With `closed`, they do not use the last Defaults either.
   */
  #unusableDefaults(): string {
    const [last, next] = [this.#lastGood, this.#replica.texts].map(
      (texts) => asObject(tryParseJson(texts.get(DEFAULTS_KEY) ?? ''))['spec'],
    )
    const closed = areDefaultsStricter(last, next) ? { routes: [], reason: '' } : undefined
    const spec = { plugins: { 'of-another-version': {} } }
    return JSON.stringify({ kind: 'Defaults', name: 'default', spec, closed })
  }

  /** Remembers the version before a step, until the workers confirm the new one. */
  #remember(key: string, delta: Delta): void {
    if (this.#before.has(key)) return
    const isUnused = this.#refused.has(key) || this.#uncompiledKeys.has(key)
    const previous = this.#lastGood.get(key) ?? (isUnused ? undefined : delta.before.get(key))
    if (previous !== undefined) this.#before.set(key, previous)
  }
}
