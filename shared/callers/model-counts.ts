import type { CountedUnit } from '../definitions/consumers/counted.ts'

/** What plugins can charge. A limit with `count: tokens` counts both types of tokens. */
export const UNITS = ['query-cost', 'input-tokens', 'output-tokens'] as const

export type Unit = (typeof UNITS)[number]

/** Whether a request passes only if its whole amount is left. Other units are counted when it has ended. */
export function isPrepaid(unit: Unit): boolean {
  return unit === 'query-cost'
}

/** A limit or quota. */
type CountedLimit = CountedUnit & { readonly by?: unknown }

/** Whether a limit or quota counts tokens, not requests. */
export function countsTokens({ count }: CountedUnit): boolean {
  return count !== undefined && count.endsWith('tokens')
}

/** Whether a limit or quota counts the cost of queries, not requests. */
export function countsQueryCost({ count }: CountedUnit): boolean {
  return count === 'query-cost'
}

/** Whether a limit or quota applies only to model calls. */
export function isForModels(spec: CountedLimit): boolean {
  return countsTokens(spec) || spec.models !== undefined || [spec.by].flat().includes('model')
}
