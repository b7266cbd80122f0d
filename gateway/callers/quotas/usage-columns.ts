import type { UsageCount, UsageTotal } from '#shared/protocols/usage-protocol.ts'

/**
 * Counts or totals of one quota for many Consumers, packed for transfer between threads. An object or a string for each
 * would cost both threads several times as much.
 */
export type UsageColumn = {
  readonly quota: string
  readonly startMs: number | null
  readonly periodMs: number
  /** Names in UTF-8, each followed by a LF, which no name contains. */
  readonly consumers: Uint8Array<ArrayBuffer>
  /** The amount of each Consumer. */
  readonly used: Float64Array<ArrayBuffer>
}

type ColumnBuilder = Omit<UsageColumn, 'consumers' | 'used'> & {
  readonly consumers: string[]
  readonly used: number[]
}

const LF = 10
const encoder = new TextEncoder()

/** Groups counts by quota, in their order. */
export function packColumns(counts: readonly (UsageCount | UsageTotal)[]): readonly UsageColumn[] {
  const columns = new Map<string, ColumnBuilder>()
  let last: ColumnBuilder | undefined
  for (const count of counts) {
    const { consumer, quota, startMs, used } = count
    const periodMs = 'periodMs' in count ? count.periodMs : 0
    // Most counts have the same quota as the one before.
    if (last?.quota !== quota || last.startMs !== startMs || last.periodMs !== periodMs) {
      const key = `${quota} ${startMs} ${periodMs}`
      last = columns.get(key) ?? { quota, startMs, periodMs, consumers: [], used: [] }
      columns.set(key, last)
    }
    last.consumers.push(consumer)
    last.used.push(used)
  }
  return [...columns.values()].map(({ consumers, used, ...rest }) => ({
    ...rest,
    consumers: encoder.encode(`${consumers.join('\n')}\n`),
    used: Float64Array.from(used),
  }))
}

/** Calls back with the range of each name in `consumers`, and the amount. */
export function eachUsed(
  { consumers, used }: UsageColumn,
  onUsed: (from: number, to: number, used: number) => void,
): void {
  let from = 0
  for (let i = 0; i < used.length; i++) {
    let to = from
    while (consumers[to] !== LF) to++
    onUsed(from, to, used[i] ?? 0)
    from = to + 1
  }
}

/** Unpacks totals. */
export function unpackTotals(columns: readonly UsageColumn[]): readonly UsageTotal[] {
  return columns.flatMap(({ quota, startMs, consumers, used }) => {
    const names = Buffer.from(consumers.buffer, consumers.byteOffset, consumers.length)
      .toString('utf8')
      .split('\n')
    return Array.from(used, (each, i) => ({
      consumer: names[i] ?? '',
      quota,
      startMs: startMs ?? 0,
      used: each,
    }))
  })
}
