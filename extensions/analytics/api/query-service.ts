import { localCaller } from '#control-plane/access/caller.ts'
import type { ApiContext } from '#control-plane/api/context.ts'
import type { Services } from '#shared/registry/extension.ts'
import { gatherRecords, gatherTotals } from './calls.ts'
import { filterSchema, withoutRepeats } from './selection.ts'

/** Times are in milliseconds since 1970. Filters are written as in the admin API: `!outcome:ok`. */
type Range = { readonly fromMs: number; readonly toMs: number; readonly filters: readonly string[] }
type Found = {
  readonly items: readonly Readonly<Record<string, unknown>>[]
  /** The nodes that did not respond. */
  readonly missing: readonly string[]
}

declare module '#shared/registry/extension.ts' {
  interface Services {
    /** In nodes: queries the access records of all APIs on all nodes. Rejects with ANALYTICS_OFF, or if no node responds. */
    accessRecords: {
      /** As `GET /v1/analytics`: one row for each step. */
      readonly totals: (range: Range, everyMs: number) => Promise<Found>
      /** As `GET /v1/analytics/requests`: newest first. `time` is in milliseconds since 1970. */
      readonly latest: (range: Range, limit: number) => Promise<Found>
    }
  }
}

/** Returns the service `accessRecords`. */
export function createQueryService(api: ApiContext): Services['accessRecords'] {
  const source = { api, caller: localCaller('') }
  return {
    async totals(range, everyMs) {
      const query = { ...toSelection(range), by: [], everyMs, groupsMax: 1 }
      const parameters = `${toParameters(range)}&every=${everyMs / 1_000}`
      const { rows, missing } = await gatherTotals(source, query, parameters)
      return { items: rows, missing }
    },
    latest(range, limit) {
      const query = { ...toSelection(range), limit, before: null }
      return gatherRecords(source, query, `${toParameters(range)}&limit=${limit}`)
    },
  }
}

function toSelection({ fromMs, toMs, filters }: Range) {
  const parsed = filters.map((text) => filterSchema.parse(text))
  return withoutRepeats({ fromMs, toMs, apis: null, filters: parsed })
}

function toParameters({ fromMs, toMs, filters }: Range): string {
  const [from, to] = [fromMs, toMs].map((ms) => new Date(ms).toISOString())
  const conditions = filters.map((text) => `&filter=${encodeURIComponent(text)}`)
  return `from=${from}&to=${to}${conditions.join('')}`
}
