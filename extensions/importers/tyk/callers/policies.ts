import { Names } from '../../parts/names.ts'
import type { Field } from '../field.ts'

/** A policy of Tyk, which becomes a Plan. */
export type Policy = {
  readonly id: string
  /** The name of its Plan for Consumers. */
  readonly plan: string
  /** The name of its Plan for callers with tokens. They are not Consumers, so their limits are counted differently. */
  readonly tokenPlan: string
  readonly field: Field
}

/** The policies of an import, by id. */
export class Policies {
  /** Null: no file contains policies, so their contents are unknown. */
  readonly all: readonly Policy[] | null
  /** Names of Plans. */
  readonly names = new Names()
  readonly #byId: ReadonlyMap<string, Policy>

  /** `keyed`: the ids of policies that keys have. */
  constructor(
    fields: readonly (readonly [id: string, field: Field])[] | null,
    keyed: ReadonlySet<string>,
  ) {
    this.all =
      fields?.map(([id, field]) => {
        const plan = this.names.allocate(planName(id, field), 'plan')
        const tokenPlan = keyed.has(id) ? this.names.allocate(`${plan}-tokens`, 'tokens') : plan
        return { id, plan, tokenPlan, field }
      }) ?? null
    this.#byId = new Map(this.all?.map((policy) => [policy.id, policy]))
  }

  byId(id: string): Policy | undefined {
    return this.#byId.get(id)
  }

  /** Returns the policies that give access to an API. */
  forApi(api: string): readonly Policy[] {
    return (this.all ?? []).filter(({ field }) =>
      field.at('access_rights').members.some(([id, right]) => resolveApiId(id, right) === api),
    )
  }
}

/** The id of the API that an access right is for. */
export function resolveApiId(key: string, right: Field): string {
  return right.at('api_id').text || key
}

/** Generated ids make poor names. */
function planName(id: string, field: Field): string {
  return /^[0-9a-f]{24,}$/i.test(id) || id === '' ? field.at('name').text || id : id
}
