import type { ApiContext } from '#control-plane/api/context.ts'
import type { Usage } from '../contracts.ts'

const DAY_MS = 86_400_000
const ERRORS_MAX = 20

type Range = { readonly fromMs: number; readonly toMs: number; readonly filters: readonly string[] }
type Found = {
  readonly items: readonly Readonly<Record<string, unknown>>[]
  readonly missing: readonly string[]
}

declare module '#shared/registry/extension.ts' {
  interface Services {
    /** A service of `analytics`, which a build may lack. So its type is repeated here, and the compiler checks that both agree. */
    accessRecords: {
      readonly totals: (range: Range, everyMs: number) => Promise<Found>
      readonly latest: (range: Range, limit: number) => Promise<Found>
    }
  }
}

/** Reads what a developer may know about their own requests. Null without `analytics`. Rejects if the records cannot be read. */
export async function readTraffic(
  { services, clock }: ApiContext,
  consumer: string,
  fromMs: number,
): Promise<Usage['traffic']> {
  const records = services.find('accessRecords')
  if (records === null) return null
  const own = { fromMs, toMs: Math.max(clock.now(), fromMs) + 1, filters: [`consumer:${consumer}`] }
  const [days, errors] = await Promise.all([
    records.totals(own, DAY_MS),
    records.latest({ ...own, filters: [...own.filters, '!outcome:ok'] }, ERRORS_MAX),
  ])
  const text = (value: unknown): string | null => (typeof value === 'string' ? value : null)
  return {
    isPartial: days.missing.length + errors.missing.length > 0,
    days: days.items
      .map((row) => ({ day: String(row['time']).slice(0, 10), requests: Number(row['requests']) }))
      .filter(({ requests }) => requests > 0),
    errors: errors.items.map((record) => ({
      time: new Date(Number(record['time'])).toISOString(),
      method: text(record['method']) ?? '',
      path: text(record['path']) ?? '',
      status: Number(record['status']),
      code: text(record['code']),
      requestId: text(record['requestId']),
    })),
  }
}
