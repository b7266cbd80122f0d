import { useEffect, useState } from 'preact/hooks'
import type { DefinitionPage } from '#shared/api/definitions.ts'
import type { DefinitionResponse } from '#shared/api/common.ts'
import { kindSpecs, type Kind } from '#shared/definitions/kinds.ts'
import { ApiError, call } from './api.ts'
import { onChange } from './live.ts'

export type DefinitionList<Spec> = {
  readonly items: readonly DefinitionResponse<Spec>[]
  /** False while further pages are loading. */
  readonly isComplete: boolean
  readonly error: ApiError | null
}

const PAGE_ITEMS = 1_000
/** After a change of more definitions than this, the whole list is loaded again. */
const SINGLE_LOADS_MAX = 20

/** All definitions of a kind, loaded page by page and kept up to date. After a change, only the changed definitions are reloaded. */
export function useDefinitions<Spec>(kind: Kind): DefinitionList<Spec> {
  const [list, setList] = useState<DefinitionList<Spec>>(EMPTY)
  useEffect(() => {
    const collection = new Collection<Spec>(kind, setList)
    void collection.load()
    const stop = onChange([kind], ({ changes, isAll }) => {
      if (isAll === true) {
        void collection.load()
        return
      }
      const names = changes.filter((each) => each.kind === kind).map(({ name }) => name)
      void collection.refresh(names)
    })
    return () => {
      stop()
      collection.close()
    }
  }, [kind])
  return list
}

const EMPTY = { items: [], isComplete: false, error: null }

class Collection<Spec> {
  readonly #path: string
  readonly #show: (list: DefinitionList<Spec>) => void
  readonly #abort = new AbortController()
  #byName = new Map<string, DefinitionResponse<Spec>>()
  /** Counts loads of the whole list: an older one ends when a newer begins. */
  #load = 0

  constructor(kind: Kind, show: (list: DefinitionList<Spec>) => void) {
    this.#path = `v1/${kindSpecs()[kind].plural}`
    this.#show = show
  }

  close(): void {
    this.#abort.abort()
  }

  async load(): Promise<void> {
    const load = ++this.#load
    const found = new Map<string, DefinitionResponse<Spec>>()
    let cursor: string | null = ''
    while (cursor !== null) {
      const after: string = cursor === '' ? '' : `&cursor=${encodeURIComponent(cursor)}`
      const page = await this.#get<DefinitionPage<Spec>>(
        `${this.#path}?limit=${PAGE_ITEMS}${after}`,
      )
      if (page === null || load !== this.#load) return
      for (const item of page.items) found.set(item.name, item)
      cursor = page.cursor
      // During the first load, each page is shown as soon as it arrives.
      if (cursor === null || found.size > this.#byName.size) this.#become(found, cursor === null)
    }
  }

  async refresh(names: readonly string[]): Promise<void> {
    if (names.length > SINGLE_LOADS_MAX) return this.load()
    const loaded = await Promise.all(names.map((name) => this.#loadOne(name)))
    if (loaded.includes(undefined)) return this.load()
    // Another change may have been loaded meanwhile.
    const next = new Map(this.#byName)
    names.forEach((name, at) => {
      const item = loaded[at] ?? null
      if (item === null) next.delete(name)
      else next.set(name, item)
    })
    this.#become(next, true)
  }

  /** Null: it was deleted. Undefined: it could not be loaded. */
  #loadOne(name: string): Promise<DefinitionResponse<Spec> | null | undefined> {
    const path = `GET ${this.#path}/${encodeURIComponent(name)}`
    return call<DefinitionResponse<Spec>>(path, { signal: this.#abort.signal }).catch(
      (error: unknown) => (error instanceof ApiError && error.status === 404 ? null : undefined),
    )
  }

  #become(found: ReadonlyMap<string, DefinitionResponse<Spec>>, isComplete: boolean): void {
    if (this.#abort.signal.aborted) return
    this.#byName = new Map(found)
    const items = [...found.values()].toSorted((a, b) => (a.name < b.name ? -1 : 1))
    this.#show({ items, isComplete, error: null })
  }

  /** Null: it failed, and the list says why. */
  async #get<T>(path: string): Promise<T | null> {
    try {
      return await call<T>(`GET ${path}`, { signal: this.#abort.signal })
    } catch (error) {
      if (this.#abort.signal.aborted) return null
      if (!(error instanceof ApiError)) throw error
      this.#show({ items: [...this.#byName.values()], isComplete: false, error })
      return null
    }
  }
}
