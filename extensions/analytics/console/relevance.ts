import type { ListedChange } from '#extensions/console/web/history/changes-text.ts'

/** What a chart shows the traffic of. */
export type Subject = {
  /** In the format of the API: `api:petstore`. */
  readonly filters: readonly string[]
  /** The APIs that have requests in the chart. */
  readonly apis: readonly string[]
  /** The Consumers that have a series of their own. */
  readonly consumers: readonly string[]
  /** The names that the definitions of these APIs, and of a selected Consumer, refer to. Null: unknown, so any. */
  readonly references: ReadonlySet<string> | null
}

/** Kinds that can affect any request. Records do not say which, so only a chart of all traffic shows their changes. */
const FLEET_KINDS = new Set(['Plan', 'Certificate', 'Listener', 'Stream', 'Rollout'])

/** Whether a change can explain what a chart shows. */
export function isRelevant({ kind, name, effect }: ListedChange, subject: Subject): boolean {
  const { filters, apis, consumers, references } = subject
  const isReferenced = references?.has(name) ?? true
  if (kind === 'Defaults') return true
  if (kind === 'Api') return apis.includes(name) || filters.includes(`api:${name}`)
  if (kind === 'Consumer') return consumers.includes(name) || filters.includes(`consumer:${name}`)
  if (kind === 'Upstream' && findFilter(filters, 'upstream') !== null)
    return filters.includes(`upstream:Upstream/${name}`)
  if (kind === 'Upstream' || kind === 'Secret') return isReferenced
  if (kind === 'Plan' && findFilter(filters, 'consumer') !== null) return isReferenced
  // Nothing uses a new Plan yet.
  return FLEET_KINDS.has(kind) && filters.length === 0 && !(kind === 'Plan' && effect === 'added')
}

/** The one value that filters select for a field, or null. */
export function findFilter(filters: readonly string[], field: string): string | null {
  const exact = new RegExp(`^${field}:[^*]+$`)
  return filters.find((filter) => exact.test(filter))?.slice(field.length + 1) ?? null
}

/** All strings in a spec. Plugins refer to Upstreams and Secrets in places that the console does not know. */
export function listStrings(value: unknown): readonly string[] {
  if (typeof value === 'string') return [value]
  return typeof value === 'object' && value !== null
    ? Object.values(value).flatMap(listStrings)
    : []
}
