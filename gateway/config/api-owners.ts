import { BoundedMap } from '#shared/base/bounded-map.ts'
import { DEFAULT_TEAM } from '#shared/definitions/ownership.ts'
import { asObject, tryParseJson } from '#shared/text/json.ts'
import { kindOfText, nameOfText, type DefinitionName } from '../base/definition-text.ts'

/** Deleted APIs whose team is remembered, for the requests that end afterwards. */
const DELETED_MAX = 1_000

/** `sinceMs`: when this gateway began to serve the API for the team, in milliseconds since 1970. */
type Owner = { readonly team: string; readonly sinceMs: number }

/** The teams of the served APIs, except the default team. A name may pass to another team while a request is in flight. */
export class ApiOwners {
  readonly #served = new Map<string, Owner>()
  readonly #deleted = new BoundedMap<string, Owner>(DELETED_MAX)
  #isFirst = true

  /** Applies one step of the config. */
  adopt(texts: readonly string[], deletes: readonly DefinitionName[], nowMs: number): void {
    const sinceMs = this.#isFirst ? 0 : nowMs
    this.#isFirst = false
    for (const { kind, name } of deletes) {
      const owner = kind === 'Api' ? this.#served.get(name) : undefined
      if (owner !== undefined && this.#served.delete(name)) this.#deleted.set(name, owner)
    }
    for (const text of texts.filter((each) => kindOfText(each) === 'Api')) {
      const name = nameOfText(text)?.name ?? ''
      const { team } = text.includes('"team":') ? asObject(tryParseJson(text)) : {}
      const known = this.#served.get(name) ?? this.#deleted.get(name)
      this.#deleted.delete(name)
      if (typeof team !== 'string') this.#served.delete(name)
      else this.#served.set(name, known?.team === team ? known : { team, sinceMs })
    }
  }

  /** See `SupervisorHost.covers`. */
  covers(team: string, api: string | null, atMs: number): boolean {
    if (team === DEFAULT_TEAM || api === null) return team === DEFAULT_TEAM
    const owner = this.#served.get(api) ?? this.#deleted.get(api)
    return owner?.team === team && owner.sinceMs <= atMs
  }
}
