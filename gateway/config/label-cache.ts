import { configKey, parseLabels, type DefinitionName } from '../base/definition-text.ts'

type Labels = Readonly<Record<string, string>>

/** The labels of served definitions, parsed on first use. Cheap enough for every access record. */
export class LabelCache {
  readonly #textOf: (key: string) => string | undefined
  readonly #byKey = new Map<string, { readonly text: string; readonly labels: Labels }>()

  /** `textOf` returns the served version of a definition. */
  constructor(textOf: (key: string) => string | undefined) {
    this.#textOf = textOf
  }

  /** Null if the definition is not served. */
  find(name: DefinitionName): Labels | null {
    const key = configKey(name)
    const text = this.#textOf(key)
    if (text === undefined) return null
    const known = this.#byKey.get(key)
    if (known?.text === text) return known.labels
    const labels = parseLabels(text)
    this.#byKey.set(key, { text, labels })
    return labels
  }

  /** Frees the entries of deleted definitions. */
  forget(names: readonly DefinitionName[]): void {
    for (const name of names) this.#byKey.delete(configKey(name))
  }
}
