/** What plugins can charge. A limit with `count: tokens` counts both types of tokens. */
export const UNITS = ['query-cost', 'input-tokens', 'output-tokens', 'cost'] as const

export type Unit = (typeof UNITS)[number]

/** The field `count` of a limit or quota. */
type Count = Unit | 'requests' | 'tokens' | undefined
type CountedUnit = { readonly count?: Count; readonly models?: readonly string[] | undefined }

/** Counters hold whole numbers, so that sums are exact. A unit with fractions is counted in this many parts. */
const SCALES: Partial<Record<NonNullable<Count>, number>> = { cost: 1e9 }

/** The currency of prices, costs and budgets, unless Defaults has another. */
export const DEFAULT_CURRENCY = 'USD'

/** Whether amounts of a unit may have fractions. */
export function hasFractions(count: Count): boolean {
  return count !== undefined && SCALES[count] !== undefined
}

/** Converts an amount as people write it to the whole parts that counters hold. Most units have one part. */
export function toParts(amount: number, count: Count): number {
  const scale = count === undefined ? undefined : SCALES[count]
  return scale === undefined ? amount : Math.round(amount * scale)
}

/** Converts the parts in a counter to the amount that people read. */
export function fromParts(parts: number, count: Count): number {
  return count === undefined ? parts : parts / (SCALES[count] ?? 1)
}

/** Formats an amount without an exponent, which JavaScript uses below 0.000001. */
export function formatAmount(amount: number): string {
  const text = String(amount)
  return text.includes('e-') ? amount.toFixed(9).replace(/\.?0+$/, '') : text
}

/** Whether a request passes only if its whole amount is left. Other units are counted when it has ended. */
export function isPrepaid(unit: Unit): boolean {
  return unit === 'query-cost'
}

/** A limit or quota. */
type CountedLimit = CountedUnit & { readonly by?: unknown }

/** Whether a limit or quota counts what plugins charge, not requests. */
export function countsCharges({ count }: CountedUnit): boolean {
  return count !== undefined && count !== 'requests'
}

/** Whether a limit or quota counts a request when it has ended. */
export function countsAfterwards(spec: CountedUnit): boolean {
  return countsCharges(spec) && !countsQueryCost(spec)
}

function countsTokens({ count }: CountedUnit): boolean {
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
