import type { Loss } from '../../source.ts'
import { readable } from './placeholders.ts'

/** Collects what the reader must know. The same remark counts once. */
export class Remarks {
  readonly #losses = new Map<string, Loss>()
  readonly #notes = new Set<string>()

  /** Something has no counterpart. */
  lost(place: string, text: string): void {
    this.#add({ place, kind: 'lost', text })
  }

  /** Something works otherwise from now on. */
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

  #add(given: Loss): void {
    const loss = { ...given, text: readable(given.text) }
    this.#losses.set(JSON.stringify(loss), loss)
  }
}
