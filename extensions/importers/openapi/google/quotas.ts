import { isObject, type JsonObject } from '../../../../shared/text/json.ts'
import { allowedName } from '../../parts/names.ts'
import type { ApiDocument, Operation } from '../document.ts'
import { listOf, membersOf, textOf } from '../servers.ts'

type Limit = { readonly name: string; readonly metric: string; readonly perMinute: number }

/** Per-key limits from `x-google-management` and `x-google-quota`. They apply across all gateways. */
export function quotasOf(
  { root }: ApiDocument,
  operations: readonly Operation[],
  api: string,
): (operation: Operation) => JsonObject | null {
  const limits = limitsOf(root)
  const costsOf = ({ value }: Pick<Operation, 'value'>): JsonObject => {
    const quota = membersOf(value['x-google-quota'] ?? root['x-google-quota'])
    return membersOf(quota['metricCosts'] ?? quota)
  }
  const costs = new Set(operations.map((operation) => JSON.stringify(costsOf(operation))))
  // Without a bucket, each route would count separately.
  const bucket = costs.size > 1 ? { bucket: allowedName(api) || 'api' } : {}
  return (operation) => {
    const own = costsOf(operation)
    const used = limits.flatMap(({ name, metric, perMinute }) => {
      const cost = Number(own[metric] ?? 0)
      if (!(cost > 0)) return []
      const more = { ...(cost !== 1 && { cost }), ...bucket }
      return [{ name, limit: perMinute, windowMs: 60_000, by: 'key', ...more, scope: 'cluster' }]
    })
    return used.length === 0 ? null : { 'rate-limit': { limits: used } }
  }
}

function limitsOf(root: JsonObject): readonly Limit[] {
  const old = membersOf(membersOf(root['x-google-management'])['quota'])['limits']
  const now = membersOf(membersOf(root['x-google-api-management'])['quota'])['limits']
  const named = Object.entries(membersOf(now)).map(([name, limit]) => ({
    ...membersOf(limit),
    name,
  }))
  return [...listOf(old), ...named].filter(isObject).map((limit, at) => {
    const { name, metric, values } = limit
    const perMinute = isObject(values) ? values['STANDARD'] : values
    return {
      name: allowedName(textOf(name)) || `limit-${at + 1}`,
      metric: textOf(metric),
      perMinute: Number(perMinute ?? 0),
    }
  })
}
