import type { ConsumerUsage } from '#shared/api/consumers.ts'
import { DEFAULT_CURRENCY, formatAmount } from '#shared/schemas/model-counts.ts'
import type { ControlClient } from '../client/control-client.ts'

type Quota = ConsumerUsage['quotas'][number]

/** Formats a source: `consumer`, `plan gold` or `api petstore`. */
export function sourceText(from: Quota['from']): string {
  return 'name' in from ? `${from.type} ${from.name}` : from.type
}

/** Returns the cell of a table for an amount: `600`, `0.00002` or, with a unit, `5000 tokens`. Tables align whole numbers. */
export function amountCell(amount: number, unit?: string): string | number {
  if (unit !== undefined) return `${formatAmount(amount)} ${unit}`
  return Number.isInteger(amount) ? amount : formatAmount(amount)
}

/** The unit of a limit or quota for `amountCell`. */
export function unitText(count: string | undefined, currency: string): string | undefined {
  return count === 'cost' ? currency : count
}

/** Returns the unit of costs and budgets. */
export async function fetchCurrency(client: ControlClient): Promise<string> {
  // `raftway get` needs these contracts only for Plans.
  const { NODE } = await import('#shared/api/cluster.ts')
  return (await client.call(NODE.getSession)).currency ?? DEFAULT_CURRENCY
}

/** Formats the requests that rules cover: `POST petstore /pets/`. Empty for all. */
export function onlyText(only: Quota['only'] = []): string {
  return only
    .map(({ api, routes = [], methods = [] }) =>
      [methods.join(','), api, ...routes].filter((word) => word !== '').join(' '),
    )
    .join('; ')
}
