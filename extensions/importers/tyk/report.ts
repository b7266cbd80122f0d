import type { Loss } from '../source.ts'
import type { Field } from './field.ts'

/** Collects what an import has to say. */
export class Report {
  readonly #losses = new Map<string, Loss>()
  readonly notes = new Set<string>()

  /** Each one once. */
  get losses(): readonly Loss[] {
    return [...this.#losses.values()]
  }

  lost({ place }: Pick<Field, 'place'>, text: string): void {
    this.#losses.set(`${place} ${text}`, { place, kind: 'lost', text })
  }

  changed({ place }: Pick<Field, 'place'>, text: string): void {
    this.#losses.set(`${place} ${text}`, { place, kind: 'changed', text })
  }

  note(text: string): void {
    this.notes.add(text)
  }
}
