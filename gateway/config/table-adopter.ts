import { definitionKey, type DefinitionChange } from '#shared/definitions/changes.ts'
import { describeError } from '#shared/base/errors.ts'
import { QUARANTINED_MAX } from '#shared/base/bounds.ts'
import { adoptChanges, emptyTableFor, type AdoptionResult } from '#shared/routing/table.ts'
import type { QuarantinedDefinition } from '#shared/routing/types.ts'
import type { LiveUpstreams } from '../upstream/live-upstreams.ts'
import type { CurrentTable } from '../base/current-table.ts'
import { configKey, type ParsedChange } from '../base/definition-text.ts'

/**
 * Applies config changes to a worker: compiles them, swaps the routing table, and updates the live upstreams, in one
 * tick.
 */
export class TableAdopter {
  readonly #current: CurrentTable
  readonly #upstreams: LiveUpstreams
  /** Key → why a definition could not be parsed or compiled at all. */
  readonly #unusable = new Map<string, QuarantinedDefinition>()

  /** `app`: the URL for `upstream: app`. Without one, definitions that use it are quarantined. */
  constructor(current: CurrentTable, upstreams: LiveUpstreams, app: string | null = null) {
    current.table = emptyTableFor(app)
    this.#current = current
    this.#upstreams = upstreams
  }

  /** Returns all quarantined definitions, at most QUARANTINED_MAX. Never throws. */
  adopt({ puts, deletes, unreadable = [] }: ParsedChange): readonly QuarantinedDefinition[] {
    const changes: DefinitionChange[] = []
    for (const name of deletes) {
      this.#unusable.delete(configKey(name))
      changes.push({ op: 'delete', ...name })
    }
    for (const definition of puts) {
      this.#unusable.delete(configKey(definition))
      changes.push({ op: 'put', definition })
    }
    for (const each of unreadable) this.#unusable.set(configKey(each), each)
    const quarantined = this.#adoptAll(changes)
    return [...quarantined, ...this.#unusable.values()].slice(0, QUARANTINED_MAX)
  }

  /** If the compiler throws, tries the changes one by one, so that one definition does not block the others. */
  #adoptAll(changes: readonly DefinitionChange[]): readonly QuarantinedDefinition[] {
    try {
      return this.#swap(adoptChanges(this.#current.table, changes))
    } catch {
      let quarantined: readonly QuarantinedDefinition[] = []
      for (const change of changes) {
        try {
          quarantined = this.#swap(adoptChanges(this.#current.table, [change]))
        } catch (error) {
          const { kind, name } = change.op === 'put' ? change.definition : change
          const reason = `cannot be compiled: ${describeError(error)}`
          this.#unusable.set(definitionKey(kind, name), { kind, name, reason })
        }
      }
      return quarantined
    }
  }

  #swap({
    table,
    quarantined,
    upstreamsChanged,
    upstreamsWatched,
  }: AdoptionResult): readonly QuarantinedDefinition[] {
    this.#current.swap(table)
    this.#upstreams.adoptChanges(upstreamsChanged, upstreamsWatched)
    return quarantined
  }
}
