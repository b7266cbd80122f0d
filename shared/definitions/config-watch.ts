import type { Definition, Kind } from './kinds.ts'

/** What one step of the config changes in the watched kinds. Secrets in the definitions are sealed. */
export type ConfigChange<K extends Kind, Deleted extends Kind = never> = {
  /** Created or replaced. All watchers share these objects. */
  readonly puts: readonly Extract<Definition, { readonly kind: K }>[]
  readonly deletes: readonly { readonly kind: K | Deleted; readonly name: string }[]
}

/** The config that a node has applied, or that a gateway serves. The latter includes the changes of a rollout that has chosen the gateway. */
export type Config = {
  /**
   * Calls the listener for each step that changes one of these kinds, beginning with the first config. Consumers cannot be watched.
   * `deletesOf` adds kinds of which only deletions are needed, so that the supervisor does not parse them.
   */
  watch<K extends Kind, Deleted extends Kind = never>(
    kinds: readonly K[],
    listener: (change: ConfigChange<K, NoInfer<Deleted>>) => void,
    options?: { readonly deletesOf?: readonly Deleted[] },
  ): void
}
