import type { Definition, Kind } from '#shared/definitions/kinds.ts'
import { nameOfText, type DefinitionName } from './definition-text.ts'

/** What one step of the config changes in the watched kinds. Secrets in the definitions are sealed. */
export type ConfigChange<K extends Kind> = {
  /** Created or replaced. All watchers share these objects. */
  readonly puts: readonly Extract<Definition, { readonly kind: K }>[]
  readonly deletes: readonly { readonly kind: K; readonly name: string }[]
}

/** The config that a gateway serves, including the changes of a rollout that has chosen it. */
export type Config = {
  /** Calls the listener for each step that changes one of these kinds, beginning with the first config. Consumers cannot be watched. */
  watch<K extends Kind>(kinds: readonly K[], listener: (change: ConfigChange<K>) => void): void
}

type Watcher = {
  readonly kinds: readonly Kind[]
  readonly listener: (change: ConfigChange<Kind>) => void
}

/** Passes config changes to watchers. A definition is parsed once, and only if its kind is watched. */
export class ConfigWatchers implements Config {
  readonly #watchers: Watcher[] = []
  readonly #kinds = new Set<unknown>()
  readonly #onError: (error: unknown) => void

  /** `onError` gets the exceptions of listeners, which do not keep the change from the others. */
  constructor(onError: (error: unknown) => void) {
    this.#onError = onError
  }

  watch<K extends Kind>(kinds: readonly K[], listener: (change: ConfigChange<K>) => void): void {
    this.#watchers.push({ kinds, listener: listener as never }) // It gets only its kinds.
    for (const kind of kinds) this.#kinds.add(kind)
  }

  /** `texts` are definitions as JSON, which a node or this gateway has validated. */
  notify(texts: readonly string[], deleted: readonly DefinitionName[]): void {
    const parsed = texts
      .filter((text) => this.#kinds.has(nameOfText(text)?.kind))
      .map((text) => JSON.parse(text) as Definition)
    for (const { kinds, listener } of this.#watchers) {
      const puts = parsed.filter(({ kind }) => kinds.includes(kind))
      const deletes = deleted.filter(({ kind }) => kinds.includes(kind))
      try {
        if (puts.length > 0 || deletes.length > 0) listener({ puts, deletes })
      } catch (error) {
        this.#onError(error)
      }
    }
  }
}
