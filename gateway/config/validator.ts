import { configKey, nameOfText } from '../base/definition-text.ts'
import type { ConsumerStore } from '../callers/consumers/consumer-store.ts'
import type { Delta } from './config-replica.ts'
import type { CheckText } from './consumer-quarantine.ts'
import { yieldToEventLoop } from '#shared/process/slices.ts'

/** Definitions to validate before yielding to other work. */
const CHECKS_PER_TURN = 200

/** Why this version's schemas refuse definitions, by key. */
export type Reasons = ReadonlyMap<string, string>

/** For a step whose definitions have all passed this version's schemas. */
export const ALL_VALID: Reasons = new Map()

/** Validates the steps that come from a node of another version. Steps leave in the order in which they arrive. */
export class Validator {
  /** Null until `loadCheck` is called. */
  check: CheckText | null = null
  readonly #consumerStore: ConsumerStore
  readonly #next: (delta: Delta, reasons: Reasons) => void
  readonly #waiting: { readonly delta: Delta; readonly reasons: Reasons | null }[] = []
  #checking: Promise<void> | null = null

  /** `next` gets each step after its validation. */
  constructor(consumerStore: ConsumerStore, next: (delta: Delta, reasons: Reasons) => void) {
    this.#consumerStore = consumerStore
    this.#next = next
  }

  /** No step is waiting. */
  get isIdle(): boolean {
    return this.#checking === null
  }

  /** Validates a step if `reasons` is null. Otherwise it passes the step on at once, unless earlier ones are waiting. */
  add(delta: Delta, reasons: Reasons | null): void {
    if (reasons !== null && this.isIdle) return this.#next(delta, reasons)
    this.#waiting.push({ delta, reasons })
    this.#checking ??= this.#checkAll().finally(() => {
      this.#checking = null
    })
  }

  /** Loads the schemas, which only texts from another version or an untrusted source need. */
  async loadCheck(): Promise<CheckText> {
    this.check ??= await (await import('./check-text.ts')).loadCheckText()
    return this.check
  }

  /** Never rejects: a check returns the problem. */
  async #checkAll(): Promise<void> {
    const check = await this.loadCheck()
    for (let next = this.#waiting.shift(); next !== undefined; next = this.#waiting.shift()) {
      const reasons = new Map(next.reasons)
      let checked = 0
      for (const text of next.reasons === null ? this.#listTexts(next.delta) : []) {
        const name = nameOfText(text)
        const reason = check(text)
        if (reason !== null && name !== null) reasons.set(configKey(name), reason)
        checked += 1
        if (checked % CHECKS_PER_TURN === 0) await yieldToEventLoop()
      }
      this.#next(next.delta, reasons)
    }
  }

  /** A generator, because there may be a million Consumers. */
  *#listTexts({ puts, consumers }: Delta): Generator<string> {
    yield* puts
    for (const id of consumers.added) yield this.#consumerStore.text(id)
  }
}
