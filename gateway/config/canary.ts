import { randomBytes } from 'node:crypto'
import type { DefinitionInput } from '#shared/definitions/kinds.ts'
import { sharesSource, withStoredContents } from '#shared/definitions/managed.ts'
import type { RolloutSpec } from '#shared/definitions/rollout.ts'
import type { CurrentTable } from '../base/current-table.ts'
import {
  configKey,
  kindOfText,
  nameOfKey,
  nameOfText,
  parseChange,
  type DefinitionName,
} from '../base/definition-text.ts'
import type { WorkerChange } from './change-queue.ts'
import type { CheckText } from './consumer-quarantine.ts'
import { formatInstance } from '#shared/protocols/link-protocol.ts'

type Rollout = { readonly name: string; readonly spec: RolloutSpec }

/**
 * Lays the staged changes of a rollout over the stable config, if the rollout has chosen this process. The replica and the last good
 * config never contain them in effect, so a gateway that restarts serves the stable side.
 */
export class Canary {
  /** Identifies this process. A rollout chooses processes, not names. */
  readonly instance = formatInstance(Date.now(), randomBytes(6).toString('base64url'))
  /** Why the staged changes are not used although this process was chosen, or null. */
  refusal: string | null = null
  /** While this is true, the stable side is served. */
  isSuspended = false
  readonly #stableText: (key: string) => string | undefined
  /** The texts of Rollouts and StagedChanges by key. */
  readonly #texts = new Map<string, string>()
  /** The staged text by key, or null if the definition is deleted. */
  #overlay: ReadonlyMap<string, string | null> = new Map()
  #rollout: Rollout | null = null
  #wasSuspended = false

  /** `stableText` returns the version of a definition that the stable side uses. */
  constructor(stableText: (key: string) => string | undefined) {
    this.#stableText = stableText
  }

  /** The running rollout of this gateway's group, or null. */
  get rollout(): Rollout | null {
    return this.#rollout
  }

  /** The rollout while its change is served, otherwise null. */
  get served(): CurrentTable['rollout'] {
    if (this.#rollout === null || this.#overlay.size === 0) return null
    return { id: this.#rollout.name, apis: this.#rollout.spec.apis }
  }

  /** For the status port. Null without a rollout. */
  get status(): object | null {
    const side = this.#overlay.size > 0 ? 'canary' : 'stable'
    return this.#rollout && { id: this.#rollout.name, side }
  }

  /** Whether a definition is served in its staged version. */
  has(name: DefinitionName): boolean {
    return this.#overlay.has(configKey(name))
  }

  /** The version of a definition that this gateway serves. */
  textOf(key: string): string | undefined {
    return this.#overlay.has(key) ? (this.#overlay.get(key) ?? undefined) : this.#stableText(key)
  }

  /** What a new worker needs after the stable config. */
  whole(): readonly WorkerChange[] {
    const empty = { puts: [], deletes: [], consumers: null }
    return this.#overlay.size === 0 ? [] : [this.#with(empty, [...this.#overlay.keys()])]
  }

  /** Turns a step of the stable config into a step of the served one. `check` validates staged definitions from another version. */
  step(change: WorkerChange, check: CheckText | null): WorkerChange {
    let isAffected = this.isSuspended !== this.#wasSuspended
    this.#wasSuspended = this.isSuspended
    for (const name of change.deletes) if (this.#texts.delete(configKey(name))) isAffected = true
    for (const text of change.puts) {
      const kind = kindOfText(text)
      const name = kind === 'Rollout' || kind === 'StagedChange' ? nameOfText(text) : null
      if (name !== null) this.#texts.set(configKey(name), text)
      isAffected ||= name !== null || (this.#overlay.size > 0 && kind === 'Certificate')
    }
    const before = this.#overlay
    if (isAffected) this.#overlay = this.#read(check)
    if (before.size + this.#overlay.size === 0) return change
    const keys = new Set([...before.keys(), ...this.#overlay.keys()])
    const differing = [...keys].filter((key) => before.get(key) !== this.#overlay.get(key))
    const isStable = (name: DefinitionName | null): boolean => !name || !keys.has(configKey(name))
    const puts = change.puts.filter((text) => isStable(nameOfText(text)))
    return this.#with({ ...change, puts, deletes: change.deletes.filter(isStable) }, differing)
  }

  /** Adds the served versions of some definitions to a step. */
  #with(change: WorkerChange, keys: readonly string[]): WorkerChange {
    const gone = keys.filter((key) => this.textOf(key) === undefined)
    return {
      ...change,
      puts: [...change.puts, ...keys.flatMap((key) => this.textOf(key) ?? [])],
      deletes: [...change.deletes, ...gone.map(nameOfKey)],
    }
  }

  #read(check: CheckText | null): ReadonlyMap<string, string | null> {
    const { puts } = parseChange([...this.#texts.values()])
    const rollout = puts.find((each) => each.kind === 'Rollout') ?? null
    this.#rollout = rollout
    this.refusal = null
    const overlay = new Map<string, string | null>()
    const isChosen = rollout?.spec.canaries.some(({ instance }) => instance === this.instance)
    if (isChosen !== true || this.isSuspended) return overlay
    for (const { spec, revision } of puts.filter((each) => each.kind === 'StagedChange')) {
      const key = `${spec.definition.kind}/${spec.definition.name}`
      // A definition that leaves `*` may stay in this group.
      if (spec.op !== 'put') overlay.set(key, overlay.get(key) ?? null)
      if (spec.op !== 'put') continue
      const stable = JSON.parse(this.#stableText(key) ?? '{}')
      const { createdRevision = revision } = stable
      const staged = spec.definition as DefinitionInput // It was validated when the rollout started.
      // The leader renews the stable version, and writes its status there.
      const definition = sharesSource(staged, stable) ? withStoredContents(staged, stable) : staged
      const text = JSON.stringify({ ...definition, revision, createdRevision })
      const reason = check?.(text) ?? null
      if (reason !== null) this.refusal = `quarantined ${key}: ${reason}`
      overlay.set(key, text)
    }
    return this.refusal === null ? overlay : new Map()
  }
}
