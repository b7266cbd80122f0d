import type { Loss } from '../source.ts'

/** A location in the source config, or something that has one. */
type SourceLocation = string | { readonly place: string }

/** Collects what an import reports. Repeated remarks are reported once. */
export class Remarks {
  readonly #losses = new Map<string, Loss>()
  readonly #notes = new Set<string>()

  /** Reports a setting that has no equivalent. */
  lost(at: SourceLocation, text: string): void {
    this.add('lost', at, text)
  }

  /** Reports a setting that behaves differently after the import. */
  changed(at: SourceLocation, text: string): void {
    this.add('changed', at, text)
  }

  add(kind: Loss['kind'], at: SourceLocation, text: string): void {
    const place = typeof at === 'string' ? at : at.place
    this.#losses.set(`${place} ${text}`, { place, kind, text })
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
}
