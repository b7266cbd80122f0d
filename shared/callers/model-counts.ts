import type { Counted } from '../definitions/consumers/counted.ts'

/** A limit or quota. */
type Counting = Counted & { readonly by?: unknown }

/** Whether a limit or quota counts tokens, not requests. */
export function countsTokens({ count }: Counted): boolean {
  return count !== undefined && count.endsWith('tokens')
}

/** Whether a limit or quota counts the cost of queries, not requests. */
export function countsQueryCost({ count }: Counted): boolean {
  return count === 'query-cost'
}

/** Whether a limit or quota applies only to model calls. */
export function isForModels(spec: Counting): boolean {
  return countsTokens(spec) || spec.models !== undefined || [spec.by].flat().includes('model')
}

/** Whether a limit or quota for models applies to a call. `call` is null on routes without the plugin `model`. */
export function isForCall(
  { models }: Counted,
  call: {
    readonly name: string | null
    readonly otherNames?: readonly string[]
    readonly mayUseAnyModel?: boolean
  } | null,
): boolean {
  if (call === null || call.name === null) return false
  if (models === undefined || call.mayUseAnyModel === true || models.includes(call.name))
    return true
  return call.otherNames?.some((name) => models.includes(name)) === true
}

/** The tokens of a call that count against a limit or quota. */
export function tokensOf(
  { count }: Counted,
  call: { readonly inputTokens: number; readonly outputTokens: number },
): number {
  if (count === 'input-tokens') return call.inputTokens
  return count === 'output-tokens' ? call.outputTokens : call.inputTokens + call.outputTokens
}
