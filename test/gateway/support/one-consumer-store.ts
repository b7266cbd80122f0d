import type { DefinitionName } from '#gateway/base/definition-text.ts'
import { Consumers } from '#gateway/callers/consumers/consumers.ts'
import { ConsumerStore } from '#gateway/callers/consumers/consumer-store.ts'
import { publishConsumers } from '#sdk/testing/consumers.ts'

/** The Consumers of a worker in this thread, with the supervisor's side. */
export class OneConsumerStore {
  readonly consumerStore = new ConsumerStore()
  readonly consumers = new Consumers(this.consumerStore.memory)
  #step = 0

  /** Applies one step. Other kinds of definitions are ignored. */
  adopt(puts: readonly string[], deletes: readonly DefinitionName[]): void {
    const step = (this.#step += 1)
    this.consumers.adopt(step, publishConsumers(this.consumerStore, step, { puts, deletes }))
    this.consumerStore.release(step)
  }
}
