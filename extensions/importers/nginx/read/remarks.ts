import type { Loss } from '../../source.ts'

/** What the reader of an import must know. Each remark is made once. */
export class Remarks {
  readonly #losses = new Map<string, Loss>()
  readonly #notes = new Set<string>()

  lost(place: string, text: string): void {
    this.#add({ place, kind: 'lost', text })
  }

  changed(place: string, text: string): void {
    this.#add({ place, kind: 'changed', text })
  }

  note(text: string): void {
    this.#notes.add(text)
  }

  get losses(): readonly Loss[] {
    return [...this.#losses.values()]
  }

  get notes(): readonly string[] {
    return [...this.#notes]
  }

  #add(loss: Loss): void {
    const key = `${loss.place} ${loss.text}`
    if (!this.#losses.has(key)) this.#losses.set(key, loss)
  }
}
