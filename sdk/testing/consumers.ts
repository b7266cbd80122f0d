import { nameOfText, type DefinitionName } from '#gateway/base/definition-text.ts'
import type { ConsumerSlots } from '#gateway/callers/consumers/consumer-index.ts'
import type { ConsumerStore } from '#gateway/callers/consumers/consumer-store.ts'

/** Writes the Consumers of one step to a store, and returns its index for the worker. Other kinds of definitions are ignored. */
export function publishConsumers(
  store: ConsumerStore,
  step: number,
  {
    puts,
    deletes,
  }: { readonly puts: readonly string[]; readonly deletes: readonly DefinitionName[] },
): ConsumerSlots {
  const retire = (name: string): void => {
    const id = store.standing(name)
    if (id === 0) return
    store.dismiss(id)
    store.retire(id, step)
  }
  for (const { kind, name } of deletes) if (kind === 'Consumer') retire(name)
  for (const text of puts) {
    const named = nameOfText(text)
    if (named?.kind !== 'Consumer') continue
    retire(named.name)
    store.publish(store.put(text), step)
  }
  return store.slots
}
