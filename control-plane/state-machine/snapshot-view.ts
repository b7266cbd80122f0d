import { type Definition, kindNames } from '#shared/definitions/kinds.ts'
import type { StoredDefinition } from '../base/stored-definition.ts'
import type { SnapshotView } from '../ports.ts'

/** The definitions of one kind at one moment, sorted by name. */
export type KindView = {
  readonly count: number
  /** 0 ≤ place < count. */
  at(place: number): Definition
  /** The JSON text of the definition at a position, as `JSON.stringify` would return it. */
  textAt(place: number): string
  nameAt(place: number): string
  /** Position of the first definition whose name comes after `name`. */
  firstAfter(name: string): number
}

/** The view of a kind whose definitions are ordinary objects. */
export function viewOfList(definitions: readonly StoredDefinition[]): KindView {
  const at = (place: number): StoredDefinition => {
    const definition = definitions[place]
    if (definition === undefined) throw new RangeError(`no definition at place ${place}`)
    return definition
  }
  return {
    count: definitions.length,
    at: (place) => at(place).value,
    textAt: (place) => at(place).text,
    nameAt: (place) => at(place).name,
    firstAfter(name) {
      const place = definitions.findIndex((definition) => definition.name > name)
      return place === -1 ? definitions.length : place
    },
  }
}

/** The views of several kinds as one. */
export class KindsView implements SnapshotView {
  readonly count: number
  readonly #kinds: readonly KindView[]

  constructor(kinds: readonly KindView[]) {
    this.#kinds = kinds
    this.count = kinds.reduce((sum, { count }) => sum + count, 0)
  }

  at(place: number): Definition {
    const [kind, within] = this.#find(place)
    return kind.at(within)
  }

  textAt(place: number): string {
    const [kind, within] = this.#find(place)
    return kind.textAt(within)
  }

  nameAt(place: number): string {
    const [kind, within] = this.#find(place)
    return kind.nameAt(within)
  }

  *after(name: string): Generator<Definition> {
    for (const kind of this.#kinds)
      for (let place = kind.firstAfter(name); place < kind.count; place++) yield kind.at(place)
  }

  *[Symbol.iterator](): Generator<Definition> {
    for (const kind of this.#kinds)
      for (let place = 0; place < kind.count; place++) yield kind.at(place)
  }

  #find(place: number): readonly [KindView, number] {
    let within = place
    for (const kind of this.#kinds) {
      if (within < kind.count) return [kind, within]
      within -= kind.count
    }
    throw new RangeError(`no definition at place ${place} of ${this.count}`)
  }
}

/** The order of a config: by kind as in `kindNames`, then by name in code units. */
export function byKindAndName(a: Definition, b: Definition): number {
  if (a.kind !== b.kind) return kindNames().indexOf(a.kind) - kindNames().indexOf(b.kind)
  return a.name < b.name ? -1 : a.name > b.name ? 1 : 0
}
