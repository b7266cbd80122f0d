import { Names } from './names.ts'
import type { ImportedDefinition } from '../source.ts'

/** Secrets and internal APIs that routes need. Identical ones are defined once. */
export class Extras {
  /** The names of all APIs. */
  readonly apiNames = new Names()
  readonly #secretNames = new Names()
  readonly #bySpec = new Map<string, ImportedDefinition>()

  get definitions(): readonly ImportedDefinition[] {
    return [...this.#bySpec.values()]
  }

  /** Returns the name of the definition, which is `wanted` unless that is taken. */
  add(kind: 'Api' | 'Secret', wanted: string, spec: object): string {
    const key = JSON.stringify(spec)
    const names = kind === 'Api' ? this.apiNames : this.#secretNames
    const definition = this.#bySpec.get(key) ?? {
      kind,
      name: names.allocate(wanted, 'extra'),
      spec,
    }
    this.#bySpec.set(key, definition)
    return definition.name
  }
}
