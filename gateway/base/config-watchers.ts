import type { Kind } from '#shared/definitions/kinds.ts'
import type { Config, ConfigChange } from '#shared/definitions/config-watch.ts'
import { withParsedSpec } from '#shared/registry/custom-kinds.ts'
import {
  kindOfText,
  parseChange,
  type DefinitionName,
  type ParsedChange,
} from './definition-text.ts'

type Watcher = {
  readonly kinds: readonly Kind[]
  readonly deletedKinds: readonly Kind[]
  readonly listener: (change: ConfigChange<Kind>) => unknown
}

/** Passes config changes to watchers. */
export class ConfigWatchers implements Config {
  readonly #watchers: Watcher[] = []
  readonly #kinds = new Set<unknown>()
  readonly #onError: (error: unknown) => void

  /** `onError` gets the exceptions and rejections of listeners, which do not keep the change from the others. */
  constructor(onError: (error: unknown) => void) {
    this.#onError = onError
  }

  readonly watch: Config['watch'] = (kinds, listener, { deletesOf = [] } = {}) => {
    const deletedKinds = [...kinds, ...deletesOf]
    this.#watchers.push({ kinds, deletedKinds, listener: listener as never }) // It gets only its kinds.
    for (const kind of kinds) this.#kinds.add(kind)
  }

  /** Like `notify`, for a thread that has not parsed the step. Parses only the watched kinds. */
  parseAndNotify(texts: readonly string[], deletes: readonly DefinitionName[]): void {
    const watched = texts.filter((text) => this.#kinds.has(kindOfText(text)))
    this.notify(parseChange(watched, deletes))
  }

  notify(change: ParsedChange): void {
    for (const { kinds, deletedKinds, listener } of this.#watchers) {
      const puts = change.puts.filter(({ kind }) => kinds.includes(kind)).map(withParsedSpec)
      const deletes = change.deletes.filter(({ kind }) => deletedKinds.includes(kind))
      if (puts.length === 0 && deletes.length === 0) continue
      try {
        const result = listener({ puts, deletes })
        if (result instanceof Promise) result.catch(this.#onError)
      } catch (error) {
        this.#onError(error)
      }
    }
  }
}
