import { DEFAULTS_KEY, definitionKey, type DefinitionChange } from '#shared/definitions/changes.ts'
import { describeError } from '#shared/base/errors.ts'
import { QUARANTINED_MAX } from '#shared/base/bounds.ts'
import { runToEnd } from '#shared/base/steps.ts'
import {
  compileApi,
  type ApiDefinition,
  type CompiledApi,
} from '#shared/routing/compile/compile-api.ts'
import { findApi, listQuarantined, TableDraft } from '#shared/routing/compile/draft.ts'
import { iterateValues } from '#shared/routing/hash-map.ts'
import { adoptChanges, emptyTableFor, type AdoptionResult } from '#shared/routing/table.ts'
import type { QuarantinedDefinition } from '#shared/routing/types.ts'
import type { LiveUpstreams } from '../upstream/live-upstreams.ts'
import type { CurrentTable } from '../base/current-table.ts'
import { configKey, type ParsedChange } from '../base/definition-text.ts'
import { areDefaultsStricter, closeApi, fallbackForApi, grantsSameAccess } from './fallback.ts'

/**
 * Applies config changes to a worker: compiles them, swaps the routing table, and updates the live upstreams, in one
 * tick.
 */
export class TableAdopter {
  readonly #current: CurrentTable
  readonly #upstreams: LiveUpstreams
  /** Key → why a definition could not be parsed or compiled at all. */
  readonly #unusable = new Map<string, QuarantinedDefinition>()
  /** What is served in place of each quarantined API. */
  readonly #fallbacks = new WeakMap<ApiDefinition, CompiledApi>()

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
    this.#useFallbacks(changes)
    this.#checkDefaults()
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

  /** Replaces the last versions of quarantined definitions that would accept what their new versions refuse. */
  #useFallbacks(changes: readonly DefinitionChange[]): void {
    const { table } = this.#current
    if (table.pending === null && this.#unusable.size === 0) return
    const draft = new TableDraft(table)
    const held = listQuarantined(table).map(({ change }) => change)
    const thrown = changes.filter(
      (each) => each.op === 'put' && this.#unusable.has(configKey(each.definition)),
    )
    for (const change of [...held, ...thrown]) {
      const next = change.op === 'put' ? change.definition : null
      if (next?.kind === 'Stream') {
        const last = table.streams.get(next.name)?.definition
        if (last && !grantsSameAccess(last, next)) draft.replaceStream(next.name, null)
      }
      if (next?.kind !== 'Api') continue
      const last = findApi(table, next.name)
      if (last !== undefined && last === this.#fallbacks.get(next)) continue
      const api = compileFallback(last, next)
      if (api === undefined) continue
      this.#fallbacks.set(next, api)
      draft.replaceApi(next.name, api)
    }
    this.#current.swap(draft.finish())
    this.#upstreams.adoptChanges(draft.upstreamsChanged, draft.upstreamsWatched)
  }

  /** Defaults cannot be closed. If the last ones lack a check of the new ones, all requests are refused. */
  #checkDefaults(): void {
    const current = this.#current
    const { apis, defaults } = current.table
    const held = listQuarantined(current.table).find(({ key }) => key === DEFAULTS_KEY)?.change
    current.lacksDefaults = false
    if (held?.op !== 'put') return
    const { closed, spec } = held.definition
    const servesApis = [...iterateValues(apis)].some(({ routes }) =>
      routes.some(({ traits }) => traits.closedBecause === null),
    )
    const isStricter = closed !== undefined || areDefaultsStricter(defaults.definition?.spec, spec)
    current.hasConfig = !(isStricter && servesApis)
    current.lacksDefaults = isStricter || (defaults.definition === null && !servesApis)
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

function compileFallback(
  last: CompiledApi | undefined,
  next: ApiDefinition,
): CompiledApi | undefined {
  const compile = (api: ApiDefinition) => runToEnd(compileApi(api, last)).api
  try {
    const { routes } = next.spec
    const usable = compile(closeApi(next)).routes.flatMap(({ at }) => routes[at] ?? [])
    if (usable.length === routes.length) return compile(fallbackForApi(last?.definition, next))
    // It is unknown which requests the other routes match.
    return compile(closeApi(next, [...usable, ...(last?.definition.spec.routes ?? [])]))
  } catch {
    return last && compile(closeApi(last.definition))
  }
}
