import { nameOfText, type DefinitionName } from '#gateway/base/definition-text.ts'
import { Consumers } from '#gateway/callers/consumers/consumers.ts'
import { ConsumerStore } from '#gateway/callers/consumers/consumer-store.ts'

/** The Consumers of a worker in this thread, with the supervisor's side. */
export class OneConsumerStore {
  readonly consumerStore = new ConsumerStore()
  readonly consumers = new Consumers(this.consumerStore.memory)
  #step = 0

  /** Applies one step. Other kinds of definitions are ignored. */
  adopt(puts: readonly string[], deletes: readonly DefinitionName[]): void {
    this.#step += 1
    for (const { kind, name } of deletes) if (kind === 'Consumer') this.#end(name)
    for (const text of puts) {
      const named = nameOfText(text)
      if (named?.kind !== 'Consumer') continue
      this.#end(named.name)
      this.consumerStore.publish(this.consumerStore.put(text), this.#step)
    }
    this.consumers.adopt(this.#step, this.consumerStore.slots)
    this.consumerStore.release(this.#step)
  }

  #end(name: string): void {
    const id = this.consumerStore.standing(name)
    if (id === 0) return
    this.consumerStore.dismiss(id)
    this.consumerStore.retire(id, this.#step)
  }
}
