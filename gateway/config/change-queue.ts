import type { QuarantinedDefinition } from '#shared/routing/types.ts'
import type { CurrentTable } from '../base/current-table.ts'
import { configKey, nameOfText, type DefinitionName } from '../base/definition-text.ts'
import type { ConsumerSlots } from '../callers/consumers/consumer-index.ts'

/** A config step for workers: definitions to adopt, and names to delete. Consumers are in the consumer store. */
export type WorkerChange = {
  readonly puts: readonly string[]
  readonly deletes: readonly DefinitionName[]
  /** The index of the consumer store from this step on. Null if no Consumer changed. */
  readonly consumers: ConsumerSlots | null
}

/** A config change whose texts may be UTF-8 lines in shared memory. */
export type WholePart = Omit<WorkerChange, 'puts'> & {
  readonly puts: WorkerChange['puts'] | Uint8Array
}

/** The config that a worker serves. `step` counts the supervisor's changes and only grows. */
export type AppliedConfig = {
  readonly step: number
  readonly revision: number
  readonly hash: string
  /** The rollout whose staged change it includes. */
  readonly rollout?: CurrentTable['rollout']
}

/** The message to a worker: one step of the config, or a part of it. */
export type Change = WholePart & {
  readonly to: AppliedConfig
  /** More parts of this step follow, so the worker does not confirm it yet. */
  readonly isPartial: boolean
}

/** A worker's report on the config that it serves. */
export type WorkerDetails = {
  readonly routes: number
  /** See `CurrentTable`. */
  readonly lacksDefaults?: boolean
  readonly quarantined: readonly QuarantinedDefinition[]
}

/**
 * The changes for one worker. Only one is sent at a time, and changes that arrive meanwhile are merged. So a slow worker gets one larger
 * change instead of an endless queue.
 */
export class ChangeQueue {
  readonly #send: (change: Change) => void
  /** The last confirmed config. Null before the first one. */
  #applied: AppliedConfig | null = null
  #firstStep = Infinity
  #isBusy = false
  #waiting: {
    to: AppliedConfig
    puts: Map<string, string>
    deletes: Map<string, DefinitionName>
    consumers: WorkerChange['consumers']
  } | null = null

  /** `send` passes a change to `applyChange` in the worker. */
  constructor(send: (change: Change) => void) {
    this.#send = send
  }

  get applied(): AppliedConfig | null {
    return this.#applied
  }

  /** Whether the worker has yet to confirm a change. */
  get isBusy(): boolean {
    return this.#isBusy
  }

  /** The oldest step that the worker may still serve. Infinity before its first config. */
  get oldestStep(): number {
    return this.#applied?.step ?? this.#firstStep
  }

  /** Sends the complete config to a new worker, in parts. */
  sendConfig(parts: readonly WholePart[], to: AppliedConfig): void {
    this.#firstStep = Math.min(this.#firstStep, to.step)
    parts.forEach((part, at) => {
      const isPartial = at < parts.length - 1
      this.#send({ to, isPartial, ...part })
    })
    this.#isBusy = true
  }

  /** Sends the changes of one step now, or after the worker has confirmed the previous one. */
  sendChange(change: WorkerChange, to: AppliedConfig): void {
    if (!this.#isBusy) {
      this.#isBusy = true
      this.#firstStep = Math.min(this.#firstStep, to.step)
      this.#send({ to, isPartial: false, ...change })
      return
    }
    this.#waiting ??= { to, puts: new Map(), deletes: new Map(), consumers: null }
    const { puts, deletes } = this.#waiting
    this.#waiting.to = to
    this.#waiting.consumers = change.consumers ?? this.#waiting.consumers
    for (const name of change.deletes) {
      puts.delete(configKey(name))
      deletes.set(configKey(name), name)
    }
    for (const text of change.puts) {
      const name = nameOfText(text)
      if (name === null) continue
      deletes.delete(configKey(name))
      puts.set(configKey(name), text)
    }
  }

  /** The worker serves this step. Sends the changes that have waited for it. */
  confirm(step: AppliedConfig): void {
    this.#applied = step
    this.#isBusy = false
    const waiting = this.#waiting
    if (waiting === null) return
    this.#waiting = null
    const { to, puts, deletes, consumers } = waiting
    this.sendChange({ puts: [...puts.values()], deletes: [...deletes.values()], consumers }, to)
  }
}
