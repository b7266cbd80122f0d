import type { ConsumerUsage } from '#shared/api/consumers.ts'
import { renderTable } from '../render/table.ts'
import { formatDuration } from '#shared/text/duration.ts'
import { amountCell, onlyText, sourceText, unitText } from './words.ts'

type Limit = ConsumerUsage['limits'][number]
type Usage = NonNullable<Limit['usage']>[number]

/** Prints rate limits with their usage, one line for each separate counter. */
export function limitTable(limits: readonly Limit[], currency: string): string {
  if (limits.length === 0)
    return 'no limit of its own, of a plan, or of a route that counts by consumer\n'
  return renderTable(
    ['LIMIT', 'ALLOWED', 'WITHIN', 'BUCKET', 'USED', 'LEFT', 'RESETS', 'GATEWAY', 'ONLY', 'FROM'],
    limits.flatMap((limit) =>
      buildLines(limit).map(({ key, cells }) => [
        limit.name + (key === undefined ? '' : ` (key ${key})`),
        limit.limit === undefined
          ? 'unlimited'
          : amountCell(limit.limit, unitText(limit.count, currency)),
        limit.window ?? '',
        limit.bucket ?? '',
        ...cells,
        onlyText(limit.only),
        sourceText(limit.from),
      ]),
    ),
  )
}

type Line = { readonly key?: string | undefined; readonly cells: readonly (string | number)[] }

/** Gateways that have counted nothing for a limit share one line. */
function buildLines({ by, limit, usage }: Limit): readonly Line[] {
  if (usage === null && limit !== undefined) return [{ cells: ['', `by ${byText(by)}`, '', ''] }]
  if (usage === null || usage.length === 0) return [{ cells: ['', '', '', ''] }]
  const lines: Line[] = []
  for (const [key, items] of Map.groupBy(usage, (item) => item.key)) {
    const idle = items.filter(({ used }) => used === 0)
    for (const { used, left, resetSeconds, ...item } of items) {
      if (used > 0)
        lines.push({
          key,
          cells: [amountCell(used), amountCell(left), aboutText(resetSeconds), placeText(item)],
        })
    }
    const [first] = idle
    if (first === undefined) continue
    const where = idle.length === 1 ? placeText(first) : `${idle.length} more`
    lines.push({ key, cells: [0, amountCell(first.left), '', where] })
  }
  return lines
}

/** Formats a time in whole units of the largest that fits, rounded up. */
function aboutText(seconds: number): string {
  const size = [86_400, 3_600, 60].find((each) => seconds >= each) ?? 1
  return formatDuration(Math.ceil(seconds / size) * size * 1_000)
}

function placeText({ gateway, worker }: Pick<Usage, 'gateway' | 'worker'>): string {
  return (gateway ?? 'all') + (worker === undefined ? '' : ` worker ${worker}`)
}

/** Formats what a limit counts by, if only requests have it: `ip`, `header x-tenant`. */
function byText(by: unknown): string {
  return [by]
    .flat()
    .map((part) =>
      typeof part === 'object' && part !== null
        ? Object.entries(part).flat().join(' ')
        : String(part),
    )
    .join(', ')
}

/** Explains what is missing in a table of limits. Empty if nothing is. */
export function silenceText(limits: readonly Limit[], silent: ConsumerUsage['silent']): string {
  if (silent.length === 0) {
    const isUntold = limits.some(({ usage }) => usage?.length === 0)
    return isUntold ? 'no gateway is connected to report the remaining limits\n' : ''
  }
  const names = silent.map(
    ({ gateway, connected, version }) =>
      `${gateway} (${connected ? `release ${version ?? 'unknown'}` : 'not connected'})`,
  )
  return `no response from ${names.join(', ')}: their counts are not included\n`
}
